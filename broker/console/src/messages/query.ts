// Turns the query in the address of the page into the address of a search or a live tail.

import { type Query, queryText } from "../router";
import type { Values } from "../ui/form";

/** The bytes of a value that are loaded before the user asks for more. */
export const PREVIEW_BYTES = 4096;

export const topicAddress = (topic: string) => `../v1/topics/${encodeURIComponent(topic)}`;

function position({ start, at = "" }: Values): Query {
  if (start === "oldest") return { from: "earliest" };
  if (start === "offset") return { from: at, direction: "forward" };
  if (start === "time") return { from: `@${new Date(at).getTime()}`, direction: "forward" };
  return {};
}

export function readAddress(topic: string, query: Values, options: Query): string {
  const { start, partition, text, key, header, where } = query;
  const shared = { partition, text, key, header, where, ...options };
  if (start === "live") return `../v1/tail${queryText({ topic, ...shared })}`;
  return `${topicAddress(topic)}/search${queryText({ ...position(query), ...shared })}`;
}
