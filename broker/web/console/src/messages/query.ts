// Turns the query in the address of the page into the address of a search or a live tail.

import { type Query, queryText } from "../router";

/** The bytes of a value that are loaded before the user asks for more. */
export const PREVIEW_BYTES = 4096;

/**
 * What the user looks for. A record must match all filters. With `stored`, nothing is decoded. `history` and `base64`
 * apply only to the lookup of a key, whose `start` is "key".
 */
export type MessageQuery = Partial<
  Record<"start" | "at" | "until" | "partition" | "text" | "key" | "stored" | "history" | "base64", string>
> & {
  header: string[];
  where: string[];
};

/** Reads the query from the address of the page. */
export function queryOf(values: URLSearchParams): MessageQuery {
  const all = (name: string) => values.getAll(name).filter(Boolean);
  return { ...Object.fromEntries(values), header: all("header"), where: all("where") };
}

/** Reads the query from its form, without the spaces that a paste often leaves around a value. */
export function queryOfForm(form: HTMLFormElement): MessageQuery {
  const values = [...new FormData(form)].map(([name, value]) => [name, String(value).trim()]);
  const { at = "", until, ...query } = queryOf(new URLSearchParams(values));
  // With its zone, the address means the same time for everyone.
  const withZone = (local: string) => new Date(local).toISOString();
  return {
    ...query,
    at: query.start === "time" ? withZone(at) : at.replace(/[\s,]/g, ""),
    until: until && withZone(until),
  };
}

/** Whether a search goes from older to newer records. */
export const isForward = ({ start = "" }: MessageQuery) => ["oldest", "offset", "time"].includes(start);

export const topicAddress = (topic: string) => `../v1/topics/${encodeURIComponent(topic)}`;

function position({ start, at = "", until }: MessageQuery): Query {
  if (start === "oldest") return { from: "earliest" };
  if (start === "offset") return { from: at, direction: "forward" };
  if (start === "time") return { from: `@${new Date(at).getTime()}`, direction: "forward" };
  return until ? { from: `@${Date.parse(until)}`, direction: "backward" } : {};
}

export function readAddress(topic: string, query: MessageQuery, options: Query): string {
  const { start, partition, text, key, header, where } = query;
  const shared = { partition, text, key, header, where, ...options };
  // The live view keeps only the newest records, and counts the others.
  if (start === "live") return `../v1/tail${queryText({ topic, lossless: "false", ...shared })}`;
  return `${topicAddress(topic)}/search${queryText({ ...position(query), ...shared })}`;
}
