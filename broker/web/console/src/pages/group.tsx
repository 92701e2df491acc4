// One group: its lag, partitions, members and rebalances. A share group also has dead letters and settings.

import type { GroupDetails, GroupPartition, Member } from "../api";
import { count, duration, number, numbered, UNKNOWN } from "../format";
import { useLoad } from "../load";
import { send } from "../request";
import { go, link } from "../router";
import { Action, Field, FormAction } from "../ui/form";
import { Answer, Bar, Card, Figures, Heading, Name, Notice, Tabs } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { GroupState, isArchive, lagOf } from "./groups";
import { LagCharts } from "./lag";
import { Letters } from "./letters";
import { Culprits, Rebalances } from "./rebalances";
import { Reset } from "./reset";
import { Settings } from "./settings";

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

/** The offset of a group, as a link to its records. */
export function NextRecords({ topic, partition, offset }: GroupPartition) {
  if (offset === null) return <>none</>;
  const href = link(["topics", topic, "messages"], { start: "offset", at: offset, partition });
  return (
    <a class="name" href={href} title="Show the records that the group reads next">
      {number(offset)}
    </a>
  );
}

function Partitions({ partitions, members, kind }: GroupDetails) {
  const owners = new Map<string, Member[]>();
  for (const member of members) {
    const places = member.partitions.flatMap(([topic, all]) => all.map((index) => `${topic}/${index}`));
    for (const place of places) owners.set(place, [...(owners.get(place) ?? []), member]);
  }
  const id = ({ topic, partition }: GroupPartition) => `${topic}/${partition}`;
  const largest = partitions.reduce((largest, { records }) => Math.max(largest, records ?? 0), 0);
  const columns: Column<GroupPartition>[] = [
    { title: "Topic", kind: "long", sort: id, cell: ({ topic }) => <Name path={["topics", topic]} /> },
    { title: "Partition", kind: "number", cell: ({ partition }) => partition },
    {
      title: kind === "share" ? "First unfinished" : "Committed offset",
      kind: "number",
      cell: (row) => <NextRecords {...row} />,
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
        const [owner, ...others] = owners.get(id(row)) ?? [];
        if (others.length > 0) return count(others.length + 1, "member");
        return <span class="value">{owner ? `${owner.client} on ${owner.host}` : UNKNOWN}</span>;
      },
    },
  ];
  return (
    <Table
      rows={partitions}
      columns={columns}
      id={id}
      empty={kind === "share" ? "The group has not read a topic." : "The group has not committed an offset."}
    />
  );
}

function Details({ name, group }: { name: string; group: GroupDetails }) {
  const isShare = group.kind === "share";
  const lag = lagOf(group.partitions);
  const uncommitted = group.partitions.filter(({ offset }) => offset === null).length;
  const unmeasured = group.partitions.filter(({ offset, records }) => offset !== null && records === null).length;
  return (
    <>
      {group.rebalances && <Culprits {...group.rebalances} />}
      {!isShare && isArchive(name) && (
        <Notice tone="plain">
          This group belongs to an archive: its lag is what the table lacks. The table has its own offsets, so a reset
          of the group does not change what is archived.
        </Notice>
      )}
      {uncommitted > 0 && (
        <Notice tone="plain">
          The lag leaves out {count(uncommitted, "partition")} in which the group has not{" "}
          {isShare ? "begun" : "committed"}, so more records may be unread.
        </Notice>
      )}
      {unmeasured > 0 && (
        <Notice tone="plain">
          The lag of {count(unmeasured, "partition")} cannot be measured now, so more records may be unread.
        </Notice>
      )}
      {group.members.length === 0 &&
        !!lag.records &&
        (isShare ? (
          <Notice tone="plain">The group has no members. Workers over HTTP do not count as members.</Notice>
        ) : (
          <Notice tone="warning">The group has no members. It stays behind until a consumer joins or commits.</Notice>
        ))}
      <Figures
        of={{
          State: <GroupState state={group.state} />,
          Members: number(group.members.length),
          "Lag in records": number(lag.records),
          "Lag in time": duration(lag.ms),
        }}
      />
      <LagCharts group={name} partitions={group.partitions} />
      <Card title="Partitions">
        <Partitions {...group} />
      </Card>
      {group.members.length > 0 && (
        <Card title="Members">
          <Table rows={group.members} columns={MEMBER_COLUMNS} id={({ id }) => id} empty="" />
        </Card>
      )}
      {group.rebalances && <Rebalances {...group.rebalances} />}
    </>
  );
}

function GroupLetters({ group, details: { allowed } }: { group: string; details: GroupDetails }) {
  return (
    <Letters group={group} maySend={allowed.includes("READ")}>
      <p>The group has no dead-letter topic, so it keeps failed records only until retention deletes them.</p>
      {allowed.includes("ALTER_CONFIGS") && (
        <FormAction
          label="Add a dead-letter topic"
          verb="Add"
          submit={({ topic = "" }) => send("POST", "api/letter-topic", { group, topic: topic.trim() })}
        >
          <Field
            label="Topic"
            name="topic"
            initial={`dlq.${group.replace(/[^\w.-]/g, "-")}`}
            required
            hint="It is created if it does not exist, and is set to take letters."
          />
          <p>Each letter has a copy of its record, so whoever may read this topic can see those records.</p>
        </FormAction>
      )}
    </Letters>
  );
}

export function GroupPage({ group, tab = "progress" }: { group: string; tab?: string }) {
  const loaded = useLoad("group", { group }, 2000);
  const { data } = loaded;
  const isShare = data?.kind === "share";
  const about = data && [
    isShare ? "share group" : `${data.kind} protocol`,
    data.assignor,
    `coordinated by node ${data.coordinator}`,
  ];
  const remove = () => send("DELETE", "api/group", { group }).then(() => go(["groups"]));
  const hasTabs = isShare && !data.is_subscription && data.allowed.includes("DESCRIBE_CONFIGS");
  return (
    <>
      <Heading title={group || "(empty id)"} parent="Groups" about={about?.filter(Boolean).join(" · ")}>
        {data && !data.is_subscription && (
          <>
            {data.allowed.includes("DELETE") && (
              <FormAction label="Delete" title="Delete group" isDangerous confirm={group} submit={remove}>
                <p>
                  This deletes the group and {isShare ? "all that it knows about its records" : "its committed offsets"}
                  . It cannot be undone.
                </p>
              </FormAction>
            )}
            {data.partitions.length > 0 && data.allowed.includes("READ") && (
              <Action label="Reset offsets">{(close) => <Reset group={group} details={data} close={close} />}</Action>
            )}
          </>
        )}
      </Heading>
      {hasTabs && <Tabs path={["groups", group]} names={["Progress", "Dead letters", "Settings"]} current={tab} />}
      <Answer of={loaded}>
        {(details) => {
          if (details.is_subscription)
            return (
              <Notice tone="plain">
                This is the group of the subscription <Name path={["subscriptions", group]} />.
              </Notice>
            );
          if (isShare && tab === "dead letters") return <GroupLetters group={group} details={details} />;
          if (isShare && tab === "settings")
            return <Settings kind="group" owner={group} mayChange={details.allowed.includes("ALTER_CONFIGS")} />;
          return <Details name={group} group={details} />;
        }}
      </Answer>
    </>
  );
}
