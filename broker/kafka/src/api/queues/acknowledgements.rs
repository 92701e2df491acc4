//! What ShareFetch and ShareAcknowledge share: the checks of a request, its acknowledgements, and new leaders.

use std::collections::BTreeMap;

use futures_util::FutureExt as _;
use futures_util::future::BoxFuture;
use highwater_core::queue::{LockTime, Origin, QueueError, Settlement, Verdict};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::queue::AcknowledgeType;
use highwater_services::queue::ShareSession;
use tokio::time::Instant;

use super::{check_group, invalid, open};
use crate::api::leaders::changing::new_leader;
use crate::api::request::RequestContext;
use crate::api::request::rights::Rights;

/// Longest member id, in bytes: a UUID with hyphens.
const MAX_MEMBER_ID_BYTES: usize = 36;

/// A share consumer's acknowledgement of the offsets from `first` to `last`.
pub(super) struct AcknowledgedRange {
    pub(super) first: i64,
    pub(super) last: i64,
    /// One acknowledgement type for all offsets, or one for each.
    pub(super) types: Vec<i8>,
}

/// Share acknowledgements that were applied in memory, with a future per partition that completes when they are
/// durable.
pub(super) struct Acknowledgements(BTreeMap<PartitionId, BoxFuture<'static, Result<(), QueueError>>>);

/// Checks that the client may use the share group, and that its member id is valid. Returns the group id and the member
/// id.
pub(super) fn check_member<'a>(
    rights: &Rights<'_>,
    group: Option<&'a str>,
    member: Option<&'a str>,
) -> Result<(&'a str, &'a str), QueueError> {
    check_group(rights, group)?;
    let member = member.filter(|member| (1..=MAX_MEMBER_ID_BYTES).contains(&member.len()));
    group.zip(member).ok_or_else(|| invalid(format!("a member id has 1 to {MAX_MEMBER_ID_BYTES} characters")))
}

/// Returns the error for a share session's error code, with a message that says what to do.
pub(super) fn session_error(code: ErrorCode) -> QueueError {
    let message = match code {
        ErrorCode::ShareSessionLimitReached => "this node has group.share.max.share.sessions sessions: try again later",
        ErrorCode::ShareSessionNotFound => "the member has no share session on this node: open one with epoch 0",
        _ => "the epoch is not the next one of the share session: open a new one with epoch 0",
    };
    QueueError::new(code, message)
}

/// Returns the leader to report with a partition's error, or `None` if `code` does not indicate a leader change. Waits
/// for the new leader, and returns its node id and epoch, or -1 for both if there is none by `until`.
pub(super) async fn leader_for(
    context: &RequestContext,
    (topic_id, partition): PartitionId,
    code: i16,
    until: Instant,
) -> Option<(i32, i32)> {
    let has_moved =
        matches!(ErrorCode::from_number(code), ErrorCode::NotLeaderOrFollower | ErrorCode::FencedLeaderEpoch);
    if !has_moved {
        return None;
    }
    let leader = new_leader(&context.server, "", topic_id, partition, until).await;
    Some(leader.map_or((-1, -1), |leader| (leader.node_id, leader.epoch.0)))
}

impl Acknowledgements {
    /// Applies the acknowledgements of each partition atomically. A partition may be named more than once.
    pub(super) fn submit(
        rights: &Rights<'_>,
        session: &ShareSession,
        named: impl Iterator<Item = (PartitionId, Vec<AcknowledgedRange>)>,
        may_renew: bool,
    ) -> Self {
        let mut by_partition: BTreeMap<PartitionId, Vec<AcknowledgedRange>> = BTreeMap::new();
        for (partition, batches) in named.filter(|(_, batches)| !batches.is_empty()) {
            by_partition.entry(partition).or_default().extend(batches);
        }

        let mut saves = BTreeMap::new();
        for (partition, batches) in by_partition {
            let submitted = open(rights, &session.group, partition, Origin::Members).and_then(|queue| {
                let settlements = settlements(&batches, may_renew)?;
                session.note_acknowledged(ended_locks(&settlements));
                Ok(queue.settle(session.holder, settlements))
            });
            let saved = async move { submitted?.await.map_err(for_share_consumer) };
            saves.insert(partition, saved.boxed());
        }
        Self(saves)
    }

    /// Waits until all acknowledgements are saved or have failed, and keeps their results.
    pub(super) async fn wait(&mut self) {
        for saved in self.0.values_mut() {
            let result = saved.as_mut().await;
            *saved = std::future::ready(result).boxed();
        }
    }

    pub(super) async fn results(self) -> BTreeMap<PartitionId, Result<(), QueueError>> {
        let mut results = BTreeMap::new();
        for (partition, saved) in self.0 {
            results.insert(partition, saved.await);
        }
        results
    }
}

/// Replaces error codes that Java's share consumer would treat as its own failure.
pub(super) fn for_share_consumer(error: QueueError) -> QueueError {
    match error.code {
        ErrorCode::GroupIdNotFound | ErrorCode::PolicyViolation => {
            QueueError { code: ErrorCode::UnknownServerError, ..error }
        }
        _ => error,
    }
}

/// Checks the batches of one partition, and returns a settlement for each stretch of offsets with the same type.
fn settlements(batches: &[AcknowledgedRange], may_renew: bool) -> Result<Vec<Settlement>, QueueError> {
    let mut settlements = Vec::new();
    let mut previous = -1;
    for &AcknowledgedRange { first, last, ref types } in batches {
        if first > last || first <= previous {
            return Err(invalid(format!("offsets {first} to {last} are not in ascending order")));
        }
        if types.len() != 1 && types.len() as u64 != last.abs_diff(first) + 1 {
            return Err(invalid(format!("offsets {first} to {last} have {} acknowledgement types", types.len())));
        }
        previous = last;

        let mut next = first;
        for same in types.chunk_by(|kind, other| kind == other) {
            let end = if types.len() == 1 { last } else { next.saturating_add_unsigned(same.len() as u64 - 1) };
            settlements.push(Settlement { first: next, last: end, verdict: verdict(same[0], may_renew)? });
            next = end.saturating_add(1);
        }
    }
    Ok(settlements)
}

/// Returns the number of records whose locks these settlements end.
fn ended_locks(settlements: &[Settlement]) -> u64 {
    let ending = settlements.iter().filter(|settlement| !matches!(settlement.verdict, Verdict::Renew(_)));
    let records = ending.map(|settlement| settlement.last.abs_diff(settlement.first).saturating_add(1));
    records.fold(0, u64::saturating_add)
}

fn verdict(number: i8, may_renew: bool) -> Result<Verdict, QueueError> {
    match AcknowledgeType::from_number(number) {
        Some(AcknowledgeType::Gap) => Ok(Verdict::Gap),
        Some(AcknowledgeType::Accept) => Ok(Verdict::Done),
        Some(AcknowledgeType::Release) => Ok(Verdict::Release { delay_ms: None, reason: "released".to_owned() }),
        Some(AcknowledgeType::Reject) => Ok(Verdict::Reject("rejected".to_owned())),
        Some(AcknowledgeType::Renew) if may_renew => Ok(Verdict::Renew(LockTime::OfGroup)),
        Some(AcknowledgeType::Renew) => Err(invalid("only a request with IsRenewAck renews locks")),
        Some(AcknowledgeType::GiveBack) => Ok(Verdict::Return),
        Some(AcknowledgeType::Resend | AcknowledgeType::Discard) | None => {
            Err(invalid(format!("unknown acknowledgement type {number}")))
        }
    }
}
