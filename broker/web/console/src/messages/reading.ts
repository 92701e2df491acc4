// A search or a live tail as state. However fast records arrive, the list is limited and is drawn a few times a second.

import { useEffect, useMemo, useState } from "preact/hooks";
import type { SearchProgress } from "../api";
import { messageOf, Rejection } from "../request";
import { type MessageQuery, PREVIEW_BYTES, readAddress } from "./query";
import type { KafkaRecord } from "./record";
import { readEvents, type ServerEvent } from "./stream";

/** Records of one step of a search; records that a search and a live tail keep. */
const PAGE = 50;
const KEPT = { search: 1000, live: 100 };
/** Times in ms between two drawings, and before a live tail connects again. */
const DRAW_INTERVAL = 200;
const RECONNECT = 2000;

export class Reading {
  /** In the order of their arrival. */
  records: KafkaRecord[] = [];
  received = 0;
  /** Offsets that the node has left out of a live tail. */
  skipped = 0;
  /** Records that name a schema and do not decode. A filter sees only their bytes. */
  undecoded = 0;
  progress?: SearchProgress;
  /** Where to continue; nothing at the end of a search. */
  cursor?: string;
  /** Why partitions cannot be read, by number. */
  failures = new Map<number, string>();
  error?: string;
  isRunning = false;
  readonly isLive: boolean;
  private request = new AbortController();
  private drawing = 0;
  /** A cursor is sent only now and then, so a search that continues may find some records again. */
  private seen = new Set<string>();

  constructor(
    private topic: string,
    private query: MessageQuery,
    private draw: () => void,
  ) {
    this.isLive = query.start === "live";
  }

  /** Starts, or continues where it has stopped. */
  async run() {
    this.request.abort();
    this.request = new AbortController();
    const { signal } = this.request;
    const as = this.query.stored ? "text" : "schema_text";
    const options = { as, preview: PREVIEW_BYTES, cursor: this.cursor, max: this.isLive ? undefined : PAGE };
    // Each step of a search counts anew.
    this.undecoded += this.progress?.undecoded ?? 0;
    if (this.progress) this.progress.undecoded = 0;
    this.isRunning = true;
    this.failures.clear();
    if (!this.isLive) this.error = undefined;
    this.draw();
    let mayPass = true;
    try {
      await readEvents(readAddress(this.topic, this.query, options), signal, (event) => this.handle(event));
    } catch (error) {
      if (signal.aborted) return;
      this.error = messageOf(error);
      mayPass = !(error instanceof Rejection) || error.status >= 500;
    }
    if (this.isLive && mayPass) setTimeout(() => signal.aborted || this.run(), RECONNECT);
    else this.isRunning = false;
    this.draw();
  }

  stop() {
    this.request.abort();
    this.isRunning = false;
    this.draw();
  }

  private handle({ event, data, id }: ServerEvent) {
    if (id) [this.cursor, this.error] = [id, undefined];
    const value = data && JSON.parse(data);
    if (event === "record" && value) this.add(value);
    else if (event === "gap") this.skipped += Number(BigInt(value.to) - BigInt(value.from));
    else if (event === "undecoded") this.undecoded += value.records;
    else if (event === "progress" || event === "end") [this.progress, this.cursor] = [value, value.cursor ?? undefined];
    else if (event === "failure" && value.partition === undefined) this.error = value.message;
    else if (event === "failure") this.failures.set(value.partition, value.message);
    this.drawing ||= setTimeout(() => {
      this.drawing = 0;
      this.draw();
    }, DRAW_INTERVAL);
  }

  private add(record: KafkaRecord) {
    if (this.seen.has(recordId(record))) return;
    this.seen.add(recordId(record));
    this.records.push(record);
    this.received += 1;
    const dropped = this.records.length > (this.isLive ? KEPT.live : KEPT.search) && this.records.shift();
    if (dropped) this.seen.delete(recordId(dropped));
  }
}

export const recordId = ({ partition, offset }: KafkaRecord) => `${partition}/${offset}`;

/** Reads until the component is removed. Another query needs another component. */
export function useReading(topic: string, query: MessageQuery): Reading {
  const [, setDrawings] = useState(0);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the caller's key holds topic and query
  const reading = useMemo(() => new Reading(topic, query, () => setDrawings((count) => count + 1)), []);
  useEffect(() => {
    reading.run();
    return () => reading.stop();
  }, [reading]);
  return reading;
}
