// The first page: health with its reasons, the cluster in figures, and the last hour.

import type { Group, Health, Problem, Sample, Subscription, Topic } from "../api";
import { count, duration, number, size, sum, time, UNKNOWN } from "../format";
import { type Loaded, useLoad } from "../load";
import { link } from "../router";
import { useAllowed, useMay } from "../session";
import { ThroughputCharts, useThroughput } from "../throughput";
import { Chart, type Unit } from "../ui/chart";
import { Answer, Card, Figures, Heading, Notice, Sentence } from "../ui/parts";
import { BucketFigures } from "./bucket";
import { GroupTable, isArchive, isInternal, lagOf } from "./groups";
import { TopicTable } from "./topics";

const CHARTS: [keyof Sample, string, Unit][] = [
  ["records", "Records received per second", "count"],
  ["bytes_in", "Bytes received per second", "bytes"],
  ["bytes_out", "Bytes sent per second", "bytes"],
  ["produce_ms", "Mean produce latency", "ms"],
  ["connections", "Client connections", "count"],
  ["free_bytes", "Free disk space", "bytes"],
];

/** Whether something is wrong, rather than not checked, as for a user who may not describe the cluster. */
export const isKnown = (problem: Problem) => problem.kind !== "unchecked";

/** A cause may end with how it was noticed, in brackets. */
const REASON = / \((.*)\)$/;
export const headline = ({ cause }: Problem) => cause.replace(REASON, "");

/** A running archiver that is further behind than this, in ms, is stuck or too slow. */
const ARCHIVE_LAG = 3_600_000;

/** Returns what does not flow, beside the warnings of the node. */
function delays(groups: Group[], subscriptions: Subscription[]): string[] {
  const retrying = subscriptions.filter(({ state }) => state === "backing_off");
  const sentences = retrying.map(
    ({ name }) =>
      `subscription ${name} is backing off, because requests fail: see \`highwater subscription describe ${name}\``,
  );
  for (const { members, topics } of groups.filter(({ name }) => isArchive(name))) {
    const { records, ms } = lagOf(topics);
    if (!records) continue;
    const behind = `the archive of ${topics[0]?.topic} lacks ${count(records, "record")}`;
    if (members === 0)
      sentences.push(`${behind}, and no archiver runs: start \`highwater archive\`, or delete its group`);
    else if (ms && ms > ARCHIVE_LAG)
      sentences.push(`${behind} of the last ${duration(ms)}: see the log of its archiver`);
  }
  return sentences;
}

function Verdict({ problems, warnings }: Pick<Health, "problems" | "warnings">) {
  const seesCluster = useMay("DESCRIBE");
  return (
    <>
      {problems.length === 0 && (
        <Notice tone={warnings.length === 0 ? "good" : "warning"}>
          <h2>{warnings.length === 0 ? "Healthy" : `Needs attention: ${count(warnings.length, "warning")}`}</h2>
          All nodes answer, and every partition has a leader and its replicas in sync.
        </Notice>
      )}
      {problems
        .filter((problem) => seesCluster || isKnown(problem))
        .map((problem) => (
          <Notice key={problem.cause} tone={isKnown(problem) ? "bad" : "plain"}>
            <h2>{isKnown(problem) ? headline(problem) : "Health was not checked in full"}</h2>
            <small>{isKnown(problem) ? REASON.exec(problem.cause)?.[1] : problem.cause}</small>
            {problem.effects.length > 0 && (
              <ul>
                {problem.effects.map((effect) => (
                  <li key={effect}>
                    <Sentence text={effect} />
                  </li>
                ))}
              </ul>
            )}
            <Sentence text={problem.advice} />
          </Notice>
        ))}
      {warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          <Sentence text={warning} />
        </Notice>
      ))}
    </>
  );
}

/** Takes the place of the last verdict, which may no longer hold. */
function UnknownHealth({ error = "", time: arrived }: Loaded<Health>) {
  return (
    <Notice>
      <h2>Health is unknown</h2>
      <Sentence text={error} />
      {arrived && <p class="outdated">The last answer arrived at {time(arrived)}. This page may be out of date.</p>}
    </Notice>
  );
}

export function OverviewPage({ health }: { health: Loaded<Health> }) {
  const [allowed, seesCluster] = [useAllowed(), useMay("DESCRIBE")];
  const nodeList = useLoad(seesCluster && "nodes");
  const nodes = health.error || nodeList.error ? undefined : nodeList.data?.nodes;
  const { topics: allTopics, time: listedAt } = useLoad("topics").data ?? {};
  const topics = allTopics?.filter((topic) => !topic.is_internal);
  const throughput = useThroughput(listedAt, topics);
  const rateOf = ({ id }: Topic) => throughput.rates.get(id)?.records ?? 0;
  const busiest = topics?.filter(rateOf).sort((one, other) => rateOf(other) - rateOf(one)) ?? [];
  const internal = sum(allTopics ?? [], (topic) => (topic.is_internal ? topic.partitions : 0));
  const listed = useLoad(allowed.groups && "groups", {}, 15_000);
  const groups = listed.data?.groups.filter((group) => !isInternal(group));
  const subscriptions = useLoad(allowed.groups && "subscriptions", {}, 15_000).data?.subscriptions;
  const delayed = delays(groups ?? [], subscriptions ?? []);
  const lacksGroups = !!listed.error || !!listed.data?.missing.length;
  const { samples, missing } = useLoad("history").data ?? {};
  const behind = groups?.filter((group) => lagOf(group.topics).records);
  behind?.sort((one, other) => (lagOf(other.topics).ms ?? 0) - (lagOf(one.topics).ms ?? 0));
  const alive = nodes?.filter((node) => node.state === "alive");
  const about = health.data && `Cluster ${health.data.cluster_id} · Highwater ${health.data.release}`;
  return (
    <>
      <Heading title="Overview" about={about} />
      {health.error ? (
        <UnknownHealth {...health} />
      ) : (
        <Answer of={health}>
          {(data) => <Verdict problems={data.problems} warnings={[...data.warnings, ...delayed]} />}
        </Answer>
      )}
      <Figures
        of={{
          "Nodes alive": seesCluster && (nodes ? `${alive?.length} of ${nodes.length}` : UNKNOWN),
          Topics: number(topics?.length),
          Partitions: (
            <>
              {number(topics && sum(topics, (topic) => topic.partitions))}
              {internal > 0 && <small>and {number(internal)} internal</small>}
            </>
          ),
          Groups: !allowed.groups ? (
            false
          ) : lacksGroups ? (
            <>
              {groups?.length ? `at least ${number(groups.length)}` : UNKNOWN}
              <small>the list is incomplete</small>
            </>
          ) : (
            number(groups?.length)
          ),
          Stored: seesCluster && size(nodes && sum(nodes, (node) => node.log_bytes)),
          "Disk free": seesCluster && size(alive && sum(alive, (node) => node.free_bytes)),
        }}
      />
      {health.data?.bucket && !health.error && <BucketFigures {...health.data.bucket} />}
      {samples && samples.length > 0 && (
        <>
          <div class="heading">
            <div>
              <h2>The last hour of the cluster</h2>
              <p class="muted">
                The sum of {missing?.length ? "the nodes that answer" : "all nodes"}, each since its last start.
              </p>
            </div>
            <a href="../metrics">Metrics of this node</a>
          </div>
          <div class="grid">
            {CHARTS.map(([name, title, unit]) => (
              <Chart
                key={name}
                title={title}
                unit={unit}
                times={samples.map((sample) => sample.time)}
                values={samples.map((sample) => sample[name])}
              />
            ))}
          </div>
        </>
      )}
      {throughput.trail.length > 0 && (
        <>
          <div class="heading">
            <div>
              <h2>Throughput of the cluster</h2>
              <p class="muted">All topics that you may see, without internal ones, since you opened this page.</p>
            </div>
          </div>
          <ThroughputCharts {...throughput} />
        </>
      )}
      {busiest.length > 0 && (
        <Card title="Busiest topics" aside={<a href={link(["topics"])}>All topics</a>}>
          <TopicTable topics={busiest.slice(0, 5)} throughput={throughput} empty="" />
        </Card>
      )}
      {behind && behind.length > 0 && (
        <Card title="Groups that are furthest behind" aside={<a href={link(["groups"])}>All groups</a>}>
          <GroupTable groups={behind.slice(0, 5)} sortedBy="Lag in time" empty="" />
        </Card>
      )}
    </>
  );
}
