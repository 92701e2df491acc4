// The messages of a topic: a query, which is kept in the address, and what it finds.

import { useEffect, useRef, useState } from "preact/hooks";
import { CHANGED, messageOf, type Partition } from "../api";
import { count, duration, number, size, time } from "../format";
import { go, useRoute } from "../router";
import { Choice, Field, type Values, valuesOf } from "../ui/form";
import { Badge, Card, Empty, Notice } from "../ui/parts";
import { readAddress } from "./query";
import { type Reading, recordId, useReading } from "./reading";
import { RecordLine } from "./record";
import { readEvents } from "./stream";

const STARTS = [
  ["", "Newest"],
  ["oldest", "Oldest"],
  ["offset", "From an offset"],
  ["time", "From a time"],
  ["live", "Live"],
];

type Props = { topic: string; partitions: Partition[] };

export function partitionChoices(partitions: number, none: string): string[][] {
  return [["", none], ...Array.from({ length: partitions }, (_, index) => [`${index}`, `${index}`])];
}

function QueryForm({
  partitions,
  query,
  search,
}: {
  partitions: number;
  query: Values;
  search: (query: Values) => void;
}) {
  const [start, setStart] = useState(query.start ?? "");
  const at = start === query.start ? query.at : undefined;
  const submit = (form: HTMLFormElement) => {
    const { at = "", ...values } = valuesOf(form);
    // With its zone, the address means the same time for everyone.
    search({ ...values, at: values.start === "time" ? new Date(at).toISOString() : at.replace(/[\s,]/g, "") });
  };
  return (
    <form
      class="card query"
      onSubmit={(event) => {
        event.preventDefault();
        submit(event.currentTarget);
      }}
      onChange={({ target, currentTarget: form }) => {
        if (!(target instanceof HTMLSelectElement)) return;
        const needsPosition = target.name === "start" && ["offset", "time"].includes(target.value);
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
            initial={at ? time(Date.parse(at), true) : time(Date.now() - 600_000)}
            required
          />
        )}
        <Choice
          label="Partition"
          name="partition"
          options={partitionChoices(partitions, "All")}
          initial={query.partition}
        />
        <Field label="Contains" name="text" type="search" initial={query.text} placeholder="any text" />
        <button type="submit" class="primary">
          Search
        </button>
      </div>
      <details open={!!(query.key || query.header || query.where)}>
        <summary>More filters</summary>
        <div class="row">
          <Field label="Key is" name="key" initial={query.key} />
          <Field label="Has header" name="header" initial={query.header} placeholder="name=value" />
          <Field label="JSON field" name="where" initial={query.where} placeholder="order.price > 400" />
        </div>
      </details>
    </form>
  );
}

function status({ isLive, received, skipped, records, progress }: Reading): string {
  const dropped = received - records.length + skipped;
  const parts = [count(received, "record"), dropped > 0 && `${number(dropped)} dropped from view`];
  if (progress && !isLive) {
    const { scanned, total, bytes, elapsed_ms } = progress;
    parts.push(`${number(scanned)} of ${number(total)} scanned in ${duration(Math.max(1, elapsed_ms))}`);
    parts.push(elapsed_ms >= 100 && `${size((bytes * 1000) / elapsed_ms)}/s`);
  }
  return parts.filter(Boolean).join(" · ");
}

/** Saves what a search has found as one JSON object per line. The list has only previews, so it searches again. */
async function save(topic: string, query: Values, max: number) {
  const lines: string[] = [];
  await readEvents(readAddress(topic, query, { max }), new AbortController().signal, ({ event, data }) => {
    if (event === "record" && data) lines.push(`${data.replace(/\n/g, " ")}\n`);
    if (event === "failure" && data) throw new Error(JSON.parse(data).message);
  });
  const href = URL.createObjectURL(new Blob(lines, { type: "application/x-ndjson" }));
  Object.assign(document.createElement("a"), { href, download: `${topic}.ndjson` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function Results({ topic, query }: { topic: string; query: Values }) {
  const reading = useReading(topic, query);
  const [saveError, setSaveError] = useState("");
  const { isLive, isRunning, records, cursor, failures } = reading;
  const error = reading.error ?? saveError;
  const button = (text: string, click: () => void) => (
    <button type="button" class="small" onClick={click}>
      {text}
    </button>
  );
  const isWaiting = isLive && isRunning && cursor;
  const nothing =
    failures.size > 0 || cursor ? "No records were found in the part that was read." : "No records were found.";
  const exportAll = () => save(topic, query, reading.received).catch((error) => setSaveError(messageOf(error)));
  return (
    <>
      {error && <Notice>{error}</Notice>}
      {failures.size > 0 && (
        <Notice tone="warning">Some partitions are missing: {[...failures.values()].join("; ")}</Notice>
      )}
      <Card>
        <div class="card-heading">
          <span class="list">
            {isLive && (
              <Badge tone={isWaiting ? "good" : "plain"}>
                {isWaiting ? "live" : isRunning ? "connecting" : "paused"}
              </Badge>
            )}
            <span class="muted status">{status(reading)}</span>
          </span>
          <div class="buttons">
            {isRunning && button(isLive ? "Pause" : "Stop", () => reading.stop())}
            {!isRunning && isLive && button("Continue", () => reading.run())}
            {!isRunning && !isLive && records.length > 0 && button("Export", exportAll)}
          </div>
        </div>
        {records.length > 0 ? (
          <>
            <div class="record-line record-titles" aria-hidden="true">
              <span />
              <span>Time</span>
              <span class="record-partition">Partition</span>
              <span class="record-offset">Offset</span>
              <span>Key</span>
              <span>Value</span>
            </div>
            <ol class="records" aria-label="Records">
              {(isLive ? records.toReversed() : records).map((record) => (
                <RecordLine key={recordId(record)} record={record} onOpen={() => isLive && reading.stop()} />
              ))}
            </ol>
          </>
        ) : (
          !error && <Empty>{isWaiting ? "Waiting for records…" : isRunning ? "Searching…" : nothing}</Empty>
        )}
        {!isLive && !isRunning && cursor && <p class="more">{button("Find more", () => reading.run())}</p>}
      </Card>
    </>
  );
}

export function Messages({ topic, partitions }: Props) {
  const parameters = useRoute().query;
  const query = Object.fromEntries(parameters);
  // Counts the reasons to run the same query again: the button, and a record that the user has produced.
  const [runs, setRuns] = useState(0);
  const isNewest = !query.start;
  useEffect(() => {
    const again = () => isNewest && setRuns((runs) => runs + 1);
    document.addEventListener(CHANGED, again);
    return () => document.removeEventListener(CHANGED, again);
  }, [isNewest]);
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
  const search = (wanted: Values) => {
    const before = location.hash;
    go(["topics", topic, "messages"], wanted);
    form.submitted = location.hash;
    if (location.hash === before) setRuns(runs + 1);
  };
  return (
    <>
      <QueryForm key={form.key} partitions={partitions.length} query={query} search={search} />
      {stops.length > 0 && (
        <Notice tone="warning">
          The list stops at an open transaction: {stops.join(", ")}. Later records appear when it has ended.
        </Notice>
      )}
      <Results key={`${runs}?${parameters}`} topic={topic} query={query} />
    </>
  );
}
