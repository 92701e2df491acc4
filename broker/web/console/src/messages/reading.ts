// A search or a live tail as state. However fast records arrive, the list is limited and is drawn a few times a second.

import { useEffect, useMemo, useState } from "preact/hooks";
import type { SearchProgress } from "../api";
import { explained } from "../codes";
import { messageOf, Rejection } from "../request";
import { keep, kept } from "../router";
import { isForward, type MessageQuery, PREVIEW_BYTES, readAddress } from "./query";
import type { KafkaRecord } from "./record";
import { type RecordPosition, recordId, reread } from "./reread";
import { readEvents, type ServerEvent } from "./stream";
import { EndTime } from "./until";

/** Records of one step of a search; records that a search and a live tail keep. */
const PAGE = 50;
const KEPT = { search: 1000, live: 100 };
/** Times in ms between two drawings, and before a live tail connects again. */
const DRAW_INTERVAL = 200;
const RECONNECT = 2000;

/** The name of the `Snapshot` in the browser's history. */
const SNAPSHOT = "records";

/**
 * What Back and a reload need to show a reading again. It has only the positions of the records: the browser writes its
 * history to disk, and keeps it after a logout.
 */
type Snapshot = {
  topicId: string;
  positions: RecordPosition[];
  state: Pick<Reading, "received" | "skipped" | "undecoded" | "progress" | "cursor" | "failures" | "open" | "foundAt">;
};

/** Makes the next reading of this page search anew. */
export const forgetReading = () => keep(SNAPSHOT, undefined);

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
  /** The ids of the records whose details are shown. */
  open = new Set<string>();
  /** When the reading began, in ms. */
  foundAt = Date.now();
  /** Whether the records are those of an earlier visit, and how many of those could not be read again. */
  isRestored = false;
  lost = 0;
  error?: string;
  isRunning = false;
  readonly isLive: boolean;
  private request = new AbortController();
  private drawing = 0;
  private endTime?: EndTime;
  /** The place in the console to which this reading belongs. */
  private place = location.hash;
  /** A cursor is sent only now and then, so a search that continues may find some records again. */
  private seen = new Set<string>();

  constructor(
    private topic: string,
    private topicId: string,
    private query: MessageQuery,
    private draw: () => void,
  ) {
    this.isLive = query.start === "live";
    if (query.until && isForward(query)) this.endTime = new EndTime(query.until);
  }

  /** Shows what this entry of the browser's history has shown before, or else starts. */
  begin() {
    const snapshot = kept<Snapshot>(SNAPSHOT);
    if (snapshot?.topicId === this.topicId && snapshot.positions.length > 0) this.restore(snapshot);
    else this.run();
  }

  /** Starts, or continues where it has stopped. */
  async run() {
    this.request.abort();
    this.request = new AbortController();
    const { signal } = this.request;
    const options = { ...this.format(), cursor: this.cursor, max: this.isLive ? undefined : PAGE };
    // Each step of a search counts anew.
    this.undecoded += this.progress?.undecoded ?? 0;
    if (this.progress) this.progress.undecoded = 0;
    this.isRunning = true;
    this.failures.clear();
    if (this.isLive) this.resume();
    else this.error = undefined;
    this.draw();
    let mayPass = true;
    try {
      await this.endTime?.locate(this.topic, this.query, signal);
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
    this.close();
    this.save();
    this.draw();
  }

  /** Ends the requests of a reading that is no longer shown. */
  close() {
    this.request.abort();
    this.isRunning = false;
  }

  /** Opens or closes a record. A live tail pauses, so that the open record stays in view. */
  toggle(id: string) {
    const wasOpen = this.open.delete(id);
    if (!wasOpen) this.open.add(id);
    if (!wasOpen && this.isLive) this.stop();
    this.save();
    this.draw();
  }

  private format() {
    return { as: this.query.stored ? "text" : "schema_text", preview: PREVIEW_BYTES };
  }

  /** A live tail that is running stays live after a reload. */
  private resume() {
    this.isRestored = false;
    if (location.hash === this.place) forgetReading();
  }

  private save() {
    const hasPosition = this.cursor || this.progress;
    if (!hasPosition || location.hash !== this.place || (this.isLive && this.isRunning)) return;
    const { topicId, received, skipped, undecoded, progress, cursor, failures, open, foundAt } = this;
    const positions = this.records.map(({ partition, offset }) => ({ partition, offset }));
    const state = { received, skipped, undecoded, progress, cursor, failures, open, foundAt };
    keep(SNAPSHOT, { topicId, positions, state } satisfies Snapshot);
  }

  private async restore({ positions, state }: Snapshot) {
    const { signal } = this.request;
    this.isRunning = true;
    this.draw();
    try {
      const lines = await reread(this.topic, this.query, positions, this.format(), signal);
      for (const line of lines) this.add(JSON.parse(line));
      Object.assign(this, structuredClone(state));
      this.isRestored = true;
      this.lost = positions.length - lines.length;
      this.received -= this.lost;
    } catch (error) {
      if (signal.aborted) return;
      this.error = messageOf(error);
    }
    this.isRunning = false;
    this.draw();
  }

  private advance(progress: SearchProgress) {
    const cursor = progress.cursor ?? undefined;
    this.progress = progress;
    this.cursor = this.endTime ? this.endTime.shorten(cursor) : cursor;
    // The node would search on to the end of the topic.
    if (cursor && !this.cursor) this.stop();
  }

  private handle({ event, data, id }: ServerEvent) {
    if (id) [this.cursor, this.error] = [id, undefined];
    const value = data && JSON.parse(data);
    if (event === "record" && value) this.add(value);
    else if (event === "gap") this.skipped += Number(BigInt(value.to) - BigInt(value.from));
    else if (event === "undecoded") this.undecoded += value.records;
    else if (event === "progress" || event === "end") this.advance(value);
    else if (event === "failure" && value.partition === undefined) this.error = explained(value.message);
    else if (event === "failure") this.failures.set(value.partition, explained(value.message));
    if (event === "end") this.save();
    this.drawing ||= setTimeout(() => {
      this.drawing = 0;
      this.draw();
    }, DRAW_INTERVAL);
  }

  private add(record: KafkaRecord) {
    if (this.seen.has(recordId(record)) || this.endTime?.excludes(record)) return;
    this.seen.add(recordId(record));
    this.records.push(record);
    this.received += 1;
    const dropped = this.records.length > (this.isLive ? KEPT.live : KEPT.search) && this.records.shift();
    if (dropped) this.seen.delete(recordId(dropped));
  }
}

/** Reads until the component is removed. Another query needs another component. */
export function useReading(topic: string, topicId: string, query: MessageQuery): Reading {
  const [, setDrawings] = useState(0);
  // biome-ignore lint/correctness/useExhaustiveDependencies: the caller's key holds topic and query
  const reading = useMemo(() => new Reading(topic, topicId, query, () => setDrawings((count) => count + 1)), []);
  useEffect(() => {
    reading.begin();
    return () => reading.close();
  }, [reading]);
  return reading;
}
