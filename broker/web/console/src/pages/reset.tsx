// The dialog that sets the offsets of a group or a subscription: first a preview, then exactly what the preview has shown.

import { useState } from "preact/hooks";
import type { GroupDetails, NewOffset } from "../api";
import { count, number, UNKNOWN } from "../format";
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

function effect({ old, offset }: NewOffset): string {
  if (old === null) return UNKNOWN;
  const change = BigInt(offset) - BigInt(old);
  return change === 0n
    ? "none"
    : change > 0n
      ? `skips ${count(Number(change), "record")}`
      : `repeats ${count(Number(-change), "record")}`;
}

const COLUMNS: Column<NewOffset>[] = [
  { title: "Partition", kind: "long", cell: ({ topic, partition }) => `${topic}-${partition}` },
  { title: "Offset", kind: "number", cell: ({ old }) => number(old) },
  { title: "New offset", kind: "number", cell: ({ offset }) => <strong>{number(offset)}</strong> },
  { title: "Effect", kind: "number", cell: effect },
];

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
          {target === "time" && <Field label="Time" name="time" type="datetime-local" step={1} required />}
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
          <Card>
            <Table rows={offsets} columns={COLUMNS} id={(row) => `${row.topic}/${row.partition}`} empty="" isShort />
          </Card>
        </Form>
      )}
    </div>
  );
}
