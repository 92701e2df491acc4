//! The differences that stay, each with its reason. One that no case shows any more is stale, and fails the run.

mod share;

use std::ops::RangeInclusive;

use highwater_protocol::api::ApiKey;

use crate::compare::Difference;
use crate::side::CaseName;

/// Why a difference stays.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Reason {
    /// Kafka 4.4 dropped the version, Kafka 3.9 had it.
    OldVersion,
    /// Highwater lacks the notion on purpose.
    Absent,
    /// A promise of Highwater's, a bound that protects it, or a decision about what an answer is worth.
    Design,
    /// Kafka's handler fails inside, says UNKNOWN_SERVER_ERROR or nothing at all, or does what its own rules forbid.
    Defect,
    /// Not built yet.
    NotYet,
}

/// A kind of difference. `*` in a pattern stands for any text.
pub struct Accepted {
    /// The key, or all.
    pub key: Option<ApiKey>,
    /// In these versions.
    pub versions: RangeInclusive<i16>,
    /// In these cases.
    pub cases: &'static str,
    /// Where in the answer.
    pub path: &'static str,
    /// What Kafka says.
    pub kafka: &'static str,
    /// What Highwater says.
    pub ours: &'static str,
    /// Why.
    pub reason: Reason,
    /// Why, in words.
    pub words: &'static str,
}

impl Accepted {
    /// Whether it is this difference.
    pub fn covers(&self, case: &CaseName, difference: &Difference) -> bool {
        self.key.is_none_or(|key| key.number() == case.key)
            && self.versions.contains(&case.version)
            && matches(self.cases, &case.name)
            && matches(self.path, &difference.path)
            && matches(self.kafka, &difference.kafka)
            && matches(self.ours, &difference.ours)
    }
}

/// Whether a text fits a pattern with `*`.
fn matches(pattern: &str, text: &str) -> bool {
    let mut parts = pattern.split('*');
    let first = parts.next().unwrap_or_default();
    let Some(mut rest) = text.strip_prefix(first) else { return false };
    let mut parts: Vec<&str> = parts.collect();
    let Some(last) = parts.pop() else { return rest.is_empty() };
    for part in parts {
        let Some(at) = rest.find(part) else { return false };
        rest = &rest[at + part.len()..];
    }
    rest.ends_with(last)
}

/// A version below Kafka 4.4's lowest: it closes the connection, and Highwater answers.
const fn dropped(key: ApiKey, below: i16) -> Accepted {
    Accepted {
        key: Some(key),
        versions: 0..=below - 1,
        cases: "*",
        path: "",
        kafka: "closed",
        ours: "{*",
        reason: Reason::OldVersion,
        words: "Apache Kafka 4.4 closes the connection. Clients as old as Kafka 3.9 still send this version.",
    }
}

/// One that is not about versions.
const fn stays(
    key: Option<ApiKey>,
    cases: &'static str,
    path: &'static str,
    says: (&'static str, &'static str),
    reason: Reason,
    words: &'static str,
) -> Accepted {
    Accepted { key, versions: ALL, cases, path, kafka: says.0, ours: says.1, reason, words }
}

const ALL: RangeInclusive<i16> = i16::MIN..=i16::MAX;
const EMPTY_COMMIT: &str = "A commit of a transaction without any partition succeeds, as an abort does.";
const LATE_COMMIT: &str =
    "A commit that comes after an abort by the server gets the error that Kafka Streams survives.";
const NO_RETRY: &str =
    "A fenced producer stays fenced. Kafka takes its request for a retry, and may give it the epoch of its successor.";
const ONCE: &str = "A response lists each group and offset once, even if the request names it several times. Otherwise, \
    a short request could take any amount of memory.";
const STRICT: &str = "The protocol requires tags in ascending order. Otherwise, Highwater closes the connection.";
const UNSERVED: &str = "Highwater advertises only keys that it serves.";
const INSIDE: &str =
    "Kafka's handler fails with an exception. Highwater accepts or rejects the request by the protocol's rules.";
const HEADER: &str =
    "Highwater checks the header and the CRC of a batch, and its records only if a topic setting needs them.";
const ELR: &str = "Kafka's eligible leader replicas set min.insync.replicas for the cluster, and forbid changing it \
    for one broker.";

/// Returns all of them.
pub fn all() -> impl Iterator<Item = &'static Accepted> {
    ACCEPTED.iter().chain(share::ACCEPTED)
}

const ACCEPTED: &[Accepted] = &[
    dropped(ApiKey::ListOffsets, 1),
    dropped(ApiKey::CreateTopics, 2),
    dropped(ApiKey::DeleteTopics, 1),
    dropped(ApiKey::OffsetForLeaderEpoch, 2),
    dropped(ApiKey::OffsetCommit, 2),
    dropped(ApiKey::WriteTxnMarkers, 1),
    dropped(ApiKey::DescribeAcls, 1),
    dropped(ApiKey::CreateAcls, 1),
    dropped(ApiKey::DeleteAcls, 1),
    dropped(ApiKey::DescribeConfigs, 1),
    dropped(ApiKey::AlterReplicaLogDirs, 1),
    dropped(ApiKey::DescribeLogDirs, 1),
    stays(None, "malformed/tag-twice", "", ("{*", "closed"), Reason::Design, STRICT),
    stays(None, "malformed/tags-out-of-order", "", ("{*", "closed"), Reason::Design, STRICT),
    stays(Some(ApiKey::ApiVersions), "*", "api_keys[*]", ("{*", "absent"), Reason::NotYet, UNSERVED),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "api_keys[*]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater has requests of its own for nodes, events, lag, queues and subscriptions, with keys from 32000 on.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "api_keys[*].min_version",
        ("*", "0"),
        Reason::OldVersion,
        "Kafka 3.9 served these versions.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "api_keys[*].min_version",
        ("2", "1"),
        Reason::OldVersion,
        "Kafka 3.9 served these versions.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "supported_features",
        ("*", "0 elements"),
        Reason::Design,
        "Features start at level 0, which old Java clients reject. Highwater lists them from version 4 on.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "finalized_features[*]",
        ("{*", "absent"),
        Reason::NotYet,
        "Of Kafka's features with levels, Highwater has only group.version, share.version and transaction.version.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "supported_features[*]",
        ("{*", "absent"),
        Reason::NotYet,
        "Of Kafka's features with levels, Highwater has only group.version, share.version and transaction.version.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "*_features[highwater.version]",
        ("absent", "{*"),
        Reason::Design,
        "This feature is the level of Highwater's own formats on disk and between nodes.",
    ),
    stays(
        Some(ApiKey::Metadata),
        "made/*",
        "topics[*].error_code",
        ("UnknownTopicOrPartition", "0"),
        Reason::Design,
        "Highwater answers when the new topic is ready. Kafka answers at once that the topic is unknown.",
    ),
    stays(
        Some(ApiKey::Metadata),
        "made/*",
        "topics[*].partitions",
        ("0 elements", "1 elements"),
        Reason::Design,
        "Highwater answers when the new topic is ready. Kafka answers at once that the topic is unknown.",
    ),
    stays(
        Some(ApiKey::Metadata),
        "made/*",
        "topics[*].topic_id",
        ("0000*", "id:*"),
        Reason::Design,
        "Highwater answers when the new topic is ready. Kafka answers at once that the topic is unknown.",
    ),
    stays(
        Some(ApiKey::Metadata),
        "by-id/nil",
        "topics[*].error_code",
        ("UnknownServerError", "UnknownTopicId"),
        Reason::Defect,
        INSIDE,
    ),
    stays(Some(ApiKey::Metadata), "by-id/nil", "topics[*].name", ("*", "null"), Reason::Defect, INSIDE),
    stays(Some(ApiKey::Metadata), "by-id/nil", "error_code", ("UnknownServerError", "0"), Reason::Defect, INSIDE),
    stays(Some(ApiKey::Metadata), "by-id/nil", "brokers", ("*", "*"), Reason::Defect, INSIDE),
    stays(Some(ApiKey::Metadata), "by-id/nil", "cluster_id", ("*", "*"), Reason::Defect, INSIDE),
    stays(Some(ApiKey::Metadata), "by-id/nil", "controller_id", ("*", "*"), Reason::Defect, INSIDE),
    stays(None, "*/*", "*configs[min.insync.replicas].config_source", ("3", "5"), Reason::Absent, ELR),
    stays(
        Some(ApiKey::DescribeConfigs),
        "*",
        "*configs[min.insync.replicas].synonyms*",
        ("*", "*"),
        Reason::Absent,
        ELR,
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/default*",
        "results[*].configs",
        ("1 elements", "0 elements"),
        Reason::Absent,
        ELR,
    ),
    stays(
        None,
        "*",
        "*configs[max.decompressed.message.bytes]*",
        ("*2147483639*", "*268435456*"),
        Reason::Design,
        "A batch of some kilobytes can decompress to gigabytes. No client writes batches of more than 256 MiB.",
    ),
    stays(
        None,
        "*",
        "*configs[delete.protection]",
        ("absent", "{*"),
        Reason::Design,
        "This topic setting protects a topic from deletion.",
    ),
    stays(
        None,
        "*",
        "*configs[compaction.keep.last.record]",
        ("absent", "{*"),
        Reason::Design,
        "This topic setting keeps the last tombstone of a partition, which Kafka always does.",
    ),
    stays(
        None,
        "*",
        "*configs[delivery.delay.enable]",
        ("absent", "{*"),
        Reason::Design,
        "This topic setting lets queues hold records back until they are due.",
    ),
    stays(
        None,
        "*",
        "*configs[*schema.*]",
        ("absent", "{*"),
        Reason::Design,
        "These topic settings belong to the schema registry.",
    ),
    stays(
        None,
        "*",
        "*configs[*.subject.name.strategy]",
        ("absent", "{*"),
        Reason::Design,
        "These topic settings belong to the schema registry.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[registry.max.bytes]",
        ("absent", "{*"),
        Reason::Design,
        "This setting limits the schema registry.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[remote.*]",
        ("absent", "{*"),
        Reason::Design,
        "These settings belong to the bucket of tiered storage and backups.",
    ),
    stays(
        None,
        "*",
        "*configs[errors.deadletterqueue.on.failure]",
        ("absent", "{*"),
        Reason::Design,
        "This group setting says whether a dead letter that cannot be written is dropped.",
    ),
    stays(
        None,
        "*",
        "*configs[share.record.max.age.ms]",
        ("absent", "{*"),
        Reason::Design,
        "This group setting limits the age of the records that a share group gets.",
    ),
    stays(
        None,
        "*",
        "*configs[share.retry.backoff.ms]",
        ("absent", "{*"),
        Reason::Design,
        "This group setting delays the next attempt of a record.",
    ),
    stays(
        None,
        "*",
        "*configs[flush.mode]",
        ("absent", "{*"),
        Reason::Design,
        "This topic setting says whether records are flushed before they are acknowledged.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[*.replication.throttled.rate]",
        ("absent", "{*"),
        Reason::Design,
        "Kafka accepts these settings, but does not list them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[cluster.balance]",
        ("absent", "{*"),
        Reason::Design,
        "Only Highwater has this setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.flush.mode]",
        ("absent", "{*"),
        Reason::Design,
        "Only Highwater has this setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.free.space.floor.bytes]",
        ("absent", "{*"),
        Reason::Design,
        "Only Highwater has this setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[security.enforce]",
        ("absent", "{*"),
        Reason::Design,
        "Only Highwater has this setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.journal.dir]",
        ("absent", "{*"),
        Reason::Design,
        "Only Highwater has this setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.journal.file.bytes]",
        ("absent", "{*"),
        Reason::Design,
        "Only Highwater has this setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.unsynced.max.bytes]",
        ("absent", "{*"),
        Reason::Design,
        "Only Highwater has this setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.scrub.bytes.per.second]",
        ("absent", "{*"),
        Reason::Design,
        "Only Highwater has this setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[super.users]",
        ("absent", "{*"),
        Reason::Design,
        "Kafka reads this setting, but does not list it.",
    ),
    stays(
        Some(ApiKey::CreateTopics),
        "names/__*",
        "topics[*]*",
        ("*", "*"),
        Reason::Design,
        "Some names that begin with two underscores are reserved for internal topics.",
    ),
    stays(
        Some(ApiKey::Produce),
        "batches/null",
        "",
        ("silent", "{*"),
        Reason::Defect,
        "Kafka never answers if the records are null or a topic is named twice, and the client times out.",
    ),
    stays(
        Some(ApiKey::AlterConfigs),
        "topics/twice*",
        "",
        ("silent", "{*"),
        Reason::Defect,
        "Kafka never answers if the records are null or a topic is named twice, and the client times out.",
    ),
    stays(Some(ApiKey::ListOffsets), "times/isolation-2", "topics[*]*", ("*", "*"), Reason::Defect, INSIDE),
    stays(Some(ApiKey::Fetch), "offsets/isolation-*", "*", ("*", "*"), Reason::Defect, INSIDE),
    stays(Some(ApiKey::Fetch), "limits/negative*", "responses*", ("*", "*"), Reason::Defect, INSIDE),
    stays(
        Some(ApiKey::IncrementalAlterConfigs),
        "topics/operation-*",
        "responses[*].error_code",
        ("UnknownServerError", "*"),
        Reason::Defect,
        INSIDE,
    ),
    stays(
        Some(ApiKey::IncrementalAlterConfigs),
        "others/broker-min-isr-of-one",
        "responses[*]*",
        ("*", "*"),
        Reason::Absent,
        ELR,
    ),
    stays(
        Some(ApiKey::ListOffsets),
        "times/highest-after*",
        "topics[*]*",
        ("*", "*"),
        Reason::Design,
        "Kafka returns a record that DeleteRecords removed. Highwater returns nothing below the log start.",
    ),
    stays(
        Some(ApiKey::DescribeLogDirs),
        "sizes/*",
        "*.partition_size",
        ("*", "*"),
        Reason::Design,
        "Each segment starts with an internal entry of 31 bytes.",
    ),
    stays(
        Some(ApiKey::DescribeTopicPartitions),
        "pages/illegal-empty",
        "topics[*]*",
        ("*", "*"),
        Reason::Defect,
        INSIDE,
    ),
    stays(
        Some(ApiKey::Fetch),
        "limits/a-batch-and-a-half",
        "*",
        ("{cut: *", "absent"),
        Reason::Design,
        "Highwater sends only whole batches. Kafka adds the beginning of the next one, which every client ignores.",
    ),
    stays(
        Some(ApiKey::Produce),
        "batches/length-highest",
        "responses[*].error_code",
        ("UnknownServerError", "*"),
        Reason::Defect,
        INSIDE,
    ),
    stays(Some(ApiKey::Produce), "batches/codec-5", "responses[*]*", ("*", "*"), Reason::Defect, INSIDE),
    stays(Some(ApiKey::Produce), "batches/codec-7", "responses[*]*", ("*", "*"), Reason::Defect, INSIDE),
    stays(
        Some(ApiKey::Produce),
        "settings/recompressed-that-is-none",
        "responses[*]*",
        ("*", "*"),
        Reason::Defect,
        INSIDE,
    ),
    stays(Some(ApiKey::Produce), "contents/*-that-is-none", "responses[*]*", ("*", "*"), Reason::Design, HEADER),
    stays(Some(ApiKey::Produce), "contents/count-*", "responses[*]*", ("*", "*"), Reason::Design, HEADER),
    stays(Some(ApiKey::Produce), "contents/record-*", "responses[*]*", ("*", "*"), Reason::Design, HEADER),
    stays(
        Some(ApiKey::Produce),
        "contents/delete-horizon",
        "responses[*].*",
        ("*", "*"),
        Reason::Design,
        "Only compaction may set the time at which a tombstone is removed. If producers could, deletions might get lost.",
    ),
    stays(
        Some(ApiKey::Produce),
        "transactions/marker-with-an-id",
        "responses[*]*",
        ("*", "*"),
        Reason::Design,
        "Clients must not write transaction markers. Kafka's error makes them try again.",
    ),
    stays(Some(ApiKey::EndTxn), "ends/nothing-committed", "*", ("*", "*"), Reason::Design, EMPTY_COMMIT),
    stays(
        Some(ApiKey::EndTxn),
        "ends/abort-otherwise",
        "error_code",
        ("InvalidTxnState", "ProducerFenced"),
        Reason::Design,
        LATE_COMMIT,
    ),
    stays(
        Some(ApiKey::InitProducerId),
        "in-state/open-by-current",
        "*",
        ("*", "*"),
        Reason::Design,
        "The request waits until the open transaction is aborted. Kafka lets the client ask again, which sarama does not.",
    ),
    stays(
        Some(ApiKey::InitProducerId),
        "in-state/open-by-*",
        "error_code",
        ("ConcurrentTransactions", "*Producer*"),
        Reason::Design,
        "A fenced producer cannot abort the transaction of its successor.",
    ),
    stays(
        Some(ApiKey::InitProducerId),
        "in-state/*-new-epoch-by-previous",
        "producer_epoch",
        ("2", "3"),
        Reason::Design,
        "A producer that was restored from a checkpoint gets an epoch that its predecessor does not have.",
    ),
    stays(
        Some(ApiKey::EndTxn),
        "*-in-state/*-new-epoch-by-previous",
        "error_code",
        ("*Producer*", "0"),
        Reason::Design,
        "Flink repeats the end of a transaction with the older protocol after a restart. It gets the answer of the first time.",
    ),
    stays(Some(ApiKey::EndTxn), "*-in-state/committed-by-previous", "*", ("*", "*"), Reason::Design, NO_RETRY),
    stays(Some(ApiKey::EndTxn), "*-in-state/aborted-by-previous", "*", ("*", "*"), Reason::Design, NO_RETRY),
    stays(
        Some(ApiKey::EndTxn),
        "commit-in-state/*-by-current",
        "error_code",
        ("InvalidTxnState", "0"),
        Reason::Design,
        EMPTY_COMMIT,
    ),
    stays(
        Some(ApiKey::EndTxn),
        "commit-in-state/*-by-current",
        "producer_*",
        ("-1", "*"),
        Reason::Design,
        EMPTY_COMMIT,
    ),
    stays(
        Some(ApiKey::EndTxn),
        "commit-in-state/aborted-new-epoch-by-previous",
        "error_code",
        ("InvalidTxnState", "ProducerFenced"),
        Reason::Design,
        LATE_COMMIT,
    ),
    stays(
        Some(ApiKey::Produce),
        "in-*",
        "*.log_start_offset",
        ("-1", "0"),
        Reason::Design,
        "A batch that is rejected because of its transaction gets the log start, as other rejected batches do.",
    ),
    stays(
        Some(ApiKey::WriteTxnMarkers),
        "markers/live-*",
        "*.error_code",
        ("0", "TransactionCoordinatorFenced"),
        Reason::Design,
        "Only its coordinator ends a transaction that it knows, so that all partitions get the same result.",
    ),
    stays(
        Some(ApiKey::DescribeProducers),
        "transactions/*-new-epoch",
        "*.last_timestamp",
        ("now", "-1"),
        Reason::Design,
        "The time is that of the last batch of the current epoch, like the sequence number. Markers do not count.",
    ),
    stays(Some(ApiKey::AlterConfigs), "others/broker-*", "responses[*]*", ("InvalidConfig", "0"), Reason::Absent, ELR),
    stays(
        Some(ApiKey::AlterConfigs),
        "others/broker-*",
        "responses[*].error_message",
        ("*", "null"),
        Reason::Absent,
        ELR,
    ),
    stays(
        Some(ApiKey::DeleteTopics),
        "by-id/by-name-twice-and-by-id",
        "responses[*]",
        ("{*", "absent"),
        Reason::Defect,
        "Kafka deletes the topic although the request is ambiguous, and reports both the deletion and an error.",
    ),
    stays(
        Some(ApiKey::OffsetFetch),
        "consumer/no-member-with-*",
        "groups[*].error_code",
        ("UnknownServerError", "UnknownMemberId"),
        Reason::Defect,
        INSIDE,
    ),
    stays(Some(ApiKey::DescribeGroups), "described/twice", "groups[*#2]", ("{*", "absent"), Reason::Design, ONCE),
    stays(Some(ApiKey::OffsetFetch), "*twice", "*#2]", ("{*", "absent"), Reason::Design, ONCE),
    stays(
        Some(ApiKey::ConsumerGroupDescribe),
        "described/twice",
        "groups[*#2]",
        ("{*", "absent"),
        Reason::Design,
        ONCE,
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[allow.everyone.if.no.acl.found].*",
        ("*", "*"),
        Reason::Design,
        "Kafka's own list lacks this setting, so it shows it as an unknown secret.",
    ),
    stays(
        Some(ApiKey::DescribeUserScramCredentials),
        "rights/*",
        "",
        ("silent", "{*"),
        Reason::Defect,
        "Kafka never answers a client that lacks the right.",
    ),
    stays(
        Some(ApiKey::OffsetForLeaderEpoch),
        "rights/all-but-0",
        "topics[*].partitions[*].*",
        ("*", "*"),
        Reason::Absent,
        "Kafka's brokers use this key, too, and then need CLUSTER_ACTION instead of DESCRIBE. Highwater's do not.",
    ),
    stays(
        Some(ApiKey::AlterClientQuotas),
        "alter/two-users",
        "entries[*].*",
        ("*", "*"),
        Reason::Design,
        "Kafka changes the quota of the last user that an entity names. Highwater rejects an entity with two.",
    ),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn patterns_match_as_a_whole() {
        for (pattern, text, fits) in [
            ("", "", true),
            ("", "a", false),
            ("*", "", true),
            ("*", "anything", true),
            ("a*c", "abc", true),
            ("a*c", "abcd", false),
            ("topics[*].error_code", "topics[~a].error_code", true),
            ("topics[*].error_code", "topics[~a].name", false),
            ("a*b*a", "ab", false),
        ] {
            assert_eq!(matches(pattern, text), fits, "{pattern} and {text}");
        }
    }
}
