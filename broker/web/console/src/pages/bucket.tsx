// Tiered storage and backups, on the overview and on the page of a topic.

import type { Bucket, Partition, Remote } from "../api";
import { duration, number, size } from "../format";
import { Badge, Card, Figures, Notice } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";

type Row = Remote & { index: number };

function lastBackup(isOn: boolean, ageMs: number | null): string {
  if (!isOn) return "off";
  return ageMs === null ? "pending" : `${duration(ageMs - (ageMs % 1000))} ago`;
}

export function BucketFigures({ urls, remote_bytes, backup_interval_ms, backup_age_ms }: Bucket) {
  return (
    <>
      <div class="heading">
        <div>
          <h2>Bucket</h2>
          <p class="muted">{urls.join(", ")}</p>
        </div>
      </div>
      <Figures
        of={{
          "Tiered records": size(remote_bytes),
          "Last backup": (
            <>
              {lastBackup(backup_interval_ms !== null, backup_age_ms)}
              {backup_interval_ms !== null && <small>every {duration(backup_interval_ms)}</small>}
            </>
          ),
        }}
      />
    </>
  );
}

function State({ is_restoring, failure }: Row) {
  if (is_restoring) return <Badge tone="warning">restoring</Badge>;
  return failure ? <Badge tone="bad">failing</Badge> : <Badge tone="good">ok</Badge>;
}

const TIERED: Column<Row>[] = [
  numbers("In the bucket", ({ bytes }) => bytes, size),
  { title: "First offset on disk", kind: "number", cell: ({ local_start }) => number(local_start) },
  {
    title: "Upload lag",
    kind: "number",
    sort: ({ waiting_bytes }) => waiting_bytes,
    cell: ({ waiting_bytes, waiting_ms }) => size(waiting_bytes) + (waiting_ms ? ` for ${duration(waiting_ms)}` : ""),
  },
];

export function PartitionsInBucket({ partitions }: { partitions: Partition[] }) {
  const rows = partitions.flatMap(({ index, remote }) => (remote ? [{ ...remote, index }] : []));
  if (rows.length === 0) return null;
  const failed = rows.find(({ failure }) => failure);
  const columns: Column<Row>[] = [
    { title: "Partition", sort: ({ index }) => String(index), cell: ({ index }) => index },
    numbers("On disk", ({ local_bytes }) => local_bytes, size),
    ...(rows.some(({ is_tiered }) => is_tiered) ? TIERED : []),
    { title: "Last backup", kind: "number", cell: (row) => lastBackup(row.has_backups, row.backup_age_ms) },
    { title: "State", cell: (row) => <State {...row} /> },
  ];
  return (
    <>
      {failed && (
        <Notice>
          Partition {failed.index}: {failed.failure}
        </Notice>
      )}
      <Card title="Bucket">
        <Table rows={rows} columns={columns} id={({ index }) => index} empty="" />
      </Card>
    </>
  );
}
