// The list of topics.

import type { Topic } from "../api";
import { count, duration, matches, size, UNKNOWN } from "../format";
import { useLoad } from "../load";
import { useParameter } from "../router";
import { useAllowed } from "../session";
import { rateColumns, type Throughput, useThroughput } from "../throughput";
import { Action } from "../ui/form";
import { Answer, Badge, Card, Filter, Heading, Name, Toggle } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { CreateTopic } from "./create-topic";
import { PrefixLimits } from "./limits";
import { JustDeleted } from "./restore";

function State({ leaderless, under_replicated }: Topic) {
  if (leaderless > 0) return <Badge tone="bad">{count(leaderless, "partition")} without a leader</Badge>;
  if (under_replicated > 0)
    return <Badge tone="warning">{count(under_replicated, "partition")} under-replicated</Badge>;
  return <Badge tone="good">in sync</Badge>;
}

/** Retention only applies to a topic whose cleanup policy includes `delete`. */
function retention({ cleanup, retention_ms, retention_bytes }: Topic): string {
  if (!cleanup?.includes("delete")) return UNKNOWN;
  const limits = [];
  if (retention_ms !== -1) limits.push(duration(retention_ms));
  if (retention_bytes !== -1) limits.push(`${size(retention_bytes)} per partition`);
  return limits.join(" or ") || "unlimited";
}

export function TopicTable({ topics, throughput, empty }: { topics: Topic[]; throughput: Throughput; empty: string }) {
  const hasTiered = topics.some((topic) => topic.remote_bytes !== null);
  const columns: Column<Topic>[] = [
    { title: "Topic", kind: "long", sort: (topic) => topic.name, cell: ({ name }) => <Name path={["topics", name]} /> },
    numbers("Partitions", (topic) => topic.partitions),
    numbers("Replicas", (topic) => topic.replicas),
    { title: "Cleanup", sort: ({ cleanup }) => cleanup ?? "", cell: ({ cleanup }) => cleanup ?? UNKNOWN },
    {
      title: "Retention",
      sort: ({ retention_ms }) => (retention_ms === -1 ? Number.MAX_VALUE : retention_ms),
      cell: retention,
    },
    numbers("Records", (topic) => topic.records),
    numbers("Size", (topic) => topic.bytes, size),
    ...(hasTiered ? [numbers<Topic>("In the bucket", (topic) => topic.remote_bytes, size)] : []),
    ...rateColumns<Topic>(throughput, ({ id }) => id, true),
    {
      title: "State",
      kind: "long",
      sort: (topic) => topic.leaderless + topic.under_replicated,
      cell: (topic) => <State {...topic} />,
    },
  ];
  return (
    <div class="topics">
      <Table rows={topics} columns={columns} id={(topic) => topic.name} empty={empty} />
    </div>
  );
}

export function TopicsPage() {
  const topics = useLoad("topics");
  const throughput = useThroughput(topics.data?.time, topics.data?.topics);
  const { create_topics } = useAllowed();
  const [filter, setFilter] = useParameter("filter");
  const [internal, setInternal] = useParameter("internal");
  const [deleted] = useParameter("deleted");
  const isShown = (topic: Topic) => (internal || !topic.is_internal) && matches(filter, topic.name);
  return (
    <>
      <Heading title="Topics">
        {create_topics && (
          <Action label="Create topic" look="primary">
            {(close) => <CreateTopic close={close} />}
          </Action>
        )}
      </Heading>
      {deleted && <JustDeleted id={deleted} />}
      <div class="toolbar">
        <Filter label="Filter topics" value={filter} onInput={setFilter} />
        <Toggle label="Show internal topics" value={internal} onInput={setInternal} />
      </div>
      <Answer of={topics}>
        {({ topics }) => (
          <Card>
            <TopicTable
              topics={topics.filter(isShown)}
              throughput={throughput}
              empty={filter ? "No topic matches the filter." : "There are no topics yet."}
            />
          </Card>
        )}
      </Answer>
      <PrefixLimits />
    </>
  );
}
