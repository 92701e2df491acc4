// The latest rebalances of a group, and the members that keep causing them.

import type { RebalanceCauseStatus, RebalanceHistoryStatus, RebalanceStatus } from "../api";
import { duration, time, words } from "../format";
import { Badge, Card, Notice } from "../ui/parts";
import { type Column, Table } from "../ui/table";

function Cause({ kind, member, reason }: RebalanceCauseStatus) {
  return (
    <div title={member?.id}>
      <Badge>{words(kind)}</Badge> {member?.instance && `${member.instance} · `}
      {member && `${member.client} on ${member.host}`}
      <small>{reason}</small>
    </div>
  );
}

const COLUMNS: Column<RebalanceStatus>[] = [
  { title: "Started", cell: ({ started_ms }) => <time>{time(started_ms)}</time> },
  {
    title: "Duration",
    kind: "number",
    cell: ({ duration_ms }) => (duration_ms === null ? <Badge tone="warning">running</Badge> : duration(duration_ms)),
  },
  {
    title: "Causes",
    kind: "long",
    cell: ({ causes, omitted_causes }) => (
      <>
        {causes.map((cause) => (
          <Cause key={cause} {...cause} />
        ))}
        {omitted_causes > 0 && <small>and {omitted_causes} more</small>}
      </>
    ),
  },
];

export function Culprits({ culprits }: RebalanceHistoryStatus) {
  return culprits.map(({ member, summary, advice, last_ms }) => (
    <Notice key={member.id} tone="warning">
      <strong>{summary}.</strong>
      <p>{advice}.</p>
      <small>Last at {time(last_ms)}</small>
    </Notice>
  ));
}

export function Rebalances({ recent, since_ms }: RebalanceHistoryStatus) {
  const since = <small>History since {time(since_ms)}. A new coordinator begins a new history.</small>;
  return (
    <div class="events">
      <Card title="Rebalances" aside={since}>
        <Table
          rows={recent.toReversed()}
          columns={COLUMNS}
          // Two rebalances can start in the same millisecond.
          id={(rebalance) => recent.indexOf(rebalance)}
          empty="The group has not rebalanced in this time."
        />
      </Card>
    </div>
  );
}
