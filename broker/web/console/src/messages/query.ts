// Turns the query in the address of the page into the address of a search or a live tail.

import { type Query, queryText } from "../router";

/** The bytes of a value that are loaded before the user asks for more. */
export const PREVIEW_BYTES = 4096;

/** What the user looks for. A record must match all filters. With `stored`, nothing is decoded. */
export type MessageQuery = Partial<Record<"start" | "at" | "partition" | "text" | "key" | "stored", string>> & {
  header: string[];
  where: string[];
};

/** Reads the query from the address of the page, or from its form. */
export function queryOf(values: URLSearchParams | FormData): MessageQuery {
  const all = (name: string) => values.getAll(name).map(String).filter(Boolean);
  return { ...Object.fromEntries(values), header: all("header"), where: all("where") };
}

export const topicAddress = (topic: string) => `../v1/topics/${encodeURIComponent(topic)}`;

function position({ start, at = "" }: MessageQuery): Query {
  if (start === "oldest") return { from: "earliest" };
  if (start === "offset") return { from: at, direction: "forward" };
  if (start === "time") return { from: `@${new Date(at).getTime()}`, direction: "forward" };
  return {};
}

export function readAddress(topic: string, query: MessageQuery, options: Query): string {
  const { start, partition, text, key, header, where } = query;
  const shared = { partition, text, key, header, where, ...options };
  // The live view keeps only the newest records, and counts the others.
  if (start === "live") return `../v1/tail${queryText({ topic, lossless: "false", ...shared })}`;
  return `${topicAddress(topic)}/search${queryText({ ...position(query), ...shared })}`;
}
