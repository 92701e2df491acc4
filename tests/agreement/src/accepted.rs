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
        words: "Kafka 4.4 no longer supports these versions, and closes the connection. Highwater answers them, \
            because Kafka 3.9 did and older clients still send them.",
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

/// Both reject a batch, and only Highwater names the reason.
const fn undecodable(cases: &'static str) -> Accepted {
    let says = ("UnknownServerError", "InvalidRecord");
    stays(Some(ApiKey::Produce), cases, "*error_code", says, Reason::Defect, UNDECODABLE)
}

/// Only Highwater rejects a malformed batch.
const fn unchecked(cases: &'static str) -> Accepted {
    stays(Some(ApiKey::Produce), cases, "*", ("*", "*"), Reason::Defect, UNCHECKED)
}

const ALL: RangeInclusive<i16> = i16::MIN..=i16::MAX;
const EMPTY_COMMIT: &str = "A producer commits a transaction that contains no partitions, with EndTxn v5. Kafka \
    returns `INVALID_TXN_STATE`. Highwater accepts the commit, just as it accepts the abort of an empty transaction.";
const LATE_COMMIT: &str = "A producer sends a commit with EndTxn v5 after the broker has aborted the transaction. \
    Kafka returns `INVALID_TXN_STATE`. Highwater returns `PRODUCER_FENCED`, because Kafka Streams can recover from \
    that error.";
const NO_RETRY: &str = "A fenced producer sends EndTxn v5 after the producer that replaced it has ended a \
    transaction. Kafka treats the request as a retry: it returns either `INVALID_TXN_STATE`, or success with the new \
    producer's epoch. Highwater returns `PRODUCER_FENCED`.";
const ONCE: &str = "If a request names the same group or partition several times, Kafka repeats it in the \
    response. Highwater lists it once, so that a short request cannot use an unlimited amount of memory.";
const STRICT: &str = "The protocol requires tagged fields in ascending order of their tags. If a request \
    repeats a tag or has tags out of order, Kafka still answers it. Highwater closes the connection.";
const UNSERVED: &str = "Kafka lists some APIs that Highwater does not implement. Highwater lists only the \
    [APIs that it serves](../build/kafka-clients.md#apis).";
const INSIDE: &str = "Kafka fails with an internal exception on some unusual requests. It then returns \
    `UNKNOWN_SERVER_ERROR`, or does not answer. Highwater either serves the request or returns a specific error. For \
    example, Highwater returns `UNKNOWN_TOPIC_ID` if Metadata asks for a topic id of all zeros. If Fetch or \
    ListOffsets has an unknown isolation level, Highwater uses `read_uncommitted`. The other requests that make \
    Kafka fail are:<br>Fetch with a negative byte limit<br>IncrementalAlterConfigs with an unknown \
    operation<br>DescribeTopicPartitions with an empty topic name<br>Produce with an impossible batch length, or \
    with an unknown or wrong compression codec<br>OffsetFetch with a member epoch but no member id<br>ShareFetch or \
    ShareAcknowledge with an unknown topic id<br>ShareFetch with an unknown acquire \
    mode<br>DescribeShareGroupOffsets with an unknown partition or an empty list of \
    partitions<br>AlterShareGroupOffsets with a negative partition number";
const UNDECODABLE: &str = "Both brokers reject a batch with damaged compressed data, and a compressed batch whose \
    records have wrong offsets. Kafka often returns `UNKNOWN_SERVER_ERROR`, after which a producer cannot tell whether \
    the batch was written. Highwater returns `INVALID_RECORD`.";
const UNCHECKED: &str = "Kafka stores two kinds of malformed records, which not all consumers can read: a compressed \
    record whose length does not match its fields, and a key or value whose length is below -1. Highwater returns \
    `INVALID_RECORD`.";
const RENUMBERED: &str = "Both brokers accept an uncompressed batch whose records have wrong offsets. Kafka stores \
    those offsets, so consumers may skip records or see an offset twice. Highwater corrects them.";
const ELR: &str = "Kafka's Eligible Leader Replicas (ELR) feature sets a cluster-wide \
    `min.insync.replicas`, which DescribeConfigs reports as a dynamic default. Kafka also returns `INVALID_CONFIG` \
    if you set `min.insync.replicas` for a single broker. Highwater has no ELR. It reports the built-in default, and \
    it lets you set the value for a single broker.";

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
        "Highwater lists additional APIs for nodes, events, consumer lag, queues and subscriptions. Their API keys \
        start at 32000. Kafka does not have these APIs.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "api_keys[*].min_version",
        ("*", "0"),
        Reason::OldVersion,
        "For the APIs in the previous row, Highwater advertises a lower minimum version than Kafka 4.4 does.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "api_keys[*].min_version",
        ("2", "1"),
        Reason::OldVersion,
        "For the APIs in the previous row, Highwater advertises a lower minimum version than Kafka 4.4 does.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "supported_features",
        ("*", "0 elements"),
        Reason::Design,
        "Kafka lists supported features in ApiVersions v3 and later. Highwater returns an empty list in v3, and lists \
        its features in v4 and later. Highwater's features have a minimum level of 0, which old Java clients reject.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "finalized_features[*]",
        ("{*", "absent"),
        Reason::NotYet,
        "Kafka lists all of its versioned features, such as `metadata.version`. Highwater has only three of them: \
        `group.version`, `share.version` and `transaction.version`.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "supported_features[*]",
        ("{*", "absent"),
        Reason::NotYet,
        "Kafka lists all of its versioned features, such as `metadata.version`. Highwater has only three of them: \
        `group.version`, `share.version` and `transaction.version`.",
    ),
    stays(
        Some(ApiKey::ApiVersions),
        "*",
        "*_features[highwater.version]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists the feature `highwater.version`, which Kafka does not have. Its \
        [level](../operate/upgrade.md#feature-levels) determines the formats that Highwater uses on disk and between \
        nodes.",
    ),
    stays(
        Some(ApiKey::Metadata),
        "made/*",
        "topics[*].error_code",
        ("UnknownTopicOrPartition", "0"),
        Reason::Design,
        "A Metadata request creates a topic automatically. Kafka returns `UNKNOWN_TOPIC_OR_PARTITION` immediately, so \
        the client must ask again. Highwater waits until the topic is ready, and returns its id and partitions.",
    ),
    stays(
        Some(ApiKey::Metadata),
        "made/*",
        "topics[*].partitions",
        ("0 elements", "1 elements"),
        Reason::Design,
        "A Metadata request creates a topic automatically. Kafka returns `UNKNOWN_TOPIC_OR_PARTITION` immediately, so \
        the client must ask again. Highwater waits until the topic is ready, and returns its id and partitions.",
    ),
    stays(
        Some(ApiKey::Metadata),
        "made/*",
        "topics[*].topic_id",
        ("0000*", "id:*"),
        Reason::Design,
        "A Metadata request creates a topic automatically. Kafka returns `UNKNOWN_TOPIC_OR_PARTITION` immediately, so \
        the client must ask again. Highwater waits until the topic is ready, and returns its id and partitions.",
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
        "This setting limits the size of a batch after decompression. Kafka's default is about 2 GiB. Highwater's \
        default is 256 MiB, because a batch of a few kilobytes can decompress to gigabytes, and clients do not write \
        batches above 256 MiB.",
    ),
    stays(
        None,
        "*",
        "*configs[delete.protection]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists this topic setting, which protects a topic from deletion. Kafka does not have the setting.",
    ),
    stays(
        None,
        "*",
        "*configs[compaction.keep.last.record]",
        ("absent", "{*"),
        Reason::Design,
        "Kafka always keeps the last record of a partition, even if it is an expired tombstone. Highwater's compaction \
        may remove that record, unless you turn on this topic setting. Kafka does not have the setting.",
    ),
    stays(
        None,
        "*",
        "*configs[delivery.delay.enable]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists this topic setting, which lets share groups [delay a \
        record](../build/queues.md#deliver-later) until its delivery time. Kafka does not have the setting.",
    ),
    stays(
        None,
        "*",
        "*configs[*schema.*]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these topic settings for its built-in [schema registry](../build/schemas.md). Kafka does not \
        have them.",
    ),
    stays(
        None,
        "*",
        "*configs[*.subject.name.strategy]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these topic settings for its built-in [schema registry](../build/schemas.md). Kafka does not \
        have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[registry.max.bytes]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists this broker setting, which limits the storage of its schema registry. Kafka does not have \
        the setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[remote.*]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists additional broker settings that configure the bucket for tiered storage and backups. Kafka \
        does not have them.",
    ),
    stays(
        None,
        "*",
        "*configs[errors.deadletterqueue.on.failure]",
        ("absent", "{*"),
        Reason::Design,
        "If a [dead letter](../build/queues.md#keep-records-that-fail) cannot be written, Kafka drops it after five \
        attempts. Highwater keeps trying, unless you change this group setting to `drop`. Kafka does not have the \
        setting.",
    ),
    stays(
        None,
        "*",
        "*configs[share.order]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists this group setting, which makes a share group keep the order of each key. Kafka does not have \
        the setting.",
    ),
    stays(
        None,
        "*",
        "*configs[share.record.max.age.ms]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists this group setting, which limits the age of the records that a share group receives. Kafka \
        does not have the setting.",
    ),
    stays(
        None,
        "*",
        "*configs[share.retry.backoff.ms]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists this group setting, which makes a share group wait before it redelivers a failed record. \
        Kafka does not have the setting.",
    ),
    stays(
        None,
        "*",
        "*configs[flush.mode]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists this topic setting, which controls whether records are flushed to disk before they are \
        acknowledged. Kafka does not have the setting.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[*.replication.throttled.rate]",
        ("absent", "{*"),
        Reason::Design,
        "Both brokers accept these settings. Kafka omits them from DescribeConfigs, and Highwater lists them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[cluster.balance]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these [broker settings](configuration.md). Kafka does not have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.flush.mode]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these [broker settings](configuration.md). Kafka does not have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.free.space.floor.bytes]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these [broker settings](configuration.md). Kafka does not have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[security.enforce]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these [broker settings](configuration.md). Kafka does not have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.journal.dir]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these [broker settings](configuration.md). Kafka does not have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.journal.file.bytes]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these [broker settings](configuration.md). Kafka does not have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.unsynced.max.bytes]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these [broker settings](configuration.md). Kafka does not have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[log.scrub.bytes.per.second]",
        ("absent", "{*"),
        Reason::Design,
        "Highwater lists these [broker settings](configuration.md). Kafka does not have them.",
    ),
    stays(
        Some(ApiKey::DescribeConfigs),
        "brokers/*",
        "results[*].configs[super.users]",
        ("absent", "{*"),
        Reason::Design,
        "Both brokers use `super.users`. Kafka omits it from DescribeConfigs, and Highwater lists it.",
    ),
    stays(
        Some(ApiKey::CreateTopics),
        "configs/preallocate=TRUE",
        "topics[*].configs[*].value",
        ("*TRUE*", "*true*"),
        Reason::Design,
        "In its answer to CreateTopics, Kafka repeats a setting as the client has spelled it. Highwater returns the \
        canonical value, as both brokers do in DescribeConfigs.",
    ),
    stays(
        Some(ApiKey::CreateTopics),
        "names/__*",
        "topics[*]*",
        ("*", "*"),
        Reason::Design,
        "Kafka lets a client create `__consumer_offsets` and `__transaction_state`. Highwater reserves these names \
        for its internal topics, and returns `INVALID_REQUEST`.",
    ),
    stays(
        Some(ApiKey::Produce),
        "batches/null",
        "",
        ("silent", "{*"),
        Reason::Defect,
        "If the records field of a Produce request is null, Kafka never answers, and the client times out. Highwater \
        returns an error.",
    ),
    stays(
        Some(ApiKey::AlterConfigs),
        "topics/twice*",
        "",
        ("silent", "{*"),
        Reason::Defect,
        "If an AlterConfigs request names a topic twice, Kafka never answers, and the client times out. Highwater \
        returns `INVALID_REQUEST`.",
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
        "A client asks for the offset with the highest timestamp after a DeleteRecords request. Kafka may return the \
        offset of a deleted record. Highwater never returns an offset below the log start offset.",
    ),
    stays(
        Some(ApiKey::DescribeLogDirs),
        "sizes/*",
        "*.partition_size",
        ("*", "*"),
        Reason::Design,
        "Highwater reports a larger partition size than Kafka does for the same records, because each of Highwater's \
        segments starts with 31 bytes of internal data.",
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
        "If the byte limit of a fetch falls inside a batch, Kafka sends the first part of that batch, and clients \
        ignore that part. Highwater sends only whole batches.",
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
    undecodable("contents/*-that-is-none"),
    undecodable("codecs/*"),
    unchecked("codecs/*-record-length-too-*"),
    unchecked("codecs/*-key-length-below-null"),
    stays(
        Some(ApiKey::Produce),
        "codecs/none-offsets-*",
        "stored",
        ("*", "*offsets 0 1 2 until*"),
        Reason::Defect,
        RENUMBERED,
    ),
    stays(
        Some(ApiKey::Produce),
        "contents/delete-horizon",
        "responses[*].*",
        ("*", "*"),
        Reason::Design,
        "A producer sends a batch with the delete horizon flag, which sets the time at which compaction removes the \
        batch's tombstones. Kafka accepts the batch. Highwater returns `INVALID_RECORD`, because consumers could \
        miss a deletion if its tombstone were removed too early.",
    ),
    stays(
        Some(ApiKey::Produce),
        "transactions/marker-with-an-id",
        "responses[*]*",
        ("*", "*"),
        Reason::Design,
        "Both brokers reject a transaction marker (a control batch) from a client. Kafka returns \
        `NOT_ENOUGH_REPLICAS`, which makes the client retry. Highwater returns `INVALID_RECORD`, which does not.",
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
        "A producer sends InitProducerId while its transaction is open, so the broker aborts that transaction. Kafka \
        returns `CONCURRENT_TRANSACTIONS`, and expects the client to retry. Highwater waits for the abort and then \
        returns success, because the Go client sarama does not retry.",
    ),
    stays(
        Some(ApiKey::InitProducerId),
        "in-state/open-by-*",
        "error_code",
        ("ConcurrentTransactions", "*Producer*"),
        Reason::Design,
        "A producer sends InitProducerId with a wrong epoch while a transaction is open. Kafka returns \
        `CONCURRENT_TRANSACTIONS`. Highwater returns `PRODUCER_FENCED` (`INVALID_PRODUCER_EPOCH` in v3), so that a \
        fenced producer cannot abort the transaction of the producer that replaced it.",
    ),
    stays(
        Some(ApiKey::InitProducerId),
        "in-state/*-new-epoch-by-previous",
        "producer_epoch",
        ("2", "3"),
        Reason::Design,
        "A producer that was restored from a checkpoint sends InitProducerId with the epoch from before its last \
        EndTxn v5. Kafka returns the current epoch. Highwater returns a new epoch, so that the restored producer and \
        the original producer never share an epoch.",
    ),
    stays(
        Some(ApiKey::EndTxn),
        "*-in-state/*-new-epoch-by-previous",
        "error_code",
        ("*Producer*", "0"),
        Reason::Design,
        "A transaction has ended with EndTxn v5, which raises the producer epoch. The client then repeats the request \
        in v4 or older with the previous epoch, as Flink does after a restart. Kafka returns `PRODUCER_FENCED` \
        (`INVALID_PRODUCER_EPOCH` before v2). Highwater returns success, as it did for the first request.",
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
        "When a batch is rejected because of the state of its transaction, Kafka returns -1 as the log start offset. \
        Highwater returns the actual log start offset, as it does for other rejected batches.",
    ),
    stays(
        Some(ApiKey::WriteTxnMarkers),
        "markers/live-*",
        "*.error_code",
        ("0", "TransactionCoordinatorFenced"),
        Reason::Design,
        "A client sends a marker for a transaction that the coordinator still has open. Kafka writes the marker. \
        Highwater returns `TRANSACTION_COORDINATOR_FENCED`, because only the coordinator can ensure that all \
        partitions of the transaction get the same result.",
    ),
    stays(
        Some(ApiKey::DescribeProducers),
        "transactions/*-new-epoch",
        "*.last_timestamp",
        ("now", "-1"),
        Reason::Design,
        "After a transaction marker has raised a producer's epoch, Kafka returns the timestamp of the marker. \
        Highwater returns -1 until the producer writes a batch in the new epoch.",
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
        "A request names the same topic twice by name and once by id. Kafka deletes the topic, and returns both a \
        success and `INVALID_REQUEST` for it. Highwater returns only `INVALID_REQUEST`.",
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
        "Kafka reports this setting as sensitive and hides its value, because the setting is missing from Kafka's \
        list of known broker settings. Highwater shows the value.",
    ),
    stays(
        Some(ApiKey::DescribeUserScramCredentials),
        "rights/*",
        "",
        ("silent", "{*"),
        Reason::Defect,
        "If the client lacks permission for this request, Kafka never answers. Highwater returns an authorization \
        error.",
    ),
    stays(
        Some(ApiKey::OffsetForLeaderEpoch),
        "rights/all-but-0",
        "topics[*].partitions[*].*",
        ("*", "*"),
        Reason::Absent,
        "Kafka also answers a client that has CLUSTER_ACTION on the cluster but lacks DESCRIBE on the topic, because \
        Kafka's brokers send this request to each other. Highwater's nodes do not replicate with this request, so \
        Highwater returns `TOPIC_AUTHORIZATION_FAILED` to such a client.",
    ),
    stays(
        Some(ApiKey::AlterClientQuotas),
        "alter/two-users",
        "entries[*].*",
        ("*", "*"),
        Reason::Design,
        "If one quota entity names two users, Kafka changes the quota of the second user. Highwater returns \
        `INVALID_REQUEST`.",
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
