// The messages of a topic: a query, which is kept in the address, and what it finds.

import { useEffect, useRef, useState } from "preact/hooks";
import type { Partition } from "../api";
import { count, duration, number, size, time } from "../format";
import { CHANGED, messageOf } from "../request";
import { go, link, useRoute } from "../router";
import { useAllowed } from "../session";
import { Choice, Field } from "../ui/form";
import { Badge, Card, Empty, Notice } from "../ui/parts";
import { type MessageQuery, queryOf, readAddress } from "./query";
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

const FORMS = [
  ["", "Decoded with schemas"],
  ["1", "As stored"],
];

type Props = { topic: string; partitions: Partition[] };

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
  const submit = (form: HTMLFormElement) => {
    const { at = "", ...values } = queryOf(new FormData(form));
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
async function save(topic: string, query: MessageQuery, max: number) {
  const lines: string[] = [];
  await readEvents(
    readAddress(topic, query, { max, as: query.stored ? "" : "schema" }),
    new AbortController().signal,
    ({ event, data }) => {
      if (event === "record" && data) lines.push(`${data.replace(/\n/g, " ")}\n`);
      if (event === "failure" && data) throw new Error(JSON.parse(data).message);
    },
  );
  const href = URL.createObjectURL(new Blob(lines, { type: "application/x-ndjson" }));
  Object.assign(document.createElement("a"), { href, download: `${topic}.ndjson` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function Results({ topic, query }: { topic: string; query: MessageQuery }) {
  const reading = useReading(topic, query);
  const [saveError, setSaveError] = useState("");
  const { isLive, isRunning, records, cursor, failures } = reading;
  const error = reading.error ?? saveError;
  const undecoded = reading.undecoded + (reading.progress?.undecoded ?? 0);
  const hasFilter = query.text || query.key || query.where.length > 0;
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
  const { transactions } = useAllowed();
  const query = queryOf(parameters);
  // Counts the reasons to run the same query again: the button, and a change by the user, such as a new record.
  const [runs, setRuns] = useState(0);
  const isLive = query.start === "live";
  useEffect(() => {
    const again = () => isLive || setRuns((runs) => runs + 1);
    document.addEventListener(CHANGED, again);
    return () => document.removeEventListener(CHANGED, again);
  }, [isLive]);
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
    if (location.hash === before) setRuns(runs + 1);
  };
  return (
    <>
      <QueryForm key={form.key} partitions={partitions.length} query={query} search={search} />
      {stops.length > 0 && (
        <Notice tone="warning">
          The list stops at an open transaction: {stops.join(", ")}. Later records appear when it has ended.{" "}
          {transactions && <a href={link(["transactions"], { filter: topic, open: 1 })}>Show the transactions</a>}
        </Notice>
      )}
      <Results key={`${runs}?${parameters}`} topic={topic} query={query} />
    </>
  );
}
