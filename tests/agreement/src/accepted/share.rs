//! The differences of share groups that stay.

use highwater_protocol::api::ApiKey;

use super::{Accepted, INSIDE, ONCE, Reason, stays};

const HEARTBEAT: Option<ApiKey> = Some(ApiKey::ShareGroupHeartbeat);
const DESCRIBE: Option<ApiKey> = Some(ApiKey::ShareGroupDescribe);
const FETCH: Option<ApiKey> = Some(ApiKey::ShareFetch);
const ACKNOWLEDGE: Option<ApiKey> = Some(ApiKey::ShareAcknowledge);
const OFFSETS: Option<ApiKey> = Some(ApiKey::DescribeShareGroupOffsets);
const ALTER: Option<ApiKey> = Some(ApiKey::AlterShareGroupOffsets);
const DELETE: Option<ApiKey> = Some(ApiKey::DeleteShareGroupOffsets);
const ANY: (&str, &str) = ("*", "*");

const EMPTY_ID: &str = "If the group id is empty, Kafka returns `SHARE_SESSION_NOT_FOUND` for ShareFetch and \
    ShareAcknowledge, and Highwater returns `INVALID_REQUEST`. For DescribeShareGroupOffsets, Kafka returns an empty \
    result, and Highwater returns an error.";
const OVERLAP: &str = "Both brokers reject a request in which two acknowledgement batches contain the same \
    offset. Kafka returns `INVALID_RECORD_STATE`, and Highwater returns `INVALID_REQUEST`.";
const NO_EPOCH: &str = "Both brokers return leader epoch 0 until the partition's leader has saved the share \
    group's state. In Kafka, 0 is the epoch of the partition's first leader. In Highwater, no leader has epoch 0.";
const DENIED: &str = "If the client lacks a permission, both brokers return the same error code. Kafka adds \
    an error message, and Highwater does not.";
const RANGES: &str = "Both brokers acquire the same records for the consumer. Kafka may list adjacent offset \
    ranges separately. Highwater merges them into one range.";

const fn design(
    key: Option<ApiKey>,
    cases: &'static str,
    path: &'static str,
    says: (&'static str, &'static str),
    words: &'static str,
) -> Accepted {
    stays(key, cases, path, says, Reason::Design, words)
}

/// A case in which Kafka's handler fails.
const fn fails(key: Option<ApiKey>, cases: &'static str) -> Accepted {
    stays(key, cases, "*", ANY, Reason::Defect, INSIDE)
}

pub(super) const ACCEPTED: &[Accepted] = &[
    stays(
        Some(ApiKey::FindCoordinator),
        "share/share-coordinator",
        "coordinators[*]",
        ANY,
        Reason::Absent,
        "A client asks for a share coordinator (key type 2), and Kafka returns one. Highwater returns \
        `INVALID_REQUEST`, because it has no share coordinators. In Highwater, the group coordinator stores the \
        state of a share group.",
    ),
    design(
        HEARTBEAT,
        "first/new-topic",
        "assignment.topic_partitions",
        ("0 elements", "1 elements"),
        "Kafka assigns the partitions of a new topic in a later heartbeat, 5 s after the member joins. Highwater \
        assigns them in the response to the first heartbeat.",
    ),
    design(
        HEARTBEAT,
        "epochs/previous",
        "assignment",
        ("null", "{*"),
        "A member sends a heartbeat with its previous member epoch, which means that it missed a response. Kafka \
        returns no assignment. Highwater sends the member's assignment again.",
    ),
    design(DESCRIBE, "described/twice", "groups[*#2]", ("{*", "absent"), ONCE),
    design(
        DESCRIBE,
        "absent/emptied-and-absent",
        "groups[*].assignment_epoch",
        ANY,
        "When the last member leaves a group, Kafka raises the assignment epoch to the group epoch. Highwater keeps \
        the old assignment epoch, because it computes no assignment until a member joins.",
    ),
    design(FETCH, "rejected/group-without-name", "error_code", ("ShareSessionNotFound", "InvalidRequest"), EMPTY_ID),
    design(
        ACKNOWLEDGE,
        "rejected/group-without-name",
        "error_code",
        ("ShareSessionNotFound", "InvalidRequest"),
        EMPTY_ID,
    ),
    design(OFFSETS, "absent/group-without-name", "groups[].error_*", ANY, EMPTY_ID),
    design(FETCH, "states/sharing-an-offset", "*error_code", ("InvalidRecordState", "InvalidRequest"), OVERLAP),
    design(ACKNOWLEDGE, "states/sharing-an-offset", "*error_code", ("InvalidRecordState", "InvalidRequest"), OVERLAP),
    design(OFFSETS, "rights/*", "*error_message", ("*", "null"), DENIED),
    design(ALTER, "rights/*", "*error_message", ("*", "null"), DENIED),
    design(DELETE, "rights/*", "*error_message", ("*", "null"), DENIED),
    design(
        ALTER,
        "rights/*",
        "responses[*].topic_id",
        ("id:*", "00000000-*"),
        "If the client may not read a topic, Kafka still returns the topic's id. Highwater returns an id of all \
        zeros, so that the client cannot tell whether the topic exists.",
    ),
    design(
        FETCH,
        "window/first-record-unfinished",
        "responses",
        ("0 elements", "1 elements"),
        "`share.partition.max.record.locks` limits the records that a share group has in flight in a partition. Kafka \
        counts every record from the oldest unfinished record onwards, so one stuck record can stop delivery. \
        Highwater counts only the unfinished records, and keeps delivering.",
    ),
    design(
        FETCH,
        "bad-records/offsets-and-counts-with-limit-2",
        "*",
        ANY,
        "With `share.delivery.count.limit=2`, Kafka delivers several records together on their last attempt. \
        Highwater delivers each record separately on its last attempt, so that one bad record cannot make other \
        records fail.",
    ),
    fails(FETCH, "*/unknown-topic"),
    fails(FETCH, "partitions/id-of-zeros"),
    fails(FETCH, "record-limit/unknown-mode"),
    fails(ACKNOWLEDGE, "mistakes/unknown-topic"),
    fails(OFFSETS, "absent/no-partitions"),
    fails(OFFSETS, "absent/unknown-partition"),
    fails(ALTER, "rejected/negative-partition"),
    design(
        FETCH,
        "partitions/not-subscribed",
        "responses[*",
        ANY,
        "A member fetches from a topic that its share group does not subscribe to. Kafka returns \
        `UNKNOWN_SERVER_ERROR`, because only a heartbeat initializes the group's state for a partition. Highwater \
        initializes that state on the first fetch, and serves the request.",
    ),
    design(FETCH, "record-limit/across-batches", "*acquired_records[*", ANY, RANGES),
    design(FETCH, "record-limit/small-batch-size", "*acquired_records[*", ANY, RANGES),
    stays(
        FETCH,
        "odd-limits/no-batch-size",
        "*acquired_records[*",
        ANY,
        Reason::Defect,
        "If the request has a batch size of 0, Kafka returns an extra range of acquired records whose last offset is \
        below its first offset. Highwater returns only valid ranges.",
    ),
    design(
        FETCH,
        "transactions/*-markers",
        "",
        ("2 elements", "0 elements"),
        "Kafka includes the offsets of transaction markers in the acquired records, and the client acknowledges them \
        as gaps. Highwater skips the markers, so the client never acquires them.",
    ),
    design(
        ACKNOWLEDGE,
        "*/letter-*",
        "__dlq_errors_message",
        ANY,
        "Both brokers put the reason for a failure into the header `__dlq.errors.message` of a dead letter. \
        Highwater's wording differs from Kafka's.",
    ),
    design(
        ACKNOWLEDGE,
        "*/letter-*",
        "__dlq_errors_*",
        ("absent", "*"),
        "Highwater adds headers to a dead letter that Kafka does not write. `__dlq.errors.topic.id` holds the id of \
        the original topic, and `__dlq.errors.copy` says whether the dead letter contains a copy of the record. \
        Highwater needs both to [resend the record](../build/dead-letters.md#resend-from-the-topic).",
    ),
    design(
        ACKNOWLEDGE,
        "copies/letter-*",
        "own",
        ("absent", "*"),
        "When a dead letter contains a copy of the failed record, Kafka drops the record's original headers. \
        Highwater keeps them. (`own` is the name of such a header in the test.)",
    ),
    design(
        Some(ApiKey::IncrementalAlterConfigs),
        "letters/*",
        "responses[*].error_*",
        ANY,
        "A client sets `errors.deadletterqueue.topic.name` to a name that is invalid or lacks the required prefix \
        (`dlq.` by default). Kafka accepts the setting, and then writes no dead letters. Highwater returns \
        `INVALID_CONFIG`.",
    ),
    design(OFFSETS, "*", "*.leader_epoch", ("epoch-1", "epoch-2"), NO_EPOCH),
    design(
        OFFSETS,
        "progress/*",
        "*.start_offset",
        ANY,
        "Kafka returns the start offset that it last saved, which can be out of date until the next acknowledgement. \
        Highwater returns the current start offset.",
    ),
    stays(
        ALTER,
        "rejected/after-offset-100",
        "*.lag",
        ("-97", "0"),
        Reason::Defect,
        "If you set a share group's start offset beyond the end of the partition, Kafka then reports a negative lag. \
        Highwater reports a lag of 0.",
    ),
    design(
        ALTER,
        "rejected/*offset--2",
        "*",
        ANY,
        "Kafka accepts and stores a start offset below -1. Highwater rejects such an offset, because it has no \
        meaning.",
    ),
    design(
        DELETE,
        "deleted/*",
        "responses[*].topic_id",
        ("00000000-*", "id:*"),
        "If a topic exists but the group has no offsets for it, Kafka returns a topic id of all zeros. Highwater \
        returns the topic's actual id.",
    ),
];
