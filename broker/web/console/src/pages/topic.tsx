// One topic: its messages, partitions, schemas, settings, groups and clients.

import { useState } from "preact/hooks";
import type { Partition, TopicDetails } from "../api";
import { count, number, size, sum } from "../format";
import { useLoad } from "../load";
import { Messages } from "../messages/messages";
import { Produce } from "../messages/produce";
import { get, send } from "../request";
import { go, queryText } from "../router";
import { useTopicSubjects } from "../schemas/registry";
import { SubjectTable } from "../schemas/subjects";
import { useAllowed, useMay } from "../session";
import { type Log, rateColumns, type Throughput, ThroughputCharts, useThroughput } from "../throughput";
import { Action, Field, Form, FormAction, type Values } from "../ui/form";
import { Answer, Badge, Card, Heading, Tabs, Warnings } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { PartitionsInBucket } from "./bucket";
import { GroupTable } from "./groups";
import { JustRestored, Undo } from "./restore";
import { Settings } from "./settings";
import { TopicClients } from "./top";

const recordsOf = ({ start, end }: Partition) => (start && end ? Number(BigInt(end) - BigInt(start)) : null);

function Replicas({ replicas, in_sync }: Partition) {
  return (
    <span class="list">
      {replicas.map((node) => (
        <Badge key={node} tone={in_sync.includes(node) ? "plain" : "warning"}>
          {in_sync.includes(node) ? `node ${node}` : `node ${node} is not in sync`}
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
  numbers("Leader epoch", ({ leader, epoch }) => (leader === null ? null : epoch)),
  { title: "Log start", kind: "number", cell: ({ start }) => number(start) },
  { title: "High watermark", kind: "number", cell: ({ end }) => number(end) },
  numbers("Records", recordsOf),
];

type Props = { topic: string; details: TopicDetails };

const logId = ({ id }: TopicDetails, { index }: Partition) => `${id}/${index}`;

function logsOf(details: TopicDetails): Log[] {
  return details.partitions.map((partition) => ({ ...partition, id: logId(details, partition) }));
}

function AddPartitions({ topic, details, close }: Props & { close: () => void }) {
  const [warnings, setWarnings] = useState<string[]>([]);
  // The first click only shows the warnings, if there are any.
  const add = async ({ total }: Values) => {
    if (warnings.length === 0) {
      const found = await get<string[]>(`api/partition-warnings${queryText({ topic, total })}`);
      if (found.length > 0) return setWarnings(found);
    }
    await send("POST", "api/partitions", { topic, total: Number(total) });
    close();
  };
  return (
    <Form verb={warnings.length > 0 ? "Add anyway" : "Add"} confirm={topic} submit={add} cancel={close}>
      <Field
        label="Partitions in all"
        name="total"
        type="number"
        min={details.partitions.length + 1}
        max={1_000_000}
        required
        hint="Partitions cannot be removed again."
      />
      <Warnings of={warnings} />
    </Form>
  );
}

function Partitions({ topic, details, throughput }: Props & { throughput: Throughput }) {
  const { partitions, allowed, is_internal } = details;
  const columns = [
    ...COLUMNS,
    numbers<Partition>("Size", ({ bytes }) => bytes, size),
    ...rateColumns<Partition>(throughput, (partition) => logId(details, partition), false),
  ];
  const add = allowed.includes("ALTER") && !is_internal && (
    <Action label="Add partitions">{(close) => <AddPartitions topic={topic} details={details} close={close} />}</Action>
  );
  return (
    <>
      <ThroughputCharts {...throughput} />
      <Card title={count(partitions.length, "partition")} aside={add}>
        <Table rows={partitions} columns={columns} id={({ index }) => index} empty="" />
      </Card>
      <PartitionsInBucket partitions={partitions} />
    </>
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
  const isTiered = partitions.some(({ remote }) => remote?.is_tiered);
  const stored = size(sum(partitions, ({ bytes }) => bytes));
  return [
    count(partitions.length, "partition"),
    count(partitions[0]?.replicas.length ?? 0, "replica"),
    partitions.every(({ end }) => end) && count(sum(partitions, recordsOf), "record"),
    partitions.some(({ bytes }) => bytes !== null) && (isTiered ? `${stored} on disk` : stored),
    isTiered && `${size(sum(partitions, ({ remote }) => remote?.bytes))} in the bucket`,
  ]
    .filter(Boolean)
    .join(" · ");
}

/** The cluster alone writes to internal topics, and deletes from them. */
function Buttons({ topic, details, subjects }: Props & { subjects: string[] }) {
  const { id, partitions, allowed, is_internal } = details;
  const mayDelete = useMay("DELETE") || allowed.includes("DELETE");
  if (is_internal) return null;
  const remove = () => send("DELETE", "api/topics", { topic }).then(() => go(["topics"], { deleted: id }));
  const empty = () => send("DELETE", "api/records", { topic });
  return (
    <>
      {allowed.includes("DELETE") && (
        <FormAction label="Empty" title="Empty topic" isDangerous confirm={topic} submit={empty}>
          <p>This deletes all records that the topic has when you confirm.</p>
          <p>
            The topic keeps its partitions and settings, and its offsets continue. Groups lose the records that they
            have not read.
          </p>
          <Undo topic={topic} />
        </FormAction>
      )}
      {mayDelete && (
        <FormAction label="Delete" title="Delete topic" isDangerous confirm={topic} submit={remove}>
          <p>This deletes the topic with all its records.</p>
          <Undo topic={topic} isWholeTopic />
        </FormAction>
      )}
      {allowed.includes("WRITE") && <Produce topic={topic} partitions={partitions.length} subjects={subjects} />}
    </>
  );
}

export function TopicPage({ topic, tab }: { topic: string; tab?: string }) {
  const loaded = useLoad("partitions", { topic });
  const { data } = loaded;
  const throughput = useThroughput(data?.time, data && logsOf(data));
  const { groups, cluster } = useAllowed();
  const subjects = useTopicSubjects(topic, data?.schema_context);
  const tabs = [
    data?.allowed.includes("READ") && "Messages",
    "Partitions",
    subjects.length > 0 && "Schemas",
    data?.allowed.includes("DESCRIBE_CONFIGS") && "Settings",
    groups && "Groups",
    cluster.includes("DESCRIBE") && "Clients",
  ].filter((name) => typeof name === "string");
  const current = tab || (tabs[0] ?? "").toLowerCase();
  return (
    <>
      <Heading title={topic} parent="Topics" about={data && summary(data.partitions)}>
        {data && <Buttons topic={topic} details={data} subjects={subjects} />}
      </Heading>
      <JustRestored />
      {data && <Tabs path={["topics", topic]} names={tabs} current={current} />}
      <Answer of={loaded}>
        {(details) => {
          if (current === "partitions") return <Partitions topic={topic} details={details} throughput={throughput} />;
          if (current === "schemas")
            return <SubjectTable subjects={subjects} empty="No subject is named after this topic." />;
          if (current === "settings")
            return <Settings kind="topic" owner={topic} mayChange={details.allowed.includes("ALTER_CONFIGS")} />;
          if (current === "groups") return <Groups topic={topic} />;
          if (current === "clients") return <TopicClients topic={topic} />;
          return <Messages topic={topic} topicId={details.id} partitions={details.partitions} />;
        }}
      </Answer>
    </>
  );
}
