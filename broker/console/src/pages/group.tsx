// One consumer group: its lag, partitions and members.

import { type GroupDetails, type GroupPartition, type Member, send } from "../api";
import { count, duration, number, numbered, UNKNOWN } from "../format";
import { useLoad, useTrail } from "../load";
import { go, link } from "../router";
import { Chart } from "../ui/chart";
import { Action, FormAction } from "../ui/form";
import { Answer, Bar, Card, Figures, Heading, Name, Notice } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { GroupState, lagOf } from "./groups";
import { Reset } from "./reset";

const MEMBER_COLUMNS: Column<Member>[] = [
  {
    title: "Client",
    kind: "long",
    sort: ({ client }) => client,
    cell: ({ client, instance, id }) => (
      <>
        <strong>{client}</strong>
        <small>{instance ? `${instance} · ${id}` : id}</small>
      </>
    ),
  },
  { title: "Host", sort: ({ host }) => host, cell: ({ host }) => host },
  {
    title: "Partitions",
    kind: "long",
    cell: ({ partitions }) =>
      partitions.map(([topic, all]) => <div key={topic}>{`${topic}: ${numbered("partition", all)}`}</div>),
  },
];

function Partitions({ partitions, members }: GroupDetails) {
  const owners = new Map<string, Member>(
    members.flatMap((member) =>
      member.partitions.flatMap(([topic, all]) => all.map((index) => [`${topic}/${index}`, member] as const)),
    ),
  );
  const id = ({ topic, partition }: GroupPartition) => `${topic}/${partition}`;
  const largest = partitions.reduce((largest, { records }) => Math.max(largest, records ?? 0), 0);
  const next = ({ topic, partition, offset }: GroupPartition) =>
    link(["topics", topic, "messages"], { start: "offset", at: offset ?? "", partition });
  const columns: Column<GroupPartition>[] = [
    { title: "Topic", kind: "long", sort: id, cell: ({ topic }) => <Name path={["topics", topic]} /> },
    { title: "Partition", kind: "number", cell: ({ partition }) => partition },
    {
      title: "Committed offset",
      kind: "number",
      cell: (row) =>
        row.offset === null ? (
          "none"
        ) : (
          <a class="name" href={next(row)} title="Show the records that the group reads next">
            {number(row.offset)}
          </a>
        ),
    },
    numbers(
      "Lag in records",
      ({ records }) => records,
      (records) => <Bar part={(records ?? 0) / largest}>{number(records)}</Bar>,
    ),
    numbers("Lag in time", ({ ms }) => ms, duration),
    {
      title: "Member",
      cell: (row) => {
        const owner = owners.get(id(row));
        return <span class="value">{owner ? `${owner.client} on ${owner.host}` : UNKNOWN}</span>;
      },
    },
  ];
  return <Table rows={partitions} columns={columns} id={id} empty="The group has not committed an offset." />;
}

function Details({ group }: { group: GroupDetails }) {
  const trail = useTrail(group, ({ partitions }) => lagOf(partitions));
  const times = trail.map(([at]) => at);
  const lag = lagOf(group.partitions);
  const uncommitted = group.partitions.filter(({ offset }) => offset === null).length;
  return (
    <>
      {uncommitted > 0 && (
        <Notice tone="plain">
          The lag leaves out {count(uncommitted, "partition")} in which the group has not committed, so more records may
          be unread.
        </Notice>
      )}
      {group.members.length === 0 && !!lag.records && (
        <Notice tone="warning">The group has no members. It stays behind until a consumer joins or commits.</Notice>
      )}
      <Figures
        of={{
          State: <GroupState state={group.state} />,
          Members: number(group.members.length),
          "Lag in records": number(lag.records),
          "Lag in time": duration(lag.ms),
        }}
      />
      <div class="grid">
        <Chart title="Lag in records" times={times} values={trail.map(([, lag]) => lag.records)} unit="count" />
        <Chart title="Lag in time" times={times} values={trail.map(([, lag]) => lag.ms)} unit="ms" />
      </div>
      <Card title="Partitions">
        <Partitions {...group} />
      </Card>
      {group.members.length > 0 && (
        <Card title="Members">
          <Table rows={group.members} columns={MEMBER_COLUMNS} id={({ id }) => id} empty="" />
        </Card>
      )}
    </>
  );
}

export function GroupPage({ group }: { group: string }) {
  const loaded = useLoad("group", { group }, 2000);
  const { data } = loaded;
  const about = data && [`${data.kind} protocol`, data.assignor, `coordinated by node ${data.coordinator}`];
  const remove = () => send("DELETE", "api/group", { group }).then(() => go(["groups"]));
  return (
    <>
      <Heading title={group || "(empty id)"} parent="Groups" about={about?.filter(Boolean).join(" · ")}>
        {data && (
          <>
            {data.allowed.includes("DELETE") && (
              <FormAction label="Delete" title="Delete group" isDangerous confirm={group} submit={remove}>
                <p>This deletes the group and its committed offsets. It cannot be undone.</p>
              </FormAction>
            )}
            {data.partitions.length > 0 && data.allowed.includes("READ") && (
              <Action label="Reset offsets">{(close) => <Reset group={group} details={data} close={close} />}</Action>
            )}
          </>
        )}
      </Heading>
      <Answer of={loaded}>{(data) => <Details group={data} />}</Answer>
    </>
  );
}
