//! A restore, as the controller carries it out.
//!
//! A node turns a backup into numbered [`Step`]s, each small enough for one command. The image counts them, so any node
//! can send all of them again after a failure. Whatever a step creates passes the checks of the request that usually
//! creates it.
//!
//! Invariant: from the first step to the last, nobody else creates a topic or a schema, and groups and queues are
//! closed.

mod draft;
mod steps;
pub(super) mod stored;
#[cfg(test)]
mod tests;

use highwater_protocol::ids::Timestamp;

use self::draft::RestoreDraft;
pub use self::steps::Step;
pub use self::stored::{Phase, RestoreState};
use super::change::Change;
use super::errors::rejected;
use super::image::Image;
use super::placement::AvoidedNodes;
use crate::config::Settings;
use crate::rejection::Rejection;

impl Image {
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
