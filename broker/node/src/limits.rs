//! The limits of a node, each with a name.

use std::time::Duration;

/// How often a node looks for hanging transactions. It asks the coordinators about those that are open at two checks in
/// a row.
pub const HANGING_CHECK_MS: u64 = 15_000;

/// How often a leader reports the end of a promoted partition, until the image has it.
pub const PROMOTION_RETRY_MS: u64 = 500;

/// From this size of an append on, the appending thread computes the checksum for the journal. For fewer bytes,
/// combining checksums costs the flusher as much as computing them.
pub const EARLY_CRC_BYTES: usize = 2048;

/// A replica whose lock is not free within this time counts as blocked.
pub const LOCK_WAIT: Duration = Duration::from_millis(2);

/// The largest number of consecutive ticks that skip a blocked replica. After these 9 s the ticker waits for the
/// replica, and the disk soon counts as stuck.
pub const POSTPONED_TICKS: u32 = 180;

/// Most messages without entries that wait for a blocked replica. Older ones are dropped, as if they were lost on the
/// way.
pub const POSTPONED_MESSAGES: usize = 256;

/// Most bytes of batches that a leader holds back to write them together.
pub const HELD_BYTES: usize = 1 << 20;

/// Largest Raft message, in bytes of entries.
pub const RAFT_MESSAGE_BYTES: u64 = 1024 * 1024;

/// Largest number of bytes of committed entries that Raft gets at once. After a start there may be millions of entries,
/// and each takes memory even without its data.
pub const RAFT_COMMITTED_BYTES: u64 = 1024 * 1024;

/// The minimum size of the replication window: this many bytes of entries may always be in flight to a node.
pub const LEAST_PEER_WINDOW_BYTES: u64 = 512 << 10;

/// Upper limit of the bytes of entries in flight to a node. This fills a link of 10 Gbit/s with a round trip of 50 ms.
pub const LARGEST_PEER_WINDOW_BYTES: u64 = 64 << 20;

/// A replication window grows to the bytes that were confirmed within a round trip plus this many ticks, or within two
/// full flushes if those take longer.
pub const PEER_WINDOW_TICKS: usize = 6;

/// Upper limit of the round trip time, in ticks, that counts for the size of a replication window.
pub const LONGEST_ROUND_TRIP_TICKS: usize = 20;

/// The largest number of log reads for one follower while a replica's lock is held. The follower's confirmations
/// trigger the next reads.
pub const READS_PER_STEP: usize = 2;

/// A follower that has not responded for this many ticks loses its share of the window.
pub const SILENT_FOLLOWER_TICKS: u32 = 30;

/// Entries that are not confirmed or committed within this many ticks are late.
pub const UNCONFIRMED_TICKS: u32 = 10;

/// A node gets its leaderships back only this many ticks after it has caught up. Other leaders may still be sending to
/// it.
pub const CAUGHT_UP_TICKS: usize = 60;

/// A follower learns of each commit at once for this many of its ticks after a fetch has waited there.
pub const CONSUMER_TICKS: u32 = 100;

/// The size of a probe of a link: more than a jumbo frame.
pub const LINK_PROBE_BYTES: usize = 10_000;

/// Minimum number of ticks between two probes of a link.
pub const LINK_PROBE_TICKS: u32 = 10;

/// The size of the largest probe with which a node measures the throughput of its links.
pub const LARGEST_LINK_PROBE_BYTES: usize = 4 << 20;

/// Minimum number of ticks between two padded probes of a link. The probes in between are empty, unless the link
/// delivers nothing.
pub const PADDED_PROBE_TICKS: u32 = 100;

/// A link that delivers no byte for this many ticks of a probe is stalled.
pub const STALLED_LINK_TICKS: u32 = 60;

/// A node acts on a broken link after this many ticks. By then the others have probed their own.
pub const BROKEN_LINK_TICKS: u32 = 80;

/// Most connections for records to a node.
pub const APPEND_LANES: usize = 8;

/// Number of recent ticks over which the throughput and latency of nodes are compared.
pub const THROUGHPUT_TICKS: usize = 30;

/// A disk counts as slow for this long after the last comparison that showed it.
pub const SLOW_DISK_NAMED_MS: u64 = 5000;

/// A node's links count as slow for this long after the last comparison that showed it. Links may be compared only once
/// per link probe.
pub const SLOW_LINKS_NAMED_MS: u64 = 3 * PADDED_PROBE_TICKS as u64 * RAFT_TICK_MS;

/// A node reports for this long that it has dropped a message for lack of memory. The sender repeats the message in
/// much less time.
pub const MISSING_MEMORY_NAMED_MS: u64 = 15_000;

/// A slow disk counts as stuck once it has blocked a leader at this many runs of the periodic tasks.
pub const BLOCKED_HANDOVER_CHECKS: u32 = 3;

/// A node that was demoted for the first time leads again after it has been healthy for this long.
pub const FIRST_DEMOTION_MS: u64 = 15_000;

/// Longest time for which a repeatedly demoted node must be healthy before it leads again. Earlier demotions are
/// forgotten once it has led for this long.
pub const LONGEST_DEMOTION_MS: u64 = 960_000;

/// Frames without entries are dropped while this many bytes wait for their connection.
pub const PEER_QUEUE_BYTES: usize = 2 * LARGEST_PEER_WINDOW_BYTES as usize;

/// Largest frame between nodes. One entry can be as large as a client's request.
pub const PEER_FRAME_BYTES: usize = 256 * 1024 * 1024;

/// Time between two Raft ticks of a replica that has peers.
pub const RAFT_TICK_MS: u64 = 50;

/// Time between two Raft ticks of a replica while its Raft group is healthy and the followers keep up.
pub const RARE_TICK_MS: u64 = 200;

/// A leader that ticks rarely sends its next message within this many ticks.
pub const RARE_TICKS: u64 = 2;

/// Ticks without a message from the leader after which a follower starts an election.
pub const ELECTION_TICKS: usize = 20;

/// Random extra ticks, so that not all followers start an election at once.
pub const RANDOM_TICKS: usize = 8;

/// A node whose flush has taken this long sends frequent heartbeats to all nodes, before their elections time out.
pub const URGENT_FLUSH_WAIT_MS: u64 = ELECTION_TICKS as u64 * RAFT_TICK_MS / 4;

/// Ticks between two Raft heartbeats of a leader.
pub const HEARTBEAT_TICKS: usize = 2;

/// Time between two heartbeats of a node.
pub const HEARTBEAT_MS: u64 = 100;

/// A node that sent no heartbeat for this long counts as lost.
pub const SILENCE_MS: u64 = 600;

/// Heartbeats that a node sends in each `HEARTBEAT_MS`. With more peers than this, half of them go to its watchers, and
/// the other peers share the rest.
pub const HEARTBEATS_AT_A_TIME: usize = 8;

/// Longest time between two heartbeats to the same node. Beyond some 85 nodes, this costs more heartbeats than the
/// limit above.
pub const SLOWEST_HEARTBEAT_MS: u64 = 2000;

/// A node that one of its watchers reports as silent counts as lost if it does not answer for this long.
pub const PROBE_MS: u64 = 300;

/// How often a node without a controller asks the others which nodes there are.
pub const ASK_FOR_NODES_MS: u64 = 1000;

/// For a node that was silent for this long, retention and compaction no longer keep old segments. When it comes back,
/// it gets the segment files instead.
pub const ABANDONED_MS: u64 = 600_000;

/// How long a starting node waits for the peers that have not yet compared its data directory, counted from the last
/// one that did.
pub const COMPARE_WAIT_MS: u64 = 3000;

/// How long a starting node waits to compare its data directory with peers whose ports refuse connections.
pub const COMPARE_DOWN_MS: u64 = 300;

/// How often a node saves how far the directories of its peers have come, and its own commit indexes.
pub const SAVE_PROGRESS_MS: u64 = 1000;

/// Number of its own starts that a data directory remembers.
pub const RUNS_KEPT: usize = 64;

/// A replica that was offline for this long is replaced, if another node leads its partition.
pub const REPLACE_AFTER_MS: u64 = 5000;

/// How often a node reports an offline replica to the controller.
pub const REPORT_OFFLINE_MS: u64 = 1000;

/// A node that has sent heartbeats for this long is stable: clients have connected to it again. They retry an
/// unreachable broker ever more rarely.
pub const STABLE_MS: u64 = 10_000;

/// Largest number of segments that retention and compaction keep because a replica still lacks them.
pub const HELD_SEGMENTS: usize = 8;

/// A broker that was silent for this long is fenced: clients are no longer sent to it.
pub const FENCE_MS: u64 = 9000;

/// If the cluster rejects a node for this long because another node has the same id, that other node is really alive,
/// and not this node's previous process.
pub const DUPLICATE_ID_MS: u64 = 3 * FENCE_MS;

/// How long an empty node with a short list waits for a cluster to connect before it forms one. Nodes retry at least
/// once a second.
pub const CALLER_WAIT_MS: u64 = 1500;

/// A configured list with fewer nodes than this is short: all its nodes can lose their disks while a third node still
/// has the cluster.
pub const SAFE_LIST_NODES: usize = 3;

/// How long a node remembers that it was in contact with a node of another cluster.
pub const FOREIGN_NODE_MS: u64 = 5000;

/// Most nodes of other clusters that a node remembers, and most callers that an empty node asks.
pub const CALLERS_KEPT: usize = 16;

/// Largest number of partitions for which early Raft messages are kept, until the image names the partition.
pub const EARLY_PARTITIONS: usize = 10_000;

/// Largest number of Raft messages that are kept for a partition that the image does not name yet.
pub const EARLY_MESSAGES: usize = 4;

/// Pause before a node tries again to create replicas that it could not create.
pub const REPLICA_RETRY_MS: u64 = 2000;

/// Largest number of deleted topic names that a node remembers.
pub const DELETED_NAMES: usize = 10_000;

/// After this long, a new partition is listed even without a leader, so that operators see the fault.
pub const FIRST_ELECTION_MS: u64 = 30_000;

/// Time between two runs of the periodic tasks.
pub const PERIODIC_TASKS_MS: u64 = 100;

/// The pause between two passes that return leaderships to the preferred replicas.
pub const LEADER_BALANCE_MS: u64 = 5000;

/// Largest number of leaderships that a node transfers at once by its own decision.
pub const LEADERS_MOVED_AT_A_TIME: usize = 100;

/// Largest number of connections whose first fetch a replica remembers.
pub const FIRST_FETCHES: usize = 64;

/// A replica that lacks at most this many entries counts as nearly caught up, and may become a voter or the leader.
pub const NEARLY_CAUGHT_UP_ENTRIES: u64 = 100;

/// Largest number of segment transfers that a node receives at once.
pub const TRANSFERS: usize = 4;

/// Bytes requested at once in a segment transfer.
pub const PIECE_BYTES: usize = 1024 * 1024;

/// Smallest piece of a throttled segment transfer. Larger ones have the bytes of one second.
pub const SMALLEST_PIECE_BYTES: usize = 4096;

/// After a pause, a throttled node may send the bytes of this much time at once.
pub const THROTTLE_BURST_MS: i64 = 300;

/// A segment transfer without any message for this long is dropped.
pub const TRANSFER_TIMEOUT_MS: u64 = 30_000;

/// Slowest rate, in bytes per ms, at which a receiver compares segments that it already has. It requests nothing during
/// that time.
pub const TRANSFER_CHECK_RATE: u64 = 50_000;

/// Followers take no records with less free space than this, or than a quarter of the floor below which leaders take
/// none.
pub const FOLLOWER_RESERVE_BYTES: u64 = 64 << 20;

/// The free space of a disk is divided among at most this many leaders. Each counts all its records against every
/// share, although in a larger cluster most of them go to other disks.
pub const DISK_SHARES: u64 = 5;

/// Free bytes that the disk needs before retention, a trim or compaction rolls a segment, since the next segment needs
/// space.
pub const ROLL_FREE_BYTES: u64 = 256 << 10;

/// Largest number of bytes that a newly rolled segment uses until old files are deleted: its first frame, an index, a
/// snapshot and their journal records.
pub const NEW_SEGMENT_BYTES: u64 = 64 << 10;

/// The active segment of a compacted partition is sealed for lack of space only if it has this many bytes.
pub const COMPACTION_ROLL_BYTES: u64 = 256 << 10;

/// While a compacted partition still takes records, its active segment is sealed for lack of space only if it holds at
/// least the log's size divided by this number, because each pass reads the whole log.
pub const COMPACTION_ROLL_PART: u64 = 10;

/// Logs are compacted at the same time only if each gets this much of `log.cleaner.dedupe.buffer.size`.
pub const LEAST_KEY_MAP_BYTES: usize = 28 << 20;

/// Clocks that differ by no more than this agree.
pub const CLOCK_TOLERANCE_MS: u64 = 10_000;
/// The majority's time is not adjusted by less than this, or it would step back and forth with the delays of
/// heartbeats.
pub const CLOCK_STEP_MS: u64 = 250;
/// How often a node checks whether its clock has jumped, or is wrong.
pub const CLOCK_CHECK_MS: u64 = 1000;
/// A clock is reported once it is wrong at this many checks in a row. The others may be about to make the same jump.
pub const WRONG_CLOCK_CHECKS: u32 = 3;
/// If its clock is off by more than this, a node expects S3 to reject its signatures. AWS allows 15 minutes.
pub const SIGNATURE_SKEW_MS: u64 = 300_000;

/// The memory that a new replica is expected to take, in the process and in the kernel.
pub const REPLICA_BYTES: usize = 12 << 10;
/// The memory for an object in the bucket: its row, and the result of its last check.
pub const OBJECT_ROW_BYTES: usize = 256;
/// The least time between two log lines about the memory for a kind of state.
pub const STATE_MEMORY_LOG_MS: u64 = 600_000;

/// Smallest number of bytes that one scrub verifies, unless the configured rate is lower.
pub const SCRUB_BYTES: u64 = 256 * 1024;
/// The pause after the scrub has verified all segments.
pub const SCRUB_PAUSE_MS: u64 = 600_000;

/// A partition gets a new start point only after it has grown by this multiple of the minimum size for a segment sync.
/// The product is 1 MiB by default.
pub const START_POINT_FACTOR: usize = 128;

/// A partition gets a new start point only after it has grown by this many times the size of its last start point.
pub const BYTES_PER_START_POINT_BYTE: usize = 64;

/// Snapshots kept per machine: the newest, and the one before it while the newest is being replaced.
pub const SNAPSHOTS_KEPT: usize = 2;

const _: () =
    assert!(NEW_SEGMENT_BYTES <= ROLL_FREE_BYTES, "a new segment must fit into the free space that a roll requires");

const _: () = assert!(HEARTBEAT_TICKS * 3 <= ELECTION_TICKS, "one or two lost heartbeats must not start an election");

const _: () = assert!(
    2 * RARE_TICKS * RARE_TICK_MS < ELECTION_TICKS as u64 * RAFT_TICK_MS,
    "a follower that ticks at the usual interval must not give up a leader that ticks rarely"
);

const _: () = assert!(3 * SLOWEST_HEARTBEAT_MS < FENCE_MS, "a late heartbeat must not get a broker fenced");

/// A request to a coordinator takes no further loads and saves of queues once it has this many bytes.
pub const QUEUE_SAVE_BYTES: usize = 128 << 10;
/// The largest number of combinations of group, topic and reason for which a node counts the records that queues have
/// dropped.
pub const DROPPED_COUNTS: usize = 10_000;
/// How long a node reports that retention has deleted unfinished records of a queue.
pub const QUEUE_LOSS_REPORT_MS: u64 = 24 * 60 * 60 * 1000;

/// How often the jobs of the bucket look which partitions have work.
pub const BUCKET_SCAN_MS: u64 = 900;
/// Most jobs of the bucket that run at a time.
pub const BUCKET_JOBS: usize = 16;
/// Most concurrent jobs that check whether the bucket has the objects of local files, in addition to `BUCKET_JOBS`.
pub const CHECK_JOBS: usize = 8;
/// Most objects of local files that one job checks in the bucket at a time.
pub const CHECKED_OBJECTS: usize = 8;
/// A tiered file is deleted only if its object was seen this long ago at most.
pub const OBJECT_CHECK_MS: u64 = 5000;
/// How long a disk that is short of space waits for a fresh check of an object, before an older check counts.
pub const URGENT_CHECK_MS: u64 = 3000;
/// How long a segment transfer waits for the checks of a replica's objects, counted from the last successful check.
pub const TRANSFER_CHECK_MS: u64 = 60_000;
/// The longest pause between two verifications of a partition that lacks objects.
pub const LOSS_CHECK_MS: u64 = 30_000;
/// A backup task ends once no node has asked for it during this time.
pub const TASK_MS: u64 = 30_000;
/// Most ranges of lost offsets that a backup task reports for a partition.
pub const LOST_RANGES: usize = 20;
/// How long a partition rejects records before its deletion. The node that was asked reopens it sooner if the
/// last backup fails.
pub const CLOSED_MS: u64 = 30_000;
/// The minimum and the maximum of the margin that a restore leaves free above a disk's floor. Between them, it is a
/// twentieth of the disk.
pub const RESTORE_MARGIN_BYTES: (u64, u64) = (32 << 20, 1 << 30);
/// How long a follower leaves it to the leader to upload a missing object again.
pub const FOLLOWER_UPLOAD_MS: u64 = 5000;
/// The shortest and the longest pause after a job has failed.
pub const BUCKET_RETRY_MS: (u64, u64) = (1000, 300_000);
/// The longest pause before a failed restore job is retried. A restore has to renew its pin, and an operator waits for
/// it.
pub const RESTORE_RETRY_MS: u64 = 30_000;
/// Failed jobs are logged at most this often.
pub const BUCKET_LOG_MS: u64 = 60_000;
/// Most uploads and restores above [`SMALL_UPLOAD_BYTES`] that run at a time, unless the node's parallelism is higher.
/// Each holds a block and [`PARTS_IN_FLIGHT`] parts.
pub const LARGE_UPLOADS: usize = 2;
/// A node runs at most one large upload or restore per this many bytes of its memory, but always at least one.
pub const MEMORY_PER_LARGE_UPLOAD: usize = 256 << 20;
/// An upload of at most this many bytes does not wait for larger ones.
pub const SMALL_UPLOAD_BYTES: usize = 1 << 20;
/// The length of a part. S3 needs 5 MiB or more, and some stores need the same length for all.
pub const PART_BYTES: usize = 8 << 20;
/// Most parts of an upload in memory.
pub const PARTS_IN_FLIGHT: usize = 3;
/// A piece of a backup is not uploaded again with later records once it has this many bytes.
pub const MERGED_PIECE_BYTES: u64 = 8 << 20;
/// A compacted partition is backed up from scratch once its pieces exceed twice the log's size by this many bytes.
pub const STALE_BACKUP_BYTES: u64 = 64 << 10;
/// The largest number of tiered objects that one command of a restore adds to a partition's manifest.
pub const ROWS_PER_COMMAND: usize = 2000;
/// Most objects that the restore of a partition copies at a time.
pub const OBJECTS_COPIED_AT_A_TIME: usize = 4;
/// Most batches that the restore of a partition appends before it waits for their commit.
pub const COPIED_BATCHES: usize = 2000;
/// The number of tiered objects after the wanted one that a read is given, for read-ahead.
pub const ROWS_AHEAD: usize = 2;
/// The pause between two manifests of a partition while more of its segments are ready for upload.
pub const MANIFEST_PAUSE_MS: u64 = 10_000;
/// The longest pause between two sweeps of the bucket for garbage. It is a quarter of `remote.delete.delay.ms` if that
/// is less.
pub const SWEEP_MS: u64 = 6 * 3_600_000;
/// Longest interval between two rotations of the token in the bucket's `owner` object. A copy of the disks that is
/// younger than this can replace the newer backup.
pub const OWNER_ROTATION_MS: u64 = 60_000;
/// The shortest and the longest step of the cluster's uptime. Between them, it is a sixteenth of
/// `remote.delete.delay.ms`.
pub const UPTIME_STEP_MS: (u64, u64) = (500, 60_000);
/// How much longer than planned a step of the cluster's uptime may count. The jobs of the bucket run at least once a
/// second.
pub const UPTIME_SLACK_MS: u64 = 1000;
/// How long a sweep waits for the controller to confirm the uptime.
pub const UPTIME_CONFIRMATION_MS: u64 = 2000;
/// The longest pause between two reads of the object `owner` while the bucket fails, or does not belong to this
/// cluster.
pub const OWNER_RETRY_MAX_MS: u64 = 10_000;
/// The upper limit of the spare disk space that local retention keeps free. It deletes tiered segments early while less
/// is free than twice the floor plus a tenth of the disk, or plus this if that is less.
pub const SPARE_DISK_BYTES: u64 = 2 << 30;
/// An active segment of a tiered partition is sealed for lack of space only if it has this many bytes.
pub const EARLY_ROLL_BYTES: u64 = 4 << 20;

/// The share of a prefix's limit that all nodes together may admit without measuring.
pub const DISK_CREDIT_PERCENT: u64 = 2;
/// How far tombstones may exceed the disk limit of a prefix, in percent.
pub const TOMBSTONE_PERCENT: u64 = 6;
const _: () =
    assert!(DISK_CREDIT_PERCENT + TOMBSTONE_PERCENT < 10, "a prefix gets at most a tenth more than its limit");
/// A prefix is full if fewer bytes than this, or than a hundredth of its disk limit, are left. This is the size of a
/// large batch on each replica.
pub const FULL_PREFIX_BYTES: u64 = 4 << 20;
/// How long a prefix still counts as full, or nearly full, after a measurement found it so. Otherwise the first
/// partition that is compacted would end the work on the others.
pub const FULL_PREFIX_MS: u64 = 60_000;
/// Near a prefix's disk limit, a segment is rewritten once that frees more than its size divided by this number. The
/// rewrite then costs at most this many times the bytes that it frees.
pub const CUT_SEGMENT_PART: u64 = 16;
/// The bytes that a sealed segment counts against a prefix's disk limit besides its entries: the last blocks of its
/// files.
pub const SEGMENT_OVERHEAD_BYTES: u64 = 8 << 10;
