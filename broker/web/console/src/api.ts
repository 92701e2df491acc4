// What the routes under /console/api/ answer.

import type { KafkaRecord } from "./messages/record";

export type Incomplete = { missing: string[] };
/** Kafka's names of the operations that ACLs allow the user on something. */
export type Operations = ("READ" | "WRITE" | "DELETE" | "ALTER" | "DESCRIBE" | "DESCRIBE_CONFIGS" | "ALTER_CONFIGS")[];
/** `backups`, `groups`, `mirrors` and `transactions`: whether the user may see any. */
export type Allowed = {
  cluster: Operations;
  create_topics: boolean;
  create_subscriptions: boolean;
  register_schemas: boolean;
  backups: boolean;
  groups: boolean;
  mirrors: boolean;
  transactions: boolean;
};
export type Problem = { kind: string; cause: string; effects: string[]; advice: string };
export type ClusterBackup = {
  cluster_id: string;
  state: string;
  is_rehearsal: boolean;
  saved_at_ms: number | null;
  earliest_ms: number | null;
  topics: number;
  groups: number;
};
export type DeletedTopic = { topic: string; id: string; partitions: number; deleted_at_ms: number | null };
export type Bucket = {
  urls: string[];
  remote_bytes: number;
  backup_interval_ms: number | null;
  backup_age_ms: number | null;
};
export type Health = {
  cluster_id: string;
  node_id: number;
  release: string;
  problems: Problem[];
  warnings: string[];
  bucket: Bucket | null;
};
export type Sample = {
  time: number;
  records: number;
  bytes_in: number;
  bytes_out: number;
  produce_ms: number | null;
  connections: number;
  free_bytes: number;
};

export type Topic = {
  name: string;
  id: string;
  /** The sum of its high watermarks. */
  end: string | null;
  is_internal: boolean;
  partitions: number;
  replicas: number;
  leaderless: number;
  under_replicated: number;
  records: number | null;
  /** The size and the records on the disks of its leaders. */
  bytes: number | null;
  local_records: number | null;
  /** Only a tiered topic has any. */
  remote_bytes: number | null;
  /** These need the permission to describe its settings. A retention of -1 is unlimited. */
  cleanup: string | null;
  retention_ms: number | null;
  retention_bytes: number | null;
};
/** What a leader says about a partition that uses the bucket. */
export type Remote = {
  is_tiered: boolean;
  is_restoring: boolean;
  local_bytes: number;
  local_start: string;
  bytes: number;
  waiting_bytes: number;
  waiting_ms: number | null;
  has_backups: boolean;
  backup_age_ms: number | null;
  failure: string | null;
};
export type Partition = {
  index: number;
  leader: number | null;
  epoch: number;
  replicas: number[];
  in_sync: number[];
  start: string | null;
  end: string | null;
  /** The offset at which the oldest one begins. */
  open_transaction: string | null;
  bytes: number | null;
  local_records: number | null;
  remote: Remote | null;
};
export type TopicDetails = {
  id: string;
  is_internal: boolean;
  partitions: Partition[];
  time: number;
  schema_context: string;
  allowed: Operations;
};
export type Setting = {
  name: string;
  value: string | null;
  source: string;
  documentation: string | null;
  is_secret: boolean;
};

export type Lag = { records: number | null; ms: number | null };
export type Group = {
  name: string;
  may_describe: boolean;
  state: string;
  is_share: boolean;
  is_subscription: boolean;
  members: number | null;
  topics: (Lag & { topic: string; unknown_partitions?: number })[];
};
export type Member = {
  id: string;
  instance: string | null;
  client: string;
  host: string;
  partitions: [string, number[]][];
};
export type GroupPartition = Lag & { topic: string; partition: number; offset: string | null };
export type GroupDetails = {
  state: string;
  kind: string;
  is_subscription: boolean;
  assignor: string;
  coordinator: number;
  members: Member[];
  partitions: GroupPartition[];
  allowed: Operations;
};
export type NewOffset = { topic: string; partition: number; old: string | null; offset: string };

export type DeliveryState = "delivering" | "paused" | "unknown" | "backing_off" | "blocked" | "stopped";
type SubscriptionSummary = { name: string; state: DeliveryState; topics: string[]; url: string | null; owner: string };
export type Subscription = SubscriptionSummary & Lag;
export type SubscriptionPartition = GroupPartition & {
  /** It is missing if the leader has not answered. */
  delivery: {
    node: number;
    state: DeliveryState;
    in_flight: number;
    last_error: string | null;
    last_error_time: number | null;
  } | null;
};
export type SubscriptionDetails = SubscriptionSummary & {
  partitions: SubscriptionPartition[];
  settings: Setting[];
  allowed: Operations;
};
/** There is one if the request has made it. */
export type NewSecret = { secret: string | null };

/** `topic`, `partition` and `offset` are those of the record that failed. `record` is the letter itself. */
export type Letter = {
  id: string;
  topic: string;
  partition: number;
  offset: string;
  attempts: number | null;
  reason: string;
  is_copy: boolean;
  is_kept: boolean;
  record: KafkaRecord;
};
export type Resent = {
  counts: Partial<Record<"resent" | "copied" | "needs_copy" | "impossible" | "failed", number>>;
  unsent: { id: string; reason: string }[];
  stopped: string | null;
};

type TransactionState = { state: string; coordinator: number; open_ms: number | null };
export type Transaction = TransactionState & { id: string; topics: string[] };
export type TransactionDetails = TransactionState & {
  producer_id: string;
  epoch: number;
  timeout_ms: number;
  /** Those without a marker, by topic. */
  partitions: [string, number[]][];
  groups: string[];
  allowed: Operations;
};

export type Listener = { name: string; address: string };
export type ClusterNode = {
  id: number;
  /** For other nodes. */
  address: string | null;
  listeners: Listener[];
  rack: string | null;
  release: string | null;
  state: "alive" | "silent";
  mode: "active" | "drained" | "joining" | "leaving";
  is_controller: boolean;
  is_voter: boolean;
  replicas: number;
  leaders: number;
  log_bytes: number | null;
  disk_bytes: number | null;
  free_bytes: number | null;
};
export type Move = {
  topic: string;
  partition: number;
  from: number[];
  to: number[];
  bytes: number;
  bytes_left: number;
  is_running: boolean;
  obstacle: string | null;
};
export type ClusterEvent = {
  nodes: number[];
  time: number;
  level: string;
  message: string;
  fields: [string, string][];
};

export type User = { name: string; mechanisms: string[] };
export type Acl = {
  principal: string;
  permission: string;
  operation: string;
  resource_type: string;
  pattern_type: string;
  resource_name: string;
  host: string;
};
export type Identity = {
  principal: string;
  groups: string[];
  has_all_groups: boolean;
  may_do_everything: boolean;
  acls: Acl[];
};
export type Quota = { entity: Record<string, string | null>; limits: Record<string, number> };
export type Limit = {
  prefix: string;
  name: string;
  value: string;
  max: number | null;
  used: number | null;
  topics_outside: string[];
};

export type CopyProgress = { state: string; lag: number | null; lag_ms: number | null };
export type Mirror = CopyProgress & { name: string; source: string; topic_count: number };
export type MirroredPartition = CopyProgress & {
  partition: number;
  node: number | null;
  copied_end: string | null;
  error: string | null;
};
export type MirroredTopic = CopyProgress & { name: string; partitions: MirroredPartition[] };
export type Finding = { severity: "info" | "warning" | "blocking"; kind: string; name: string; message: string };
export type MirrorDetails = Mirror & {
  topics: MirroredTopic[];
  findings: Finding[];
  settings: Setting[];
  warnings: string[];
};

export type Answers = {
  health: Health;
  allowed: Allowed;
  history: Incomplete & { samples: Sample[] };
  topics: Incomplete & { topics: Topic[]; time: number };
  partitions: Incomplete & TopicDetails;
  settings: Setting[];
  "setting-warnings": string[];
  /** `topic` is there if the subject has the ACLs of one that exists. */
  subject: { allowed: Operations; topic: string | null };
  groups: Incomplete & { groups: Group[] };
  group: GroupDetails;
  "lag-history": Incomplete & { samples: (Lag & { time: number })[] };
  "group-settings": Setting[];
  letters: Incomplete & { topic: string | null; letters: Letter[]; has_more: boolean; allowed_on_progress: Operations };
  subscriptions: Incomplete & { subscriptions: Subscription[] };
  subscription: Incomplete & SubscriptionDetails;
  backups: {
    bucket: string;
    clusters: ClusterBackup[];
    deleted_topics: DeletedTopic[];
    warnings: { message: string; subjects: string[] }[];
  };
  mirrors: Incomplete & { mirrors: Mirror[] };
  mirror: Incomplete & MirrorDetails;
  nodes: { nodes: ClusterNode[]; moves: Move[] };
  node: Setting[];
  transactions: Incomplete & { transactions: Transaction[] };
  transaction: Incomplete & TransactionDetails;
  events: Incomplete & { events: ClusterEvent[] };
  users: User[];
  acls: Acl[];
  "acl-warnings": string[];
  /** The principals of the members, by the name of their group. */
  "user-groups": Record<string, string[]>;
  identity: Identity;
  quotas: Quota[];
  limits: Limit[];
};
