// One topic: its messages, partitions, settings and groups.

import { type Partition, send } from "../api";
import { count, number, size, sum } from "../format";
import { useLoad } from "../load";
import { Messages } from "../messages/messages";
import { Produce } from "../messages/produce";
import { go } from "../router";
import { Field, FormAction } from "../ui/form";
import { Answer, Badge, Card, Heading, Tabs } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { GroupTable } from "./groups";
import { Settings } from "./settings";

const recordsOf = ({ start, end }: Partition) => (start && end ? Number(BigInt(end) - BigInt(start)) : null);

function Replicas({ replicas, in_sync }: Partition) {
  return (
    <span class="list">
      {replicas.map((node) => (
        <Badge key={node} tone={in_sync.includes(node) ? "plain" : "warning"}>
          {in_sync.includes(node) ? node : `${node} not in sync`}
        </Badge>
      ))}
    </span>
  );
}

const COLUMNS: Column<Partition>[] = [
  { title: "Partition", sort: ({ index }) => String(index), cell: ({ index }) => index },
  {
    title: "Leader",
    sort: ({ leader }) => String(leader),
    cell: ({ leader }) => (leader === null ? <Badge tone="bad">none</Badge> : `node ${leader}`),
  },
  { title: "Replicas", cell: (partition) => <Replicas {...partition} /> },
  numbers("Leader epoch", ({ epoch }) => (epoch < 0 ? null : epoch)),
  { title: "Log start", kind: "number", cell: ({ start }) => number(start) },
  { title: "High watermark", kind: "number", cell: ({ end }) => number(end) },
  numbers("Records", recordsOf),
  numbers("Size", ({ bytes }) => bytes, size),
];

function Partitions({ topic, partitions }: { topic: string; partitions: Partition[] }) {
  const add = (
    <FormAction
      label="Add partitions"
      verb="Add"
      submit={({ total }) => send("POST", "api/partitions", { topic, total: Number(total) })}
    >
      <Field
        label="Partitions in all"
        name="total"
        type="number"
        min={partitions.length + 1}
        max={1_000_000}
        required
        hint="Partitions cannot be removed again, and new records of a key may go to another partition than its old ones."
      />
    </FormAction>
  );
  return (
    <Card title={count(partitions.length, "partition")} aside={add}>
      <Table rows={partitions} columns={COLUMNS} id={({ index }) => index} empty="" />
    </Card>
  );
}

function Groups({ topic }: { topic: string }) {
  return (
    <Answer of={useLoad("groups")}>
      {({ groups }) => {
        const here = groups.map((group) => ({ ...group, topics: group.topics.filter((one) => one.topic === topic) }));
        return (
          <Card>
            <GroupTable
              groups={here.filter((group) => group.topics.length > 0)}
              empty="No group has committed an offset of this topic."
            />
          </Card>
        );
      }}
    </Answer>
  );
}

function summary(partitions: Partition[]): string {
  return [
    count(partitions.length, "partition"),
    count(partitions[0]?.replicas.length ?? 0, "replica"),
    partitions.every(({ end }) => end) && count(sum(partitions, recordsOf), "record"),
    partitions.some(({ bytes }) => bytes !== null) && size(sum(partitions, ({ bytes }) => bytes)),
  ]
    .filter(Boolean)
    .join(" · ");
}

export function TopicPage({ topic, tab }: { topic: string; tab: string }) {
  const loaded = useLoad("partitions", { topic });
  const partitions = loaded.data?.partitions;
  const remove = () => send("DELETE", "api/topics", { topic }).then(() => go(["topics"]));
  return (
    <>
      <Heading title={topic} parent="Topics" about={partitions && summary(partitions)}>
        {partitions && (
          <>
            <FormAction label="Delete" title="Delete topic" isDangerous confirm={topic} submit={remove}>
              <p>This deletes the topic with all its records. It cannot be undone.</p>
            </FormAction>
            <Produce topic={topic} partitions={partitions.length} />
          </>
        )}
      </Heading>
      <Tabs path={["topics", topic]} names={["Messages", "Partitions", "Settings", "Groups"]} current={tab} />
      <Answer of={loaded}>
        {({ partitions }) => {
          if (tab === "partitions") return <Partitions topic={topic} partitions={partitions} />;
          if (tab === "settings") return <Settings topic={topic} />;
          if (tab === "groups") return <Groups topic={topic} />;
          return <Messages topic={topic} partitions={partitions} />;
        }}
      </Answer>
    </>
  );
}
