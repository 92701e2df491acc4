//! Broker settings other than those of groups, security and the bucket.

use crate::config::address_limits::AddressLimits;

crate::choice! {
    /// When a cluster balances its replicas.
    pub enum Balance {
        /// Only on command.
        Manual = "manual",
        /// Also after a node has joined.
        Auto = "auto",
    }
}

crate::choice! {
    /// Which replica a consumer reads from.
    pub enum ReplicaSelector {
        /// One in its own rack, if there is one.
        RackAware = "org.apache.kafka.common.replica.RackAwareReplicaSelector",
        /// The leader.
        Leader = "org.apache.kafka.common.replica.LeaderSelector",
    }
}

crate::settings! {
    /// With `auto`, the cluster [balances](../operate/cluster.md#balance) itself 10 s after a node has joined.
    CLUSTER_BALANCE: Balance = "cluster.balance".default("manual").highwater_only();

    /// Storage limit of the schema registry. Only permanent deletion frees space.
    REGISTRY_MAX_BYTES: i64 = "registry.max.bytes".default("67108864").at_least(0).highwater_only();

    /// The [providers](#secrets-from-files-and-variables) for placeholders.
    CONFIG_PROVIDERS: Vec<String> = "config.providers".default("");

    /// Default partition count of a new topic.
    NUM_PARTITIONS: i32 = "num.partitions".default("1").at_least(1).read_only();

    /// The default replication factor of a new topic. If you do not set it, topics get three replicas. With fewer than
    /// three nodes, they get one replica per node, and gain the missing replicas when more nodes join.
    DEFAULT_REPLICATION_FACTOR: i32 = "default.replication.factor".default("1").at_least(1).read_only();

    /// Whether a metadata request creates a missing topic. If you delete a topic while a consumer is subscribed to it,
    /// that consumer's requests do not create the topic again.
    AUTO_CREATE_TOPICS_ENABLE: bool = "auto.create.topics.enable".default("true").read_only();

    /// Whether topics may be deleted.
    DELETE_TOPIC_ENABLE: bool = "delete.topic.enable".default("true").read_only();

    /// How long a partition remembers an idle idempotent producer.
    PRODUCER_ID_EXPIRATION_MS: i32 = "producer.id.expiration.ms".default("86400000");

    /// How often to apply retention.
    LOG_RETENTION_CHECK_INTERVAL_MS: i64 = "log.retention.check.interval.ms".default("300000").read_only();

    /// The minimum free disk space. Below it, the node rejects produced records.
    LOG_FREE_SPACE_FLOOR_BYTES: i64 = "log.free.space.floor.bytes".default("268435456").read_only().highwater_only();

    /// Producers wait while more than this many bytes in segments are not yet synced to disk.
    LOG_UNSYNCED_MAX_BYTES: i64 = "log.unsynced.max.bytes".default("268435456").read_only().highwater_only();

    /// Whether logs are compacted.
    LOG_CLEANER_ENABLE: bool = "log.cleaner.enable".default("true").read_only();

    /// How long compaction waits when there is nothing to do.
    LOG_CLEANER_BACKOFF_MS: i64 = "log.cleaner.backoff.ms".default("15000");

    /// Memory for the keys of a compaction run. Each key needs 48 bytes. The default is [smaller on nodes with less
    /// than 2 GiB](../internals/memory.md#buffers-and-caches). On a large host, several compactions run in parallel and
    /// share this memory, with at least 28 MiB each.
    LOG_CLEANER_DEDUPE_BUFFER_SIZE: i64 = "log.cleaner.dedupe.buffer.size".default("134217728");

    /// The share of `log.cleaner.dedupe.buffer.size` that may be filled.
    LOG_CLEANER_IO_BUFFER_LOAD_FACTOR: f64 = "log.cleaner.io.buffer.load.factor".default("0.9");

    /// Rate limit for the reads and writes of compaction.
    LOG_CLEANER_IO_MAX_BYTES_PER_SECOND: f64 = "log.cleaner.io.max.bytes.per.second".default("1.7976931348623157E308");

    /// How fast the node verifies sealed segments in the background; 0 turns it off.
    LOG_SCRUB_BYTES_PER_SECOND: i64 = "log.scrub.bytes.per.second".default("10485760").read_only().highwater_only();

    /// A directory on [another disk](../operate/journal.md) for the journal, which is the write-ahead log that all
    /// partitions of a node share. The node moves the journal there at startup.
    LOG_JOURNAL_DIR: Option<String> = "log.journal.dir".read_only().highwater_only();

    /// Size of a journal file, capped at 1/32 of the file system. The first file in a directory is 1 MiB.
    LOG_JOURNAL_FILE_BYTES: i64 = "log.journal.file.bytes".default("67108864").read_only().highwater_only();

    /// Largest request.
    SOCKET_REQUEST_MAX_BYTES: i32 = "socket.request.max.bytes".default("104857600").read_only();

    /// Memory for all requests in progress and for HTTP responses. With -1, the node uses the container's free
    /// [memory](../operate/memory.md), or up to 256 MiB if there is no memory limit.
    QUEUED_MAX_REQUEST_BYTES: i64 = "queued.max.request.bytes".default("-1").read_only();

    /// Largest fetch response.
    FETCH_MAX_BYTES: i32 = "fetch.max.bytes".default("57671680").read_only();

    /// Fetch sessions to keep.
    MAX_INCREMENTAL_FETCH_SESSION_CACHE_SLOTS: i32 = "max.incremental.fetch.session.cache.slots"
        .default("1000").read_only();

    /// The limit on Kafka connections plus HTTP requests.
    MAX_CONNECTIONS: i32 = "max.connections".default("2147483647").at_least(0);

    /// The limit on Kafka connections plus HTTP requests for each IPv4 address or IPv6 /64 network.
    MAX_CONNECTIONS_PER_IP: i32 = "max.connections.per.ip".default("2147483647").at_least(0);

    /// Overrides the per-address limit, as in `10.0.0.7:0,[::1]:500`. Host names are resolved once, at startup. A name
    /// that does not resolve is ignored with a warning. A live change accepts only IP addresses.
    MAX_CONNECTIONS_PER_IP_OVERRIDES: AddressLimits = "max.connections.per.ip.overrides".default("");

    /// When to close an idle Kafka or HTTP connection.
    CONNECTIONS_MAX_IDLE_MS: i64 = "connections.max.idle.ms".default("600000").read_only();

    /// How far a replica may lag behind the committed records and still count as in sync.
    REPLICA_LAG_TIME_MAX_MS: i64 = "replica.lag.time.max.ms".default("30000").read_only();

    /// Rate limit, in bytes per second, for the data that the node receives for [new
    /// replicas](../operate/cluster.md#balance). It also covers segment files that another node copies to this node.
    FOLLOWER_REPLICATION_THROTTLED_RATE: Option<i64> = "follower.replication.throttled.rate".at_least(0);

    /// Rate limit, in bytes per second, for the data that the node sends to new replicas, and for segment files that it
    /// copies to another node.
    LEADER_REPLICATION_THROTTLED_RATE: Option<i64> = "leader.replication.throttled.rate".at_least(0);

    /// Set it to `org.apache.kafka.common.replica.RackAwareReplicaSelector` for follower fetching. A consumer with
    /// `client.rack` then reads from a replica in that rack, if the replica is alive and not far behind the leader.
    /// Otherwise, consumers read from the leader.
    REPLICA_SELECTOR_CLASS: Option<ReplicaSelector> = "replica.selector.class".read_only();

    /// Partitions of `__consumer_offsets` when it is created.
    OFFSETS_TOPIC_NUM_PARTITIONS: i32 = "offsets.topic.num.partitions".default("50").read_only();

    /// Replicas of `__consumer_offsets`. If the cluster has too few nodes, the missing replicas are added when nodes
    /// join.
    OFFSETS_TOPIC_REPLICATION_FACTOR: i16 = "offsets.topic.replication.factor".default("3").read_only();

    /// The `segment.bytes` of `__consumer_offsets` when it is created.
    OFFSETS_TOPIC_SEGMENT_BYTES: i32 = "offsets.topic.segment.bytes".default("104857600").read_only();

    /// Number of partitions of `__transaction_state` when it is created.
    TRANSACTION_STATE_LOG_NUM_PARTITIONS: i32 = "transaction.state.log.num.partitions".default("50").read_only();

    /// Replicas of `__transaction_state`. If the cluster has too few nodes, the missing replicas are added when nodes
    /// join.
    TRANSACTION_STATE_LOG_REPLICATION_FACTOR: i16 = "transaction.state.log.replication.factor".default("3").read_only();

    /// Size of the segments of `__transaction_state` when it is created.
    TRANSACTION_STATE_LOG_SEGMENT_BYTES: i32 = "transaction.state.log.segment.bytes".default("104857600").read_only();

    /// The longest transaction timeout that a client may request.
    TRANSACTION_MAX_TIMEOUT_MS: i32 = "transaction.max.timeout.ms".default("900000").read_only();

    /// How long to keep an unused transactional id.
    TRANSACTIONAL_ID_EXPIRATION_MS: i32 = "transactional.id.expiration.ms".default("604800000").read_only();

    /// The id of the node, as among [Highwater's own keys](#highwaters-own-keys).
    NODE_ID: i32 = "node.id".default("1").read_only();

    /// Kafka's older name for `node.id`.
    BROKER_ID: i32 = "broker.id".default("1").read_only();

    /// Kafka's name for `node.rack`.
    BROKER_RACK: Option<String> = "broker.rack".read_only();

    /// The [listeners](#listeners), as NAME://HOST:PORT. Kafka's name for `node.kafka`.
    LISTENERS: Vec<String> = "listeners".default("PLAINTEXT://:9092");

    /// The address that clients connect to for each listener. Kafka's name for `node.advertise`.
    ADVERTISED_LISTENERS: Vec<String> = "advertised.listeners".read_only();

    /// Kafka's name for `node.dir`.
    LOG_DIR: Vec<String> = "log.dir".default("/tmp/kafka-logs").read_only();

    /// Kafka's name for `node.dir`. Only one directory is supported.
    LOG_DIRS: Vec<String> = "log.dirs".read_only();

    /// Kafka's name for [`cluster.nodes`](#the-nodes-of-a-cluster).
    CONTROLLER_QUORUM_VOTERS: Vec<String> = "controller.quorum.voters".default("").read_only();

    /// The [nodes of the cluster](#the-nodes-of-a-cluster) in the order of their ids, if `cluster.nodes` is not set.
    CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: Vec<String> = "controller.quorum.bootstrap.servers".default("").read_only();

    /// Listeners that are not advertised to clients. Nodes connect to each other on the ports in `cluster.nodes`.
    CONTROLLER_LISTENER_NAMES: Vec<String> = "controller.listener.names".default("").read_only();

    /// Must be `broker,controller` if set: every node has both roles.
    PROCESS_ROLES: Vec<String> = "process.roles".default("broker,controller").read_only();
}
