// The responses of the node. This file is generated from the structs in client/common/src/json: do not edit it.
// To update it, run `REWRITE=1 cargo test --workspace --lib json::`.

/** A series of backups that its cluster no longer continues. */
export type AbandonedSeries = {
  /** The number that `backup delete --history` takes. */
  history: number;
  /** The time of the last backup in the series. */
  saved_at_ms: number | null;
  /** The topics of which the series has more records than the cluster. */
  topics: string[];
};

/** An ACL with Kafka's names in place of its numbers. */
export type Acl = {
  host: string;
  operation: string;
  pattern_type: string;
  permission: string;
  principal: string;
  resource_name: string;
  resource_type: string;
};

/** Who has used the cluster in the last five minutes. Each list begins with its most important row. */
export type ActivityStatus = {
  clients: ClientUsageStatus[];
  /** One sentence for each node whose activity is missing. */
  missing: string[];
  /** The sum of all clients that are not listed. */
  other_clients: UsageStatus;
  /** Empty if the activity is that of one user. */
  partitions: PartitionUsageStatus[];
  problems: ClientProblemStatus[];
  topics: TopicUsageStatus[];
};

/** The permissions that decide the menu, and the buttons that belong to no topic, group or transaction. */
export type Allowed = {
  /** Whether the cluster has a bucket, and the user may see its backups. */
  backups: boolean;
  cluster: Operations;
  create_subscriptions: boolean;
  create_topics: boolean;
  /** Whether the user may see any group. */
  groups: boolean;
  /** Whether the cluster has a mirror, and the user may see it. */
  mirrors: boolean;
  register_schemas: boolean;
  /** Whether the user may see any transaction. */
  transactions: boolean;
};

/** The response of each route under /console/api/ that a page keeps up to date. */
export type Answers = {
  "acl-warnings": string[];
  acls: Acl[];
  allowed: Allowed;
  backups: BackupListing;
  events: EventList;
  group: GroupDetails;
  "group-settings": Setting[];
  groups: GroupList;
  health: Health;
  history: LoadHistory;
  identity: Identity;
  "lag-history": LagHistory;
  letters: LetterList;
  limits: Limit[];
  mirror: MirrorDetails;
  mirrors: MirrorList;
  node: Setting[];
  nodes: NodeList;
  partitions: TopicDetails;
  quotas: Quota[];
  "setting-warnings": string[];
  settings: Setting[];
  subject: SubjectAccess;
  subscription: SubscriptionDetails;
  subscriptions: SubscriptionList;
  top: ActivityStatus;
  topics: TopicList;
  transaction: TransactionDetails;
  transactions: TransactionList;
  /** The principals of the members, by the name of their group. */
  "user-groups": { [key: string]: string[] };
  "user-warnings": string[];
  users: User[];
};

/** The backups in a bucket. */
export type BackupListing = {
  /** The URL of the bucket. */
  bucket: string;
  clusters: ClusterBackup[];
  /** The deleted topics that can be restored. */
  deleted_topics: DeletedTopic[];
  warnings: BackupWarning[];
};

/** A warning about a backup or a restore. */
export type BackupWarning = {
  kind: string;
  message: string;
  /** The topics, groups or objects that the warning is about. */
  subjects: string[];
};

/** The bucket of a cluster in figures. */
export type Bucket = {
  /** The age of the oldest part of the backup. It is unknown while a leader has not made its first. Without a controller, it is that of the cluster's state. */
  backup_age_ms: number | null;
  /** The time between backups, if they are on. */
  backup_interval_ms: number | null;
  /** The size of all tiered segments. */
  remote_bytes: number;
  /** The different values of `remote.bucket`. There should be one. */
  urls: string[];
};

/** The sorts of problems. */
export type Cause = "unchecked" | "silent" | "refused" | "lost" | "conflict" | "no_controller" | "no_leader" | "disk_full" | "behind" | "bucket" | "restoring" | "disk_stuck" | "disk_slow" | "network" | "second_cluster" | "memory" | "address";

/** A member that caused a rebalance. */
export type CausingMemberStatus = {
  /** The client id. */
  client: string;
  host: string;
  /** The member id, which may change with each join. */
  id: string;
  /** The instance id of a static member. */
  instance: string | null;
  /** The member's rebalance timeout, which consumers set to their `max.poll.interval.ms`. */
  rebalance_timeout_ms: number | null;
};

/** An error that a client has got, or a quota that has throttled it. */
export type ClientProblemStatus = {
  address: string;
  /** The request that has got the error. */
  api: string | null;
  client_id: string;
  /** How often the client has got the error. */
  count: number;
  /** Kafka's name of the error, or null for a quota. */
  error: string | null;
  /** How long ago the problem last occurred. */
  idle_ms: number;
  /** False for errors of normal operation, as after a change of leaders. */
  is_lasting: boolean;
  /** The name of the quota, or null for an error. */
  quota: string | null;
  throttled_ms: number;
  /** The topic that the error is about. */
  topic: string | null;
  user: string;
};

/** What a client has used. */
export type ClientUsageStatus = {
  address: string;
  bytes_in: number;
  bytes_in_per_second: number;
  bytes_out: number;
  bytes_out_per_second: number;
  client_id: string;
  errors: number;
  /** The name and version of the client's library. */
  library: string | null;
  requests: number;
  requests_per_second: number;
  throttled_ms: number;
  /** The topic that the client uses most. */
  topic: string | null;
  user: string;
};

/** The backups of one cluster. */
export type ClusterBackup = {
  cluster_id: string;
  /** The earliest time that can be restored. */
  earliest_ms: number | null;
  groups: number;
  histories: AbandonedSeries[];
  /** Whether the cluster is a test restore. */
  is_rehearsal: boolean;
  /** The ids of the restored clusters that keep these backups from being deleted. */
  pinned_by: string[];
  /** The time of the newest backup. */
  saved_at_ms: number | null;
  state: string;
  /** The id of the cluster that has taken these backups over. */
  taken_over_by: string | null;
  topics: number;
};

/** An event in the cluster's log. */
export type ClusterEvent = {
  fields: [string, string][];
  level: string;
  message: string;
  /** The nodes that logged the event. */
  nodes: number[];
  /** Milliseconds since 1970. */
  time: number;
};

/** A node of the cluster. */
export type ClusterNode = {
  /** The address for other nodes. */
  address: string | null;
  /** The size of the node's disk. */
  disk_bytes: number | null;
  /** The node's disks, the data disk first. Empty if the node is down, or runs an older release. */
  disks: DiskStatus[];
  /** The free space on the node's disk. */
  free_bytes: number | null;
  id: number;
  is_controller: boolean;
  /** Whether the node votes for the controller. */
  is_voter: boolean;
  /** The number of partitions that the node leads. */
  leaders: number;
  listeners: Listener[];
  /** The size of all replicas on the node. */
  log_bytes: number | null;
  mode: "joining" | "active" | "drained" | "leaving";
  rack: string | null;
  /** The version of Highwater that the node runs. */
  release: string | null;
  replicas: number;
  state: Liveness;
};

/** A member that keeps causing rebalances. */
export type CulpritStatus = {
  /** The likely reason, and what to do about it. */
  advice: string;
  /** How often the member has left, timed out or changed its subscription in the last hour. */
  count: number;
  /** When it last did so, in milliseconds since 1970. */
  last_ms: number;
  member: CausingMemberStatus;
  /** Who the member is and what it does, in words. */
  summary: string;
};

/** A deleted topic whose backup is still in the bucket. */
export type DeletedTopic = {
  deleted_at_ms: number | null;
  /** The earliest time that can be restored. */
  earliest_ms: number | null;
  id: string;
  partitions: number;
  topic: string;
};

/** How a leader delivers the records of one partition to the endpoint. */
export type Delivery = {
  in_flight: number;
  last_error: string | null;
  /** Milliseconds since 1970. */
  last_error_time: number | null;
  node: number;
  state: DeliveryState;
};

export type DeliveryState = "delivering" | "paused" | "unknown" | "backing_off" | "blocked" | "stopped";

/** The client for the device flow, and which of its tokens the cluster accepts. */
export type DeviceClient = {
  /** How the provider knows the command line. */
  client_id: string;
  /** The address of the provider. */
  issuer: string;
  /** The parameter `prompt` of the code flow. */
  prompt: string | null;
  /** The scopes that a command requests. */
  scopes: string[];
  /** Which token the cluster accepts. */
  token: TokenKind;
  /** Null unless the nodes ask the UserInfo endpoint for claims that a token lacks. */
  user_info: UserInfoOffer | null;
};

/** A disk of a node. Sizes are those that `df` shows. */
export type DiskStatus = {
  free_bytes: number;
  /** Whether the disk holds only the node's journal. Otherwise it holds the data directory. */
  is_journal: boolean;
  /** Whether the disk is so full, or fills so fast, that the health check warns about it. */
  needs_space: boolean;
  /** The id of the node. */
  node: number;
  /** The node's directory on the disk. */
  path: string;
  /** The time until the node rejects records at the recent rate. Null if the disk is not filling steadily. */
  time_to_full_ms: number | null;
  total_bytes: number;
  used_bytes: number;
  used_percent: number;
};

/** The latest events of the cluster, newest first. */
export type EventList = {
  events: ClusterEvent[];
  missing: string[];
};

/** Something that a mirror does not copy, or that will not work in this cluster. */
export type Finding = {
  /** The type of the affected thing, such as `topic`. */
  kind: string;
  message: string;
  /** The name of the affected thing. */
  name: string;
  severity: "info" | "warning" | "blocking";
};

/** A group in the list of all groups. */
export type Group = {
  is_share: boolean;
  is_subscription: boolean;
  /** Without this permission, the user sees neither members nor topics. */
  may_describe: boolean;
  members: number | null;
  name: string;
  state: string;
  topics: TopicLag[];
};

/** A group with its members and partitions. */
export type GroupDetails = {
  allowed: Operations;
  assignor: string;
  /** The node that coordinates the group. */
  coordinator: number;
  is_subscription: boolean;
  /** Kafka's name of the group's type. */
  kind: string;
  members: Member[];
  missing: string[];
  partitions: GroupPartition[];
  /** The latest rebalances, or null for a share group and if the coordinator does not report them. */
  rebalances: RebalanceHistoryStatus | null;
  /** Kafka's name of the group's state. */
  state: string;
};

/** All groups that the user may list. */
export type GroupList = {
  groups: Group[];
  missing: string[];
};

/** The position and the lag of a group in one partition. */
export type GroupPartition = {
  /** The age of the oldest unread record. */
  ms: number | null;
  /** The committed offset, or the first unfinished offset of a queue. */
  offset: Offset | null;
  partition: number;
  records: number | null;
  topic: string;
};

/** A name, which is text, and a value. */
export type Header = [string, HeaderValue];

/** The value of a header: text, null, or bytes that are not UTF-8. */
export type HeaderValue = string | null | {
  base64: string;
};

/** The health of the cluster, and the node that has checked it. */
export type Health = {
  /** The bucket, if a node has one. */
  bucket: Bucket | null;
  cluster_id: string;
  /** The disks of the nodes that have reported them. */
  disks: DiskStatus[];
  node_id: number;
  /** What is wrong, the most urgent first. A healthy cluster has no problems. */
  problems: Problem[];
  /** The version of Highwater that this node runs. */
  release: string;
  /** What will become a problem, one sentence each. Until then the cluster is healthy. */
  warnings: string[];
};

/** The user of the console, with the ACLs that apply to that user. */
export type Identity = {
  acls: Acl[];
  groups: string[];
  /** False if the client's token has no complete list of groups. */
  has_all_groups: boolean;
  /** True for a super user, and in a cluster that enforces no ACLs. */
  may_do_everything: boolean;
  principal: string;
};

/** What became of a key. Its newest committed record has a value (`found`) or is a tombstone (`deleted`). Or it has no committed record: it has only `uncommitted` ones, it was `never_written`, it was `maybe_removed` by retention, a trim or compaction, or that is `unknown` because the lookup is not complete. */
export type KeyOutcome = "found" | "deleted" | "uncommitted" | "never_written" | "maybe_removed" | "unknown";

/** How far a group is behind in some partitions. Partitions whose lag is unknown are left out. */
export type Lag = {
  /** The age of the oldest unread record. */
  ms: number | null;
  records: number | null;
};

/** The lag of a group over the last hour. */
export type LagHistory = {
  missing: string[];
  samples: TimedLag[];
};

/** A dead letter. `topic`, `partition` and `offset` are those of the record that failed. */
export type Letter = {
  attempts: number | null;
  id: string;
  /** Whether the letter has the key and value of the record that failed. */
  is_copy: boolean;
  /** Whether the queue keeps the letter, in place of a topic for dead letters. */
  is_kept: boolean;
  offset: Offset;
  partition: number;
  reason: string;
  /** The letter itself. */
  record: Record;
  topic: string;
};

/** The oldest dead letters of a share group or a subscription. */
export type LetterList = {
  /** What the user may do with the group that remembers which letters were sent again. */
  allowed_on_progress: Operations;
  has_more: boolean;
  letters: Letter[];
  missing: string[];
  /** The topic of the dead letters, if there is one. */
  topic: string | null;
};

/** One limit of the topics and subjects with a prefix. */
export type Limit = {
  /** The limit as a number, if it is an amount: disk, partitions or schemas. */
  max: number | null;
  name: string;
  prefix: string;
  /** The topics whose setting is outside the limit. */
  topics_outside: string[];
  /** How much of that amount is in use. */
  used: number | null;
  /** The limit with units, as `limit set` takes it. */
  value: string;
};

/** An address of a node for Kafka clients. */
export type Listener = {
  address: string;
  name: string;
};

/** Whether the controller receives the heartbeats of a node. */
export type Liveness = "alive" | "silent";

/** The load of the cluster over the last hour. */
export type LoadHistory = {
  missing: string[];
  samples: Sample[];
};

/** The fields that follow `records` in the response to the lookup of a key. */
export type LookupTrailer = {
  /** Size of the scanned records after decompression. */
  bytes: number;
  /** Whether everything was read that could change the result. If not, the key may have newer records. */
  complete: boolean;
  /** Whether the lookup has seen keys that are binary or have a schema. */
  encoded_keys: boolean;
  /** Whether `records` has reached `max` or its size limit, so that the key may have older records. */
  limit_reached: boolean;
  /** What a person has to know beside the records. It is empty if the key was simply found. */
  message: string;
  outcome: KeyOutcome;
  /** Offsets that were scanned. */
  scanned: number;
  /** Whether the lookup has stopped at its limit of time or of scanned bytes. */
  stopped_early: boolean;
  /** The key's last uncommitted record in each partition, if that is newer than all of `records`. */
  uncommitted: UncommittedRecord[];
  unread: UnreadPartition[];
};

/** A member of a group. */
export type Member = {
  /** The client id. */
  client: string;
  host: string;
  id: string;
  /** The instance id of a static member. */
  instance: string | null;
  /** The assigned partitions, by topic. */
  partitions: [string, number[]][];
};

/** A mirror in the list of all mirrors. */
export type Mirror = {
  /** The offsets that are not copied yet, unless that is unknown for a partition. */
  lag: number | null;
  /** The largest lag in time. */
  lag_ms: number | null;
  /** The offsets that the source deleted before they were copied. */
  missed_offsets: number;
  name: string;
  /** The addresses of the source cluster. */
  source: string | null;
  state: string;
  topic_count: number;
};

/** A mirror with its topics and settings. */
export type MirrorDetails = {
  findings: Finding[];
  /** The offsets that are not copied yet, unless that is unknown for a partition. */
  lag: number | null;
  /** The largest lag in time. */
  lag_ms: number | null;
  /** The offsets that the source deleted before they were copied. */
  missed_offsets: number;
  missing: string[];
  name: string;
  settings: Setting[];
  /** The addresses of the source cluster. */
  source: string | null;
  state: string;
  topic_count: number;
  topics: MirroredTopic[];
  /** What is wrong and what to do, in one sentence for each cause. */
  warnings: string[];
};

/** All mirrors of the cluster. */
export type MirrorList = {
  mirrors: Mirror[];
  missing: string[];
};

/** A partition that a mirror copies. */
export type MirroredPartition = {
  /** The offset after the last copied record. */
  copied_end: Offset | null;
  /** Why the partition is not being copied. */
  error: string | null;
  /** The number of offsets that are not copied yet. */
  lag: number | null;
  /** How far the copy is behind its source in time. */
  lag_ms: number | null;
  /** The leader that copies the partition, if it has reported. */
  node: number | null;
  partition: number;
  state: string;
};

/** A topic that a mirror copies. */
export type MirroredTopic = {
  /** The offsets that are not copied yet, unless that is unknown for a partition. */
  lag: number | null;
  /** The largest lag in time. */
  lag_ms: number | null;
  /** The offsets that the source deleted before they were copied. */
  missed_offsets: number;
  name: string;
  partitions: MirroredPartition[];
  state: string;
};

/** A planned or running move of a partition's replicas. */
export type Move = {
  bytes: number;
  bytes_left: number;
  /** The nodes that have the partition before the move. */
  from: number[];
  is_running: boolean;
  /** Why the move cannot proceed. */
  obstacle: string | null;
  partition: number;
  /** The nodes that have the partition after the move. */
  to: number[];
  topic: string;
};

/** The offset that a reset or a replay would set in one partition. */
export type NewOffset = {
  offset: Offset;
  /** The current offset, if the group has one. */
  old: Offset | null;
  partition: number;
  topic: string;
};

/** The response to a change of a subscription. */
export type NewSecret = {
  /** The secret for signatures, if this request has created it. */
  secret: string | null;
};

/** All nodes, and the moves of partitions between them. */
export type NodeList = {
  moves: Move[];
  nodes: ClusterNode[];
};

/** An offset, in decimal digits. It is a string, because JavaScript rounds integers above 2^53. */
export type Offset = string;

/** Kafka's names of the operations that ACLs allow the user on a resource. */
export type Operations = ("ALL" | "READ" | "WRITE" | "CREATE" | "DELETE" | "ALTER" | "DESCRIBE" | "CLUSTER_ACTION" | "DESCRIBE_CONFIGS" | "ALTER_CONFIGS" | "IDEMPOTENT_WRITE" | "CREATE_TOKENS" | "DESCRIBE_TOKENS" | "TWO_PHASE_COMMIT")[];

/** A partition of a topic. */
export type Partition = {
  /** The size on the leader's disk. */
  bytes: number | null;
  /** The high watermark. */
  end: Offset | null;
  /** The leader epoch. */
  epoch: number;
  in_sync: number[];
  index: number;
  leader: number | null;
  /** The number of records on the leader's disk. */
  local_records: number | null;
  /** The offset at which the oldest open transaction begins. */
  open_transaction: Offset | null;
  remote: Remote | null;
  /** The nodes that have a replica. */
  replicas: number[];
  /** The log start. */
  start: Offset | null;
};

/** How much a partition is used. */
export type PartitionUsageStatus = {
  bytes_in: number;
  bytes_in_per_second: number;
  bytes_out: number;
  bytes_out_per_second: number;
  errors: number;
  partition: number;
  requests: number;
  requests_per_second: number;
  throttled_ms: number;
  topic: string;
};

/** One cause, with all that follows from it. It is displayed as one line. */
export type Problem = {
  /** What to do. Commands are in backticks. */
  advice: string;
  /** The brokers that are at fault, if that is known. */
  brokers: number[];
  /** The cause, as in "node 2 is down". */
  cause: string;
  /** What follows from it, with counts and a few examples. */
  effects: string[];
  /** What sort of cause it is. */
  kind: Cause;
};

/** The quota of a user, a client id or an address. */
export type Quota = {
  /** The name for each type of entity. Null stands for all that have no quota of their own. */
  entity: { [key: string]: string | null };
  /** The limits, by Kafka's names. */
  limits: { [key: string]: number };
};

/** Something that started or prolonged a rebalance. */
export type RebalanceCauseStatus = {
  /** The name of the cause, such as `left` or `session_timeout`. */
  kind: string;
  /** The member that caused the rebalance, or null if a change of topics did. */
  member: CausingMemberStatus | null;
  /** The reason that the client sent. */
  reason: string | null;
  /** Milliseconds since 1970. */
  time_ms: number;
};

/** The latest rebalances of a group, and the members that keep causing them. */
export type RebalanceHistoryStatus = {
  /** The members that have left, timed out or changed their subscription at least three times in the last hour. */
  culprits: CulpritStatus[];
  /** The rebalances, the oldest first. */
  recent: RebalanceStatus[];
  /** How far back the history reaches, in milliseconds since 1970. A new coordinator starts a new history. */
  since_ms: number;
};

/** One rebalance of a group. */
export type RebalanceStatus = {
  /** What started the rebalance, followed by what prolonged it. */
  causes: RebalanceCauseStatus[];
  /** The time until the group was stable or empty, or null if it is still rebalancing. */
  duration_ms: number | null;
  /** The number of further causes, which the coordinator has not kept. */
  omitted_causes: number;
  /** Milliseconds since 1970. */
  started_ms: number;
};

/** A record. It has one form of the key, and one of the value. */
export type Record = {
  headers: Header[];
  /** The key as text or null, unless it is not UTF-8. With `as=schema`, a decoded key is any JSON. */
  key?: unknown;
  /** A key that is not UTF-8. */
  key_base64?: string;
  /** Why a key that names a schema is in `key_base64`. */
  key_error?: string;
  key_schema?: SchemaName;
  offset: Offset;
  partition: number;
  /** Milliseconds since 1970. */
  timestamp: number;
  topic: string;
  /** A value that is JSON. Null is a tombstone. */
  value?: unknown;
  /** A value that is neither JSON nor text. */
  value_base64?: string;
  /** The whole size of a value that `preview` has cut. */
  value_bytes?: number;
  /** Why a value that names a schema is in `value_base64`. */
  value_error?: string;
  value_schema?: SchemaName;
  /** A value that is text, but not JSON. */
  value_text?: string;
};

/** What a leader reports about a partition that uses the bucket. */
export type Remote = {
  /** The age of the newest backup, if there is one. */
  backup_age_ms: number | null;
  /** The size of the tiered segments. */
  bytes: number;
  /** Why the leader's work in the bucket fails. */
  failure: string | null;
  has_backups: boolean;
  is_restoring: boolean;
  is_tiered: boolean;
  /** The size of the leader's replica. */
  local_bytes: number;
  /** The first offset on the leader's disk. */
  local_start: Offset;
  /** The size of the segments that wait for their upload. */
  waiting_bytes: number;
  /** How long the oldest segment has waited for its upload. */
  waiting_ms: number | null;
};

/** The outcome of sending dead letters again. */
export type Resent = {
  /** The number of letters with each outcome: `resent`, `copied`, `needs_copy`, `impossible` or `failed`. */
  counts: { [key: string]: number };
  /** Why the request ended before the last letter. */
  stopped: string | null;
  /** The first letters that were not sent. */
  unsent: UnsentLetter[];
};

/** The load of all nodes at one time. Records and bytes are per second. */
export type Sample = {
  bytes_in: number;
  bytes_out: number;
  connections: number;
  free_bytes: number;
  /** The mean latency of Produce requests, if there were any. */
  produce_ms: number | null;
  records: number;
  /** Milliseconds since 1970. */
  time: number;
};

/** The schema with which a key or value was decoded. */
export type SchemaName = {
  /** The branches of Avro unions that the JSON does not tell, in the shape of the record. */
  branches?: unknown;
  id: number;
  /** The full name of the Protobuf message. */
  message?: string;
  type: "JSON" | "PROTOBUF" | "AVRO";
};

/** How far a search has come. */
export type SearchProgress = {
  /** Size of the scanned records after decompression. */
  bytes: number;
  /** Continues the search. It is null when nothing is left. */
  cursor: string | null;
  elapsed_ms: number;
  matched: number;
  /** Offsets that were scanned. */
  scanned: number;
  /** Offsets that there were to scan. */
  total: number;
  /** Scanned records that name a schema and do not decode, if `as` decodes. */
  undecoded?: number;
};

/** Who the caller is. */
export type Session = {
  /** For the header `X-CSRF-Token`, if the caller has a cookie. */
  csrf: string | null;
  /** With `sso.groups.claim`: false if that claim is missing or cut. */
  has_all_groups?: boolean;
  logged_in: boolean;
  /** Whether the HTTP port lets the caller change things. ACLs may still deny that. */
  may_change: boolean;
  /** What people call the user, if the identity provider has said that. It is only for display. */
  name?: string;
  /** With `sso.groups.claim`: the groups in the token. */
  token_groups?: string[];
  user: string;
};

/** A setting of a topic, a node, a group, a mirror or a subscription. */
export type Setting = {
  documentation: string | null;
  is_secret: boolean;
  name: string;
  /** Where the value comes from, such as `default` or `topic`. */
  source: string;
  value: string | null;
};

/** The answer to `GET /v1/sso`. */
export type SignOnOffer = {
  /** How a command logs in. */
  device: DeviceClient | null;
  /** Where a browser begins its login to the console. */
  login_url: string | null;
};

/** What the user may do with a subject of the schema registry. */
export type SubjectAccess = {
  allowed: Operations;
  /** The topic whose ACLs apply to the subject, if it exists. */
  topic: string | null;
};

/** A subscription in the list of all subscriptions. */
export type Subscription = {
  /** The age of the oldest unread record. */
  ms: number | null;
  name: string;
  /** The principal whose permissions the subscription has. */
  owner: string;
  records: number | null;
  /** The state of the partition that is worst off. */
  state: DeliveryState;
  topics: string[];
  /** The address of the endpoint, unless it is a secret. */
  url: string | null;
};

/** A subscription with its partitions and settings. */
export type SubscriptionDetails = {
  allowed: Operations;
  missing: string[];
  name: string;
  /** The principal whose permissions the subscription has. */
  owner: string;
  partitions: SubscriptionPartition[];
  settings: Setting[];
  /** The state of the partition that is worst off. */
  state: DeliveryState;
  topics: string[];
  /** The address of the endpoint, unless it is a secret. */
  url: string | null;
};

/** All subscriptions that the user may see. */
export type SubscriptionList = {
  missing: string[];
  subscriptions: Subscription[];
};

/** What the coordinator and the leader know about one partition of a subscription. */
export type SubscriptionPartition = {
  /** Null if the leader has not answered. */
  delivery: Delivery | null;
  /** The age of the oldest unread record. */
  ms: number | null;
  /** The committed offset, or the first unfinished offset of a queue. */
  offset: Offset | null;
  partition: number;
  records: number | null;
  topic: string;
};

/** The lag of a group at one time. */
export type TimedLag = {
  /** The age of the oldest unread record. */
  ms: number | null;
  records: number | null;
  /** Milliseconds since 1970. */
  time: number;
};

/** One of the two tokens that can name a user. */
export type TokenKind = "id_token" | "access_token";

/** A topic in the list of all topics. A sum is null if the number of any partition is missing. */
export type Topic = {
  /** The size on the disks of the leaders. */
  bytes: number | null;
  /** The cleanup policy. It and the retention are null unless the user may describe the topic's settings. */
  cleanup: string | null;
  /** The sum of the high watermarks. */
  end: Offset | null;
  id: string;
  is_internal: boolean;
  /** The number of partitions without a leader. */
  leaderless: number;
  /** The number of records on the disks of the leaders. */
  local_records: number | null;
  name: string;
  partitions: number;
  records: number | null;
  /** The size in the bucket, if the topic is tiered. */
  remote_bytes: number | null;
  replicas: number;
  /** -1 is unlimited. */
  retention_bytes: number | null;
  /** -1 is unlimited. */
  retention_ms: number | null;
  /** The number of partitions with a replica that is not in sync. */
  under_replicated: number;
};

/** A topic with its partitions. */
export type TopicDetails = {
  allowed: Operations;
  id: string;
  is_internal: boolean;
  missing: string[];
  partitions: Partition[];
  /** The context of the schema registry in which the topic's schemas are. */
  schema_context: string;
  /** When the offsets were read, in milliseconds since 1970. */
  time: number;
};

/** The lag of a group in one topic. */
export type TopicLag = {
  /** The age of the oldest unread record. */
  ms: number | null;
  records: number | null;
  topic: string;
  /** The number of partitions whose lag is unknown. */
  unknown_partitions: number;
};

/** All topics that the user may describe. */
export type TopicList = {
  missing: string[];
  /** When the offsets were read, in milliseconds since 1970. */
  time: number;
  topics: Topic[];
};

/** How much a topic is used. */
export type TopicUsageStatus = {
  bytes_in: number;
  bytes_in_per_second: number;
  bytes_out: number;
  bytes_out_per_second: number;
  errors: number;
  requests: number;
  requests_per_second: number;
  throttled_ms: number;
  topic: string;
};

/** A transactional id in the list of all ids. */
export type Transaction = {
  /** The node that coordinates the transaction. */
  coordinator: number;
  id: string;
  /** The age of the transaction, if it is unfinished. */
  open_ms: number | null;
  /** Kafka's name of the transaction's state. */
  state: string;
  /** The topics of an unfinished transaction. */
  topics: string[];
};

/** A transactional id with its producer and its partitions. */
export type TransactionDetails = {
  allowed: Operations;
  /** The node that coordinates the transaction. */
  coordinator: number;
  epoch: number;
  /** The groups whose offsets the transaction holds. */
  groups: string[];
  missing: string[];
  /** The age of the transaction, if it is unfinished. */
  open_ms: number | null;
  /** The partitions that have no marker yet, by topic. */
  partitions: [string, number[]][];
  producer_id: string;
  /** Kafka's name of the transaction's state. */
  state: string;
  timeout_ms: number;
};

/** All transactional ids that the user may describe. */
export type TransactionList = {
  missing: string[];
  transactions: Transaction[];
};

/** A record that readers of committed records do not get. */
export type UncommittedRecord = {
  offset: Offset;
  partition: number;
  state: UncommittedState;
  /** Milliseconds since 1970. */
  timestamp: number;
};

/** Whether a record's transaction was `aborted`, or the record is `pending`: in an open transaction, or behind one. */
export type UncommittedState = "aborted" | "pending";

/** A partition that could not be read, or not as far as necessary. */
export type UnreadPartition = {
  partition: number;
  reason: string;
};

/** A dead letter that was not sent again, with the reason. */
export type UnsentLetter = {
  id: string;
  reason: string;
};

/** Rates of the last 20 seconds, and totals of the last five minutes. */
export type UsageStatus = {
  bytes_in: number;
  bytes_in_per_second: number;
  bytes_out: number;
  bytes_out_per_second: number;
  errors: number;
  requests: number;
  requests_per_second: number;
  throttled_ms: number;
};

/** A user who can log in with a password. */
export type User = {
  /** The SCRAM mechanisms for which the user has a password. */
  mechanisms: string[];
  name: string;
};

/** What the nodes look for at UserInfo, beside a name. */
export type UserInfoOffer = {
  /** The claim with the groups. */
  groups_claim: string | null;
};
