//! A restore, as the controller carries it out.
//!
//! A node turns a backup into numbered [`Step`]s, each small enough for one command. The image counts them, so any node can
//! send all of them again after a failure. Whatever a step creates passes the checks of the request that usually creates it.
//!
//! Invariant: from the first step to the last, nobody else creates a topic or a schema, and groups and queues are closed.

mod draft;
mod steps;
#[cfg(test)]
mod tests;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use prost::{Enumeration, Message};
use uuid::Uuid;

use self::draft::RestoreDraft;
pub use self::steps::Step;
use super::change::Change;
use super::image::{Image, uuid_of};
use super::{AvoidedNodes, rejected};
use crate::config::Settings;
use crate::rejection::Rejection;

/// How far the restore of a whole cluster has come. A cluster has at most one, because its topics keep their ids.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct RestoreState {
    /// The id of the cluster whose backup it is.
    #[prost(bytes = "vec", tag = "1")]
    source: Vec<u8>,
    /// A random number that all its steps have.
    #[prost(fixed64, tag = "2")]
    pub run: u64,
    /// The number of the last step that was made.
    #[prost(uint32, tag = "3")]
    step: u32,
    /// Whether it has begun or ended.
    #[prost(enumeration = "Phase", tag = "4")]
    pub phase: i32,
    /// Lower producer ids may be those of the other cluster.
    #[prost(int64, tag = "5")]
    pub first_producer_id: i64,
}

/// Whether a restore has begun or ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum Phase {
    /// The cluster has had none.
    None = 0,
    /// Some steps are missing.
    Running = 1,
    /// All steps were made. Partitions may still be fetching their records.
    Finished = 2,
    /// An operator has given it up.
    Cancelled = 3,
}

impl RestoreState {
    /// Returns the id of the cluster whose backup it is.
    pub fn source(&self) -> Uuid {
        uuid_of(&self.source)
    }
}

impl Image {
    /// Whether a whole cluster is being restored into this one.
    pub fn is_restoring(&self) -> bool {
        self.restore.phase() == Phase::Running
    }

    /// Returns the image after these steps, and what they would leave out, each with its reason.
    pub fn rehearse<'a>(
        &self,
        steps: impl IntoIterator<Item = &'a Step>,
        fixed: &Settings,
    ) -> Result<(Self, Vec<String>), Rejection> {
        let avoided = AvoidedNodes::default();
        let mut draft = RestoreDraft::new(self, fixed, &avoided, Timestamp(0));
        for step in steps {
            draft.make(step.clone())?;
            draft.changes.clear();
        }
        Ok((draft.image, draft.skipped))
    }

    /// Rejects what would get in the way of a restore, with an error after which clients try again.
    pub(super) fn check_not_restoring(&self) -> Result<(), Rejection> {
        if !self.is_restoring() {
            return Ok(());
        }
        let source = self.restore.source();
        let message = format!(
            "the cluster is being restored. If that has stopped, run `highwater restore {source}` again, or give it up with \
             `highwater backup cancel-restore`"
        );
        Err(Rejection::new(ErrorCode::LeaderNotAvailable, message))
    }
}

pub(super) fn decide(
    image: &Image,
    step: Step,
    fixed: &Settings,
    avoided: &AvoidedNodes,
    now: Timestamp,
) -> (Vec<Change>, Result<(), Rejection>) {
    let mut draft = RestoreDraft::new(image, fixed, avoided, now);
    match draft.make(step) {
        Ok(()) => (draft.changes, Ok(())),
        Err(rejection) => (Vec::new(), rejected(rejection)),
    }
}
