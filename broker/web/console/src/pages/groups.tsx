// The list of consumer groups and share groups.

import type { Group, Lag } from "../api";
import { count, duration, matches, number, sum, words } from "../format";
import { useLoad } from "../load";
import { useParameter } from "../router";
import { Answer, Badge, Card, Filter, Heading, Name, Toggle } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";

/** Returns the records of all parts, and the time of the one that is furthest behind. */
export function lagOf(parts: Lag[]): Lag {
  const times = parts.flatMap(({ ms }) => ms ?? []);
  return {
    records: parts.some(({ records }) => records !== null) ? sum(parts, ({ records }) => records) : null,
    ms: times.length > 0 ? times.reduce((one, other) => Math.max(one, other)) : null,
  };
}

/** Whether a group is that of `highwater archive`. */
export const isArchive = (group: string) => group.startsWith("highwater-archive.");

/** Whether a group only notes which dead letters were sent again. */
export const isInternal = ({ name }: Group): boolean => name.endsWith(".resent-letters");

export function GroupState({ state }: { state: string }) {
  return <Badge tone={state === "Stable" ? "good" : state === "Empty" ? "plain" : "warning"}>{words(state)}</Badge>;
}

/** Subscriptions and workers over HTTP are no members, so Kafka's state would call their groups empty. */
function State({ name, state, is_share, is_subscription }: Group) {
  if (is_subscription) return <Name path={["subscriptions", name]}>see the subscription</Name>;
  if (state !== "Empty") return <GroupState state={state} />;
  if (is_share) return <Badge>no members</Badge>;
  return isArchive(name) ? <Badge tone="warning">no archiver</Badge> : <GroupState state={state} />;
}

function Records({ topics }: Group) {
  const unknown = sum(topics, ({ unknown_partitions }) => unknown_partitions);
  return (
    <>
      {number(lagOf(topics).records)}
      {unknown > 0 && <small>unknown in {count(unknown, "partition")}</small>}
    </>
  );
}

const COLUMNS: Column<Group>[] = [
  {
    title: "Group",
    kind: "long",
    sort: ({ name }) => name,
    cell: ({ name, may_describe, is_share, is_subscription, topics }) => (
      <>
        {may_describe ? (
          <Name path={[is_subscription ? "subscriptions" : "groups", name]}>{name || "(empty id)"}</Name>
        ) : (
          name || "(empty id)"
        )}{" "}
        {is_share && <Badge tone="accent">{is_subscription ? "subscription" : "share group"}</Badge>}
        {!is_share && isArchive(name) && <Badge tone="accent">archive</Badge>}
        <small>{topics.map(({ topic }) => topic).join(", ")}</small>
      </>
    ),
  },
  {
    ...numbers<Group>("Lag in records", ({ topics }) => lagOf(topics).records),
    cell: (group) => <Records {...group} />,
  },
  numbers("Lag in time", ({ topics }) => lagOf(topics).ms, duration),
  numbers("Members", ({ members }) => members),
  { title: "State", sort: ({ state }) => state, cell: (group) => <State {...group} /> },
];

export function GroupTable({
  groups,
  empty,
  sortedBy = "Lag in records",
}: {
  groups: Group[];
  empty: string;
  sortedBy?: string;
}) {
  return <Table sortedBy={sortedBy} rows={groups} columns={COLUMNS} id={({ name }) => name} empty={empty} />;
}

export function GroupsPage() {
  const groups = useLoad("groups");
  const [filter, setFilter] = useParameter("filter");
  const [internal, setInternal] = useParameter("internal");
  return (
    <>
      <Heading
        title="Groups"
        about="Lag in time is the age of the oldest record that a group has not committed. The lag of a partition without a commit is unknown."
      />
      <div class="toolbar">
        <Filter label="Filter by group or topic" value={filter} onInput={setFilter} />
        <Toggle label="Show internal groups" value={internal} onInput={setInternal} />
      </div>
      <Answer of={groups}>
        {({ groups }) => (
          <Card>
            <GroupTable
              groups={groups
                .filter((group) => internal || !isInternal(group))
                .filter(({ name, topics }) => matches(filter, name, ...topics.map(({ topic }) => topic)))}
              empty={filter ? "No group matches the filter." : "There are no groups yet."}
            />
          </Card>
        )}
      </Answer>
    </>
  );
}
