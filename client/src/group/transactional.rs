//! A member's offsets in transactions.
//!
//! The group rebalances in the background, while the application works on records. If their partition is taken away, its
//! next owner reads them again, so their results must not be committed. The coordinator cannot know that, because the member
//! may have a valid generation again by then. So the member remembers such partitions until it rewinds.

use super::offsets::Offsets;
use super::{Commit, Group, Identity, OffsetAndMetadata};
use crate::error::{Error, Kind, Result};

impl Group {
    /// Checks that offsets are not also committed outside of transactions.
    pub(crate) fn check_manual_commits(&self) -> Result<()> {
        if self.settings.commit == Commit::Manual {
            return Ok(());
        }
        let group = &self.settings.group;
        let message = format!("the consumer of group {group} commits by itself: use Commit::Manual with transactions");
        Err(Error::new(Kind::Config, message))
    }

    /// Returns the offsets after all returned records, and the identity to commit them with.
    pub(crate) fn offsets_for_transaction(&self) -> Result<(Identity, Offsets)> {
        self.check_manual_commits()?;
        // Read the identity first: if a partition moves after that, the coordinator rejects it.
        let identity = self.identity.lock().clone();
        let partitions = self.shared.partitions.lock();
        let group = &self.settings.group;
        if let Some(partition) = self.interrupted.lock().keys().next() {
            return Err(self.revoked(partition));
        }
        let mut offsets = Offsets::new();
        for state in partitions.iter().filter(|state| state.is_owned && state.delivered >= 0) {
            if state.delivered != state.committed || state.first_uncommitted.is_some() {
                let offset = OffsetAndMetadata::of((state.delivered, state.delivered_epoch));
                offsets.insert(state.name(), offset);
            }
        }
        // The coordinator does not check a commit without a generation.
        if identity.epoch <= 0 && !offsets.is_empty() {
            return Err(Error::new(Kind::Lost, format!("group {group} has removed the consumer")));
        }
        Ok((identity, offsets))
    }

    /// Goes back to the first records that were returned but not committed.
    pub(crate) fn rewind(&self) {
        for state in self.shared.partitions.lock().iter_mut() {
            if let Some(first) = state.first_uncommitted.take() {
                state.seek(first);
            }
        }
        self.interrupted.lock().clear();
        self.losses.lock().clear();
        self.shared.wake.notify_one();
    }
}
