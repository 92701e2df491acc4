// The messages of a topic: a query, which is kept in the address, and what it finds.

import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import type { Partition } from "../api";
import { count, duration, localTime, number, size, time, ZONE_NAME } from "../format";
import { CHANGED, messageOf } from "../request";
import { go, link, useRoute } from "../router";
import { useAllowed } from "../session";
import { Checkbox, Choice, Field } from "../ui/form";
import { Badge, Card, Empty, Notice } from "../ui/parts";
import { KeyLookup } from "./lookup";
import { type MessageQuery, queryOf, queryOfForm } from "./query";
import { forgetReading, type Reading, useReading } from "./reading";
import { type KafkaRecord, RecordLine, RecordTitles } from "./record";
import { recordId, reread } from "./reread";

const STARTS = [
  ["", "Newest"],
  ["oldest", "Oldest"],
  ["offset", "From an offset"],
  ["time", "From a time"],
  ["live", "Live"],
  ["key", "Find by key"],
];

const FORMS = [
  ["", "Decoded with schemas"],
  ["1", "As stored"],
];

type Props = { topic: string; topicId: string; partitions: Partition[] };

export function partitionChoices(partitions: number, none: string): string[][] {
  return [["", none], ...Array.from({ length: partitions }, (_, index) => [`${index}`, `${index}`])];
}

type ConditionsProps = { label: string; name: string; initial: string[]; placeholder: string; more: string };

/** A filter that may be given several times. */
function Conditions({ label, initial, more, ...field }: ConditionsProps) {
  // The fields keep their places when the address loses the empty ones.
  const [values, setValues] = useState(initial.length > 0 ? initial : [""]);
  return (
    <div class="conditions">
      {values.map((value, index) => {
        const numbered = index > 0 ? `${label} ${index + 1}` : label;
        return <Field key={numbered} label={numbered} initial={value} {...field} />;
      })}
      <button type="button" class="small" onClick={() => setValues([...values, ""])}>
        {more}
      </button>
    </div>
  );
}

function QueryForm({
  partitions,
  query,
  search,
}: {
  partitions: number;
  query: MessageQuery;
  search: (query: MessageQuery) => void;
}) {
  const [start, setStart] = useState(query.start ?? "");
  const at = start === query.start ? query.at : undefined;
  const isLookup = start === "key";
  const local = (time?: string) => (time ? localTime(Date.parse(time), true) : undefined);
  return (
    <form
      class="card query"
      onSubmit={(event) => {
        event.preventDefault();
        search(queryOfForm(event.currentTarget));
      }}
      onChange={({ target, currentTarget: form }) => {
        const isCheckbox = target instanceof HTMLInputElement && target.type === "checkbox";
        if (isCheckbox && form.checkValidity()) form.requestSubmit();
        if (!(target instanceof HTMLSelectElement)) return;
        const needsPosition = target.name === "start" && ["offset", "time", "key"].includes(target.value);
        if (!needsPosition) form.requestSubmit();
      }}
    >
      <div class="row">
        <Choice label="Show" name="start" options={STARTS} initial={start} onInput={setStart} />
        {start === "offset" && <Field label="Offset" name="at" initial={at} required />}
        {start === "time" && (
          <Field
            label="Time"
            name="at"
            type="datetime-local"
            step="any"
            initial={local(at) ?? localTime(Date.now() - 600_000)}
            hint={ZONE_NAME}
            required
          />
        )}
        {isLookup && <Field label="Key" name="key" type="search" initial={query.key} required />}
        {start !== "live" && !isLookup && (
          <Field
            label="Until"
            name="until"
            type="datetime-local"
            step="any"
            initial={local(query.until)}
            hint={ZONE_NAME}
          />
        )}
        <Choice
          label="Partition"
          name="partition"
          options={partitionChoices(partitions, "All")}
          initial={query.partition}
        />
        {!isLookup && <Field label="Contains" name="text" type="search" initial={query.text} placeholder="any text" />}
        <button type="submit" class="primary">
          Search
        </button>
      </div>
      {isLookup ? (
        <div class="row">
          <Checkbox label="History" name="history" initial={query.history} />
          <Checkbox label="Base64" name="base64" initial={query.base64} />
        </div>
      ) : (
        <details open={!!(query.stored || query.key || query.header.length || query.where.length)}>
          <summary>More filters</summary>
          <small>A record must match all filters. Empty ones do not count.</small>
          <div class="row">
            <Field label="Key is" name="key" initial={query.key} />
            <Conditions
              label="Has header"
              name="header"
              initial={query.header}
              placeholder="name=value"
              more="Add a header"
            />
            <Conditions
              label="JSON field"
              name="where"
              initial={query.where}
              placeholder="order.price > 400"
              more="Add a field"
            />
            <Choice label="Records are" name="stored" options={FORMS} initial={query.stored} />
          </div>
        </details>
      )}
    </form>
  );
}

function status({ isLive, received, skipped, records, progress }: Reading, { until }: MessageQuery): string {
  const dropped = received - records.length + skipped;
  const parts = [count(received, "record"), dropped > 0 && `${number(dropped)} dropped from view`];
  if (progress && !isLive) {
    const { scanned, total, bytes, elapsed_ms } = progress;
    // The total of the node may include records after the end time.
    const ofTotal = until ? "" : ` of ${number(total)}`;
    parts.push(`${number(scanned)}${ofTotal} scanned in ${duration(Math.max(1, elapsed_ms))}`);
    parts.push(elapsed_ms >= 100 && `${size((bytes * 1000) / elapsed_ms)}/s`);
  }
  return parts.filter(Boolean).join(" · ");
}

function download(name: string, lines: string[]) {
  const parts = lines.map((line) => `${line.replace(/\n/g, " ")}\n`);
  const href = URL.createObjectURL(new Blob(parts, { type: "application/x-ndjson" }));
  Object.assign(document.createElement("a"), { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

const lacking = (records: number) => `${count(records, "record")} that the topic has deleted or cannot read now`;

/** Saves the records of the list as one JSON object per line. The list has only previews, so it reads them again. */
async function save(topic: string, query: MessageQuery, records: KafkaRecord[]) {
  const lines = await reread(topic, query, records, { as: query.stored ? "" : "schema" });
  if (lines.length > 0) download(`${topic}.ndjson`, lines);
  if (lines.length < records.length) throw new Error(`The export lacks ${lacking(records.length - lines.length)}.`);
}

function Results({ topic, topicId, query }: { topic: string; topicId: string; query: MessageQuery }) {
  const reading = useReading(topic, topicId, query);
  const [saveError, setSaveError] = useState("");
  const { isLive, isRunning, isRestored, records, cursor, failures } = reading;
  const error = reading.error ?? saveError;
  const undecoded = reading.undecoded + (reading.progress?.undecoded ?? 0);
  const hasFilter = query.text || query.key || query.where.length > 0;
  const button = (text: string, click: () => void) => (
    <button type="button" class="small" onClick={click}>
      {text}
    </button>
  );
  const isWaiting = isLive && isRunning && cursor;
  const isPartial = failures.size > 0 || cursor || !reading.progress;
  const nothing = isPartial ? "No records were found in the part that was read." : "No records were found.";
  const exportAll = () => {
    setSaveError("");
    save(topic, query, [...records]).catch((error) => setSaveError(messageOf(error)));
  };

  const list = useRef<HTMLOListElement>(null);
  const summary = useRef<HTMLSpanElement>(null);
  // The button disappears, so the focus goes to where the new records will begin.
  const findMore = () => {
    const last = list.current?.querySelector<HTMLElement>(":scope > :last-child > button");
    (last ?? summary.current)?.focus({ preventScroll: true });
    reading.run();
  };
  // The browser cannot restore the scroll position, because the list is empty at first.
  useEffect(() => {
    if (isRestored) list.current?.querySelector(".record:has(.record-details)")?.scrollIntoView({ block: "nearest" });
  }, [isRestored]);

  return (
    <>
      {error && <Notice>{error}</Notice>}
      {isRestored && (
        <Notice tone={reading.lost > 0 ? "warning" : "plain"}>
          These are the results of {time(reading.foundAt)}
          {reading.lost > 0 && `, without ${lacking(reading.lost)}`}. Press Search for current ones.
        </Notice>
      )}
      {failures.size > 0 && (
        <Notice tone="warning">Some partitions are missing: {[...failures.values()].join("; ")}</Notice>
      )}
      {undecoded > 0 && hasFilter && (
        <Notice tone="warning">{count(undecoded, "record")} could not be decoded, so the filters saw bytes.</Notice>
      )}
      <Card>
        <div class="card-heading">
          <span class="list">
            {isLive && (
              <Badge tone={isWaiting ? "good" : "plain"}>
                {isWaiting ? "live" : isRunning ? "connecting" : "paused"}
              </Badge>
            )}
            <span ref={summary} class="muted status" tabIndex={-1}>
              {status(reading, query)}
            </span>
          </span>
          <div class="buttons">
            {isLive && button(isRunning ? "Pause" : "Continue", () => (isRunning ? reading.stop() : reading.run()))}
            {!isLive && isRunning && button("Stop", () => reading.stop())}
            {!isLive && !isRunning && records.length > 0 && button("Export", exportAll)}
          </div>
        </div>
        {records.length > 0 ? (
          <>
            <RecordTitles />
            <ol ref={list} class="records" aria-label="Records">
              {(isLive ? records.toReversed() : records).map((record) => {
                const id = recordId(record);
                const toggle = () => reading.toggle(id);
                return <RecordLine key={id} record={record} isOpen={reading.open.has(id)} toggle={toggle} />;
              })}
            </ol>
          </>
        ) : (
          !error && <Empty>{isWaiting ? "Waiting for records…" : isRunning ? "Searching…" : nothing}</Empty>
        )}
        {!isLive && !isRunning && cursor && <p class="more">{button("Find more", findMore)}</p>}
      </Card>
    </>
  );
}

export function Messages({ topic, topicId, partitions }: Props) {
  const { path, query: parameters } = useRoute();
  const { transactions } = useAllowed();
  const query = queryOf(parameters);
  // Counts the reasons to run the same query again: the button, and a change by the user, such as a new record.
  const [runs, setRuns] = useState(0);
  const isLive = query.start === "live";
  const isLookup = query.start === "key";
  const runAgain = useCallback(() => {
    forgetReading();
    setRuns((runs) => runs + 1);
  }, []);
  useEffect(() => {
    if (isLive) return;
    document.addEventListener(CHANGED, runAgain);
    return () => document.removeEventListener(CHANGED, runAgain);
  }, [isLive, runAgain]);
  // Only a query from elsewhere, such as a link, replaces the form. Its own queries leave the focus where it is.
  const form = useRef({ key: 0, shows: `${parameters}`, submitted: "" }).current;
  if (form.shows !== `${parameters}` && form.submitted !== location.hash)
    [form.key, form.submitted] = [form.key + 1, ""];
  form.shows = `${parameters}`;
  const stops = partitions
    .filter(
      ({ index, open_transaction }) =>
        open_transaction && (!query.partition || query.partition.split(",").includes(`${index}`)),
    )
    .map(({ index, open_transaction }) => `offset ${number(open_transaction)} of partition ${index}`);
  const search = (wanted: MessageQuery) => {
    const before = location.hash;
    go(["topics", topic, "messages"], wanted);
    form.submitted = location.hash;
    if (location.hash === before) runAgain();
  };
  const run = `${runs} ${link(path)}?${parameters}`;
  return (
    <>
      <QueryForm key={form.key} partitions={partitions.length} query={query} search={search} />
      {stops.length > 0 && !isLookup && (
        <Notice tone="warning">
          The list stops at an open transaction: {stops.join(", ")}. Later records appear when it has ended.{" "}
          {transactions && <a href={link(["transactions"], { filter: topic, open: 1 })}>Show the transactions</a>}
        </Notice>
      )}
      {isLookup ? (
        <KeyLookup key={run} topic={topic} query={query} />
      ) : (
        <Results key={run} topic={topic} topicId={topicId} query={query} />
      )}
    </>
  );
}
