//! A mirrored partition that this node leads, and what can interrupt its copying.

use std::sync::{Arc, Weak};

use highwater_core::data::mirror::{MirrorRequest, Position, Stop, StopReason};
use highwater_core::data::{self, Reply};
use highwater_node::narrow_reply;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::LeaderEpoch;
use highwater_protocol::mirror::CopyState;
use tokio::time::Instant;
use uuid::Uuid;

use crate::mirror::progress::Progress;
use crate::mirror::service::Mirrors;

/// A mirrored partition that this node leads, valid for one Raft term and one revision of the mirror.
pub(super) struct LedPartition {
    pub(super) topic: Arc<str>,
    pub(super) index: i32,
    /// The id of the source's topic, or nil if the source has no ids.
    pub(super) source_id: Uuid,
    /// The leader epoch that the source has last named.
    pub(super) source_epoch: i32,
    pub(super) term: LeaderEpoch,
    pub(super) progress: Arc<Progress>,
    /// Alive for as long as the supervisor wants the partition copied.
    pub(super) wanted: Weak<()>,
    /// The failures since the last fetch that worked.
    pub(super) failures: u32,
    /// Since when the source cluster has reported that the topic does not exist.
    pub(super) gone_since: Option<Instant>,
}

/// Why copying of a mirrored partition was interrupted.
#[derive(Clone, Debug)]
pub(super) enum CopyFailure {
    /// The failure may be temporary.
    Retry(String),
    /// The source does not have the topic. A broker with old metadata says that, too.
    Gone(String),
    /// The failure is permanent.
    Stop(Stop),
}

impl From<Stop> for CopyFailure {
    fn from(stop: Stop) -> Self {
        Self::Stop(stop)
    }
}

impl LedPartition {
    pub(super) fn is_wanted(&self) -> bool {
        self.wanted.strong_count() > 0
    }

    /// Sets the partition's reported copy state, unless a newer job has taken over the partition.
    pub(super) fn set_state(&self, state: CopyState, error: Option<&str>) {
        if self.is_wanted() {
            self.progress.set_state(state, error);
        }
    }

    pub(super) fn show(&self, failure: &CopyFailure) {
        let (state, why) = match failure {
            CopyFailure::Retry(why) => (CopyState::Retrying, why),
            CopyFailure::Gone(why) => (CopyState::SourceDeleted, why),
            CopyFailure::Stop(stop) => (state_after(stop.reason()), &stop.message),
        };
        self.set_state(state, Some(why));
    }

    /// Submits a request at once. The future waits until it is committed.
    pub(super) fn submit(
        &self,
        mirrors: &Mirrors,
        request: MirrorRequest,
    ) -> impl Future<Output = Result<Reply, CopyFailure>> + use<> {
        let reply = mirrors.cluster.act(|actions| {
            self.progress.replica.submit(data::Request::Mirror(self.term, request), mirrors.cluster.clock(), actions)
        });
        async move {
            match reply.await {
                Ok(Reply::Rejected { message, .. }) => {
                    Err(CopyFailure::Retry(format!("cannot append here: {message}")))
                }
                Ok(reply) => Ok(reply),
                Err(rejection) => Err(CopyFailure::Retry(format!("cannot append here: {rejection}"))),
            }
        }
    }

    /// Returns the mirror's position in the log, including all requests that were submitted before.
    pub(super) async fn position(&self, mirrors: &Mirrors) -> Result<Position, CopyFailure> {
        let reply = self.submit(mirrors, MirrorRequest::Position).await?;
        let position: Box<Position> =
            narrow_reply(reply).map_err(|error| CopyFailure::Retry(format!("cannot append here: {error}")))?;
        self.progress.set_missed_offsets(position.missed_offsets);
        self.progress
            .begin_with_lag(position.last_complete().map_or(0, |at| mirrors.cluster.clock().best_guess().0 - at.0));
        Ok(*position)
    }

    /// Checks that this node and the others have disk space for records of this size, and counts them against it.
    pub(super) fn check_disk_space(&self, mirrors: &Mirrors, bytes: usize) -> Result<(), CopyFailure> {
        let Err(why) = mirrors.cluster.node().admit_records(self.progress.replica.key(), bytes as u64) else {
            return Ok(());
        };
        let advice = "A mirrored topic follows the retention of its source: use `mirror alter --tier`, or leave it out with --topics and delete it";
        Err(CopyFailure::Retry(format!("{}. {advice}", why.trim_end_matches('.'))))
    }
}

fn state_after(reason: StopReason) -> CopyState {
    match reason {
        StopReason::Failed => CopyState::Failed,
        StopReason::Diverged => CopyState::Diverged,
        StopReason::SourceDeleted => CopyState::SourceDeleted,
        StopReason::Stale => CopyState::Stale,
    }
}

/// Checks the error code in an answer of the source.
pub(super) fn check_code(code: i16) -> Result<(), CopyFailure> {
    match ErrorCode::from_number(code) {
        ErrorCode::None => Ok(()),
        ErrorCode::TopicAuthorizationFailed => Err(CopyFailure::Retry(
            "the source denies access: allow the mirror's user to read the topic there".to_owned(),
        )),
        code => Err(CopyFailure::Retry(format!("the source answers {code}"))),
    }
}
