// Ends a forward search at a time. The node's search has no end of its own, so the page finds the offset of that time in
// each partition, and takes a partition out of the search's cursor once the search has reached that offset.

import { type MessageQuery, readAddress } from "./query";
import type { KafkaRecord } from "./record";
import { readEvents } from "./stream";

/** A partition and its offset in a cursor, which has the form TOPIC_PARTITION_OFFSET_PARTITION_OFFSET. */
const CURSOR_ENTRY = /_(\d+)_(\d+)/g;

export class EndTime {
  /** The first offset that is too late, by partition. */
  private ends = new Map<number, bigint>();

  constructor(private until: string) {}

  /** Finds the offsets of the end time: a search that starts at that time has them in its first record and cursor. */
  async locate(topic: string, { partition }: MessageQuery, signal: AbortSignal) {
    const fromEnd = { start: "time", at: this.until, partition, header: [], where: [] };
    await readEvents(readAddress(topic, fromEnd, { max: 1, preview: 1 }), signal, ({ event, data }) => {
      const value = data && JSON.parse(data);
      if (event === "record" && value) this.add(value.partition, value.offset);
      if (event !== "end") return;
      for (const [, partition, offset] of (value.cursor ?? "").matchAll(CURSOR_ENTRY)) this.add(+partition, offset);
    });
  }

  /** Whether a record is too late. A partition may have got its first late record after `locate`. */
  excludes({ partition, offset, timestamp }: KafkaRecord): boolean {
    if (timestamp >= Date.parse(this.until)) this.add(partition, offset);
    return this.isReached(partition, offset);
  }

  /** Returns a cursor without the partitions that have reached the end time, or nothing if all have. */
  shorten(cursor?: string): string | undefined {
    const left = cursor?.replace(CURSOR_ENTRY, (entry, partition, offset) =>
      this.isReached(+partition, offset) ? "" : entry,
    );
    return left?.includes("_") ? left : undefined;
  }

  private isReached(partition: number, offset: string): boolean {
    return BigInt(offset) >= (this.ends.get(partition) ?? Infinity);
  }

  private add(partition: number, offset: string) {
    if (!this.isReached(partition, offset)) this.ends.set(partition, BigInt(offset));
  }
}
