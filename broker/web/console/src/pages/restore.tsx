// Says whether a backup can undo a deletion, and restores a deleted topic.

import type { BackupWarning, DeletedTopic, Partition } from "../api";
import { useAddress, useLoad } from "../load";
import { send } from "../request";
import { go, keep, kept, queryText } from "../router";
import { useAllowed } from "../session";
import { Action, Form } from "../ui/form";
import { Answer, Notice, Sentence } from "../ui/parts";

/** How often to list the backups, in ms. Each listing costs requests to the bucket. */
export const BACKUPS_REFRESH = 60_000;

/** The name under which the page of a restored topic keeps the warnings of the restore. */
const RESTORED = "restored";

const hasBackups = (partitions: Partition[]) => partitions.some(({ remote }) => remote?.has_backups);

/** Says whether a deletion of a topic, or else of some of its records, can be undone, and how. */
export function Undo({ topic, isWholeTopic }: { topic: string; isWholeTopic?: boolean }) {
  const { backups, cluster } = useAllowed();
  const partitions = useLoad("partitions", { topic }).data?.partitions ?? [];
  const hasNoBucket = cluster.includes("DESCRIBE") && !backups;
  if (hasNoBucket) return <p>The cluster has no backups, so this cannot be undone.</p>;

  const command = `highwater restore --topic ${topic}`;
  const how = isWholeTopic
    ? `Restore it on the Backups page, or with \`${command}\`.`
    : `\`${command} --as NEW --at TIME\` copies the records of that backup into a new topic.`;
  const whether = hasBackups(partitions)
    ? "A backup can undo this, by default for one day."
    : "This can be undone only if the bucket has a backup of the topic.";
  return <Sentence text={`${whether} ${how}`} />;
}

export function BackupWarnings({ warnings }: { warnings: BackupWarning[] }) {
  return (
    <>
      {warnings.map(({ kind, message, subjects }) => (
        <Notice key={message} tone={["time", "groups"].includes(kind) ? "plain" : "warning"}>
          <Sentence text={subjects.length > 0 ? `${message}: ${subjects.join(", ")}` : message} />
        </Notice>
      ))}
    </>
  );
}

/** Shows what a restore would bring back, or why the node rejects it, before it can be started. */
function RestoreForm({ topic, id, close }: DeletedTopic & { close: () => void }) {
  const plan = useAddress<BackupWarning[]>(`api/restore${queryText({ id })}`, BACKUPS_REFRESH);
  const restore = async () => {
    const warnings = await send<BackupWarning[]>("POST", "api/restore", { id });
    go(["topics", topic, "partitions"]);
    keep(RESTORED, warnings);
  };
  return (
    <Answer of={plan}>
      {(warnings) => (
        <Form verb="Restore" submit={restore} cancel={close}>
          <p>
            The topic comes back with its records, its settings and the offsets of its groups. Stop its consumers first:
            they would overwrite those offsets.
          </p>
          <BackupWarnings warnings={warnings} />
        </Form>
      )}
    </Answer>
  );
}

export function Restore(deleted: DeletedTopic) {
  return (
    <Action label="Restore" title={`Restore ${deleted.topic}`} look="small" needs="ALTER">
      {(close) => <RestoreForm {...deleted} close={close} />}
    </Action>
  );
}

/** Offers the restore of a topic that the user has just deleted, for as long as the bucket has it. */
export function JustDeleted({ id }: { id: string }) {
  const backups = useLoad(useAllowed().backups && "backups", {}, BACKUPS_REFRESH);
  const deleted = backups.data?.deleted_topics.find((topic) => topic.id === id);
  if (!deleted) return null;
  return (
    <Notice tone="plain">
      <p>The topic {deleted.topic} was deleted. Its backup is still in the bucket.</p>
      <Restore {...deleted} />
    </Notice>
  );
}

/** Shows the warnings of the restore that has led to this page. */
export function JustRestored() {
  const warnings = kept<BackupWarning[]>(RESTORED);
  if (!warnings) return null;
  return (
    <>
      <Notice tone="good">The restore has begun. Each partition serves clients once it has its records.</Notice>
      <BackupWarnings warnings={warnings} />
    </>
  );
}
