// What the bucket has: the backups of clusters, and the deleted topics that can be restored.

import type { ClusterBackup, DeletedTopic } from "../api";
import { time, UNKNOWN, words } from "../format";
import { useLoad } from "../load";
import { Answer, Card, Heading } from "../ui/parts";
import { type Column, numbers, Table } from "../ui/table";
import { BACKUPS_REFRESH, BackupWarnings, Restore } from "./restore";

const STATES: Record<string, string> = { own: "this cluster", recent: "may be running" };

function times<T>(title: string, value: (row: T) => number | null): Column<T> {
  const cell = (row: T) => {
    const ms = value(row);
    return ms === null ? UNKNOWN : time(ms);
  };
  return { title, sort: (row) => value(row) ?? 0, cell };
}

function stateOf({ state, is_rehearsal }: ClusterBackup): string {
  return (is_rehearsal ? "test restore, " : "") + (STATES[state] ?? words(state));
}

const CLUSTERS: Column<ClusterBackup>[] = [
  { title: "Cluster", kind: "long", cell: ({ cluster_id }) => cluster_id },
  times("Last backup", ({ saved_at_ms }) => saved_at_ms),
  times("Earliest", ({ earliest_ms }) => earliest_ms),
  numbers("Topics", ({ topics }) => topics),
  numbers("Groups", ({ groups }) => groups),
  { title: "State", cell: stateOf },
];

const DELETED: Column<DeletedTopic>[] = [
  { title: "Topic", kind: "long", sort: ({ topic }) => topic, cell: ({ topic }) => topic },
  { title: "Id", kind: "long", cell: ({ id }) => id },
  numbers("Partitions", ({ partitions }) => partitions),
  times("Deleted", ({ deleted_at_ms }) => deleted_at_ms),
  { title: "Actions", kind: "buttons", cell: (topic) => <Restore {...topic} /> },
];

export function BackupsPage() {
  const backups = useLoad("backups", {}, BACKUPS_REFRESH);
  return (
    <>
      <Heading title="Backups" about={backups.data?.bucket} />
      <Answer of={backups}>
        {({ clusters, deleted_topics, warnings }) => (
          <>
            <BackupWarnings warnings={warnings} />
            <Card title="Clusters">
              <Table
                rows={clusters}
                columns={CLUSTERS}
                id={({ cluster_id }) => cluster_id}
                empty="There are no backups."
              />
            </Card>
            <Card title="Deleted topics" aside={<code>highwater restore --topic NAME</code>}>
              <Table
                rows={deleted_topics}
                columns={DELETED}
                id={({ id }) => id}
                empty="The bucket has no deleted topic."
              />
            </Card>
          </>
        )}
      </Answer>
    </>
  );
}
