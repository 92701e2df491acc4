// The dialog that sets the offsets of a group or a subscription: first a preview, then exactly what the preview has shown.

import { useState } from "preact/hooks";
import type { GroupDetails, NewOffset } from "../api";
import { count, number, sum, UNKNOWN, ZONE_NAME } from "../format";
import { get, send } from "../request";
import { queryText } from "../router";
import { Choice, Field, Form, type Values } from "../ui/form";
import { Card, Notice } from "../ui/parts";
import { type Column, Table } from "../ui/table";

const TARGETS = [
  ["start", "The start: read everything again"],
  ["end", "The end: skip everything"],
  ["time", "A time"],
  ["offset", "An offset"],
];

/** Returns how many offsets a reset moves forward, or null if the group has no offset in the partition. */
const moveOf = ({ old, offset }: NewOffset) => (old === null ? null : Number(BigInt(offset) - BigInt(old)));

function effect(row: NewOffset): string {
  const move = moveOf(row);
  if (move === null) return UNKNOWN;
  if (move === 0) return "none";
  return `${move > 0 ? "skips" : "repeats"} ${count(Math.abs(move), "record")}`;
}

/** Sorts the rows by their effect, each with the largest move first. */
function byEffect(offsets: NewOffset[]) {
  const size = (row: NewOffset) => Math.abs(moveOf(row) ?? 0);
  const sorted = offsets.toSorted((one, other) => size(other) - size(one));
  return {
    skips: sorted.filter((row) => (moveOf(row) ?? 0) > 0),
    unknown: sorted.filter((row) => moveOf(row) === null),
    repeats: sorted.filter((row) => (moveOf(row) ?? 0) < 0),
    unchanged: sorted.filter((row) => moveOf(row) === 0),
  };
}

const COLUMNS: Column<NewOffset>[] = [
  { title: "Partition", kind: "long", cell: ({ topic, partition }) => `${topic}-${partition}` },
  { title: "Offset", kind: "number", cell: ({ old }) => number(old) },
  { title: "New offset", kind: "number", cell: ({ offset }) => <strong>{number(offset)}</strong> },
  { title: "Effect", kind: "number", cell: effect },
];

/** Shows the totals of a reset, and its partitions. Skips come first, because the group never reads those records. */
function Effects({ offsets }: { offsets: NewOffset[] }) {
  const { skips, unknown, repeats, unchanged } = byEffect(offsets);
  const partitions = (rows: NewOffset[]) => count(rows.length, "partition");
  const total = (rows: NewOffset[]) => `${count(Math.abs(sum(rows, moveOf)), "record")} in ${partitions(rows)}`;
  const rows = [...skips, ...unknown, ...repeats, ...unchanged];
  return (
    <>
      <Notice tone={skips.length + unknown.length > 0 ? "warning" : "plain"}>
        {skips.length > 0 && <h2>Skips {total(skips)}</h2>}
        {unknown.length > 0 && <p>Sets the first offset in {partitions(unknown)}, and skips any records before it.</p>}
        {repeats.length > 0 && <p>Repeats {total(repeats)}.</p>}
        {unchanged.length > 0 && <p>Changes nothing in {partitions(unchanged)}.</p>}
        {skips.length + unknown.length === 0 && <p>No record is skipped.</p>}
      </Notice>
      <Card>
        <Table rows={rows} columns={COLUMNS} id={(row) => `${row.topic}/${row.partition}`} empty="" isShort />
      </Card>
    </>
  );
}

/** Without `details`, the group is that of a subscription, which is replayed as a whole. */
export function Reset({ group, details, close }: { group: string; details?: GroupDetails; close: () => void }) {
  const [target, setTarget] = useState("start");
  const [offsets, setOffsets] = useState<NewOffset[]>();
  const [route, verb] = details ? ["api/offsets", "Reset"] : ["api/replay", "Replay"];
  const topics = [...new Set(details?.partitions.map(({ topic }) => topic))];
  const preview = async ({ topic, partitions, time = "", offset = "" }: Values) => {
    const to = { time: `@${new Date(time).getTime()}`, offset: offset.trim() }[target] ?? target;
    setOffsets(await get(`${route}${queryText({ group, topic, partitions: partitions?.replace(/\s/g, ""), to })}`));
  };
  const members = details?.members.length ?? 0;
  return (
    <div class="form">
      {members > 0 && (
        <Notice tone="warning">The group has {count(members, "member")}. Stop all its consumers before a reset.</Notice>
      )}
      <div hidden={!!offsets}>
        <Form verb="Preview" submit={preview} cancel={close}>
          {details && (
            <div class="row">
              <Choice label="Topic" name="topic" options={[["", "All topics"], ...topics.map((one) => [one, one])]} />
              <Field label="Partitions" name="partitions" placeholder="all, or as in 0,2,4-6" />
            </div>
          )}
          <Choice label={details ? "Reset to" : "Replay from"} name="target" options={TARGETS} onInput={setTarget} />
          {target === "time" && (
            <Field label="Time" name="time" type="datetime-local" step={1} required hint={ZONE_NAME} />
          )}
          {target === "offset" && (
            <Field label="Offset" name="offset" required hint="A number, +N from the start, or -N from the end." />
          )}
        </Form>
      </div>
      {offsets && (
        <Form
          verb={verb}
          isDangerous
          confirm={group}
          submit={() => send("POST", route, { group, offsets }).then(close)}
          cancel={() => setOffsets(undefined)}
          cancelVerb="Back"
        >
          {(!details || details.kind === "share") && (
            <p>The queue forgets which records after these offsets are done, and all attempts and delays.</p>
          )}
          <Effects offsets={offsets} />
        </Form>
      )}
    </div>
  );
}
