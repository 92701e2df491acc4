// The disks of a node: how full they are, and when they will be full.

import type { ClusterNode, DiskStatus } from "../api";
import { duration, size, UNKNOWN } from "../format";
import { Badge, Bar, Card } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";

type Usage = Pick<DiskStatus, "used_percent" | "total_bytes"> & Partial<DiskStatus>;

/** The share in use does not set the tone, because tiered topics keep a disk nearly full on purpose. */
function DiskUsage({ used_percent, total_bytes, time_to_full_ms, needs_space }: Usage) {
  const tone = needs_space ? "warning" : "plain";
  const note = time_to_full_ms == null ? needs_space && "needs space" : `full in ${duration(time_to_full_ms)}`;
  return (
    <div class="unbroken">
      <Bar part={used_percent / 100} tone={tone}>
        {used_percent}% of {size(total_bytes)}
      </Bar>
      <div>{note && <Badge tone={tone}>{note}</Badge>}</div>
    </div>
  );
}

/** The disks of a node in the list of nodes. A node of an older release reports only two sizes. */
export function Disks({ disks, disk_bytes, free_bytes }: ClusterNode) {
  if (disks.length > 0) {
    return disks.map((disk) => (
      <div key={disk.path}>
        {disk.is_journal && <small>Journal</small>}
        <DiskUsage {...disk} />
      </div>
    ));
  }
  if (!disk_bytes || free_bytes === null) return UNKNOWN;
  return <DiskUsage used_percent={Math.ceil(100 * (1 - free_bytes / disk_bytes))} total_bytes={disk_bytes} />;
}

const COLUMNS: Column<DiskStatus>[] = [
  { title: "For", cell: ({ is_journal }) => (is_journal ? "Journal" : "Data") },
  { title: "Directory", kind: "long", cell: ({ path }) => <code>{path}</code> },
  numbers("Free", ({ free_bytes }) => free_bytes, size),
  { title: "In use", kind: "long", cell: (disk) => <DiskUsage {...disk} /> },
];

export function DiskTable({ disks }: ClusterNode) {
  if (disks.length === 0) return null;
  return (
    <Card title="Disks">
      <Table rows={disks} columns={COLUMNS} id={({ path }) => path} empty="" />
    </Card>
  );
}
