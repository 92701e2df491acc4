// The list of mirrors, and one mirror: the lag of its topics and partitions, what it does not copy, and its settings.

import type { Finding, Mirror, MirrorDetails, MirroredPartition, MirroredTopic } from "../api";
import { duration, matches, number, UNKNOWN } from "../format";
import { useLoad } from "../load";
import { useParameter } from "../router";
import { Answer, Badge, Card, Figures, Filter, Heading, Name, Notice, Sentence, Tabs, type Tone } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { SettingTable } from "./settings";

type Props = { mirror: MirrorDetails };
type PartitionRow = MirroredPartition & { topic: string };

/** By state or severity. All others are bad. */
const TONES: Record<string, Tone> = {
  copying: "good",
  promoting: "accent",
  promoted: "accent",
  paused: "plain",
  info: "plain",
  unknown: "warning",
  retrying: "warning",
  warning: "warning",
};

function State({ state }: { state: string }) {
  return (
    <span class="unbroken">
      <Badge tone={TONES[state] ?? "bad"}>{state}</Badge>
    </span>
  );
}

const PROGRESS: Column<Pick<MirroredTopic, "state" | "lag" | "lag_ms">>[] = [
  numbers("Lag in records", ({ lag }) => lag),
  numbers("Lag in time", ({ lag_ms }) => lag_ms, duration),
  { title: "State", sort: ({ state }) => state, cell: ({ state }) => <State state={state} /> },
];

const MIRRORS: Column<Mirror>[] = [
  {
    title: "Mirror",
    kind: "long",
    sort: ({ name }) => name,
    cell: ({ name, source }) => (
      <>
        <Name path={["mirrors", name]} />
        <small>from {source}</small>
      </>
    ),
  },
  numbers("Topics", ({ topic_count }) => topic_count),
  ...PROGRESS,
];

const TOPICS: Column<MirroredTopic>[] = [
  { title: "Topic", kind: "long", sort: ({ name }) => name, cell: ({ name }) => <Name path={["topics", name]} /> },
  numbers("Partitions", ({ partitions }) => partitions.length),
  ...PROGRESS,
];

const PARTITIONS: Column<PartitionRow>[] = [
  {
    title: "Topic",
    kind: "long",
    sort: ({ topic, partition }) => `${topic}/${partition}`,
    cell: ({ topic, error }) => (
      <>
        <Name path={["topics", topic]} />
        {error && <small>{error}</small>}
      </>
    ),
  },
  { title: "Partition", kind: "number", cell: ({ partition }) => partition },
  { title: "Copied up to", kind: "number", cell: ({ copied_end }) => number(copied_end) },
  { title: "Leader", cell: ({ node }) => <span class="unbroken">{node === null ? UNKNOWN : `node ${node}`}</span> },
  ...PROGRESS,
];

const FINDINGS: Column<Finding>[] = [
  {
    title: "About",
    kind: "long",
    cell: ({ kind, name, message }) => (
      <>
        <strong>{`${kind} ${name}`}</strong>
        <Sentence text={message} />
      </>
    ),
  },
  { title: "Severity", cell: ({ severity }) => <State state={severity} /> },
];

export function MirrorsPage() {
  const loaded = useLoad("mirrors");
  return (
    <>
      <Heading title="Mirrors" about="A mirror copies another cluster into this one, with the same offsets." />
      <Answer of={loaded}>
        {({ mirrors }) => (
          <Card>
            <Table
              rows={mirrors}
              columns={MIRRORS}
              id={({ name }) => name}
              empty="There are no mirrors. The command highwater mirror create starts one."
            />
          </Card>
        )}
      </Answer>
    </>
  );
}

function Topics({ mirror, hasPartitions }: Props & { hasPartitions: boolean }) {
  const [filter, setFilter] = useParameter("filter");
  const topics = mirror.topics.filter(({ name }) => matches(filter, name));
  const empty = filter ? "No topic matches the filter." : "The mirror has no topics yet.";
  return (
    <>
      <div class="toolbar">
        <Filter label="Filter by topic" value={filter} onInput={setFilter} />
      </div>
      <Card>
        {hasPartitions ? (
          <Table
            sortedBy="Lag in time"
            rows={topics.flatMap(({ name, partitions }) => partitions.map((one) => ({ ...one, topic: name })))}
            columns={PARTITIONS}
            id={({ topic, partition }) => `${topic}/${partition}`}
            empty={empty}
          />
        ) : (
          <Table sortedBy="Lag in time" rows={topics} columns={TOPICS} id={({ name }) => name} empty={empty} />
        )}
      </Card>
    </>
  );
}

function Tab({ mirror, tab }: Props & { tab: string }) {
  if (tab === "settings") {
    return <SettingTable of={{ data: mirror.settings }} isFirst={({ source }) => source === "mirror"} tools={false} />;
  }
  if (tab !== "findings") return <Topics key={tab} mirror={mirror} hasPartitions={tab === "partitions"} />;
  return (
    <Card>
      <Table
        rows={mirror.findings}
        columns={FINDINGS}
        id={({ kind, name, message }) => `${kind}/${name}/${message}`}
        empty="The mirror has found nothing that it cannot copy."
      />
    </Card>
  );
}

export function MirrorPage({ name, tab = "topics" }: { name: string; tab?: string }) {
  const loaded = useLoad("mirror", { name }, 2000);
  return (
    <>
      <Heading title={name} parent="Mirrors" about={loaded.data && `from ${loaded.data.source}`} />
      <Answer of={loaded}>
        {(mirror) => (
          <>
            {mirror.warnings.map((text) => (
              <Notice key={text} tone="warning">
                <Sentence text={text} />
              </Notice>
            ))}
            <Figures
              of={{
                State: <State state={mirror.state} />,
                "Lag in records": number(mirror.lag),
                "Lag in time": duration(mirror.lag_ms),
                "Findings to act on": number(mirror.findings.filter(({ severity }) => severity !== "info").length),
              }}
            />
            <Tabs path={["mirrors", name]} names={["Topics", "Partitions", "Findings", "Settings"]} current={tab} />
            <Tab mirror={mirror} tab={tab} />
          </>
        )}
      </Answer>
    </>
  );
}
