// Reads known records again by their offsets, for an export and after Back or a reload.

import type { Query } from "../router";
import { type MessageQuery, readAddress } from "./query";
import { readEvents, type ServerEvent } from "./stream";

/** Searches that run at the same time. A node allows 16 for all its callers. */
const SEARCHES = 3;
/** Between two records that are more offsets apart, a new search is quicker than a scan. */
const MAX_GAP = 10_000;

export type RecordPosition = { partition: number; offset: string };

/** Neighbouring matches in one partition, which one search returns. */
type Span = { partition: number; first: string; last: string; count: number };

export const recordId = ({ partition, offset }: RecordPosition) => `${partition}/${offset}`;

const distance = (from: string, to: string) => Number(BigInt(to) - BigInt(from));

function spansOf(positions: RecordPosition[]): Span[] {
  const sorted = positions.toSorted(
    (one, other) => one.partition - other.partition || distance(other.offset, one.offset),
  );
  const spans: Span[] = [];
  for (const { partition, offset } of sorted) {
    const span = spans.at(-1);
    if (span?.partition === partition && distance(span.last, offset) <= MAX_GAP) {
      span.last = offset;
      span.count += 1;
    } else {
      spans.push({ partition, first: offset, last: offset, count: 1 });
    }
  }
  return spans;
}

/**
 * Returns the JSON of the records that `query` has found at `positions`, in the same order. It leaves out records that
 * were deleted, or whose partition is unavailable.
 */
export async function reread(
  topic: string,
  query: MessageQuery,
  positions: RecordPosition[],
  format: Query,
  signal?: AbortSignal,
): Promise<string[]> {
  const records = new Map<string, string>();
  const handle = ({ event, data }: ServerEvent) => {
    if (!data) return;
    const value = JSON.parse(data);
    if (event === "record") records.set(recordId(value), data);
    if (event === "failure" && value.partition === undefined) throw new Error(value.message);
  };

  // All searches take their next span from this iterator.
  const spans = spansOf(positions).values();
  const search = async () => {
    for (const { partition, first, count } of spans) {
      const ofSpan = { ...query, start: "offset", at: first, partition: `${partition}` };
      await readEvents(readAddress(topic, ofSpan, { ...format, max: count }), signal, handle);
    }
  };
  await Promise.all(Array.from({ length: SEARCHES }, search));
  return positions.flatMap((position) => records.get(recordId(position)) ?? []);
}
