//! What happens to subscriptions when their owner is deleted. Its ACLs stay, so they alone would let the delivery go
//! on.

use highwater_protocol::error_code::ErrorCode;

use super::state::Subscription;
use super::stored::OwnerState;
use crate::controller::change::{Change, Kind};
use crate::controller::image::Image;
use crate::rejection::Rejection;

impl Subscription {
    /// Whether the cluster has a password for the subscription's owner.
    pub fn has_owner_password(&self, image: &Image) -> bool {
        let user = self.owner.principal.strip_prefix("User:");
        user.is_some_and(|user| image.security.credentials.of_user(user).is_some())
    }

    /// Whether the subscription is paused for another reason than the deletion of its owner.
    pub fn is_paused_on_purpose(&self) -> bool {
        self.is_paused && !self.is_paused_by_deletion
    }

    /// Fails if the subscription's owner was deleted, unless a user of that name exists again.
    pub fn check_owner(&self, image: &Image) -> Result<(), Rejection> {
        if self.owner_state != OwnerState::Deleted || self.has_owner_password(image) {
            return Ok(());
        }
        let name = &self.name;
        let owner = &self.owner.principal;
        let message = format!(
            "subscription {name} is paused, because its owner {owner} was deleted: delete it, or become its owner with \
             `highwater subscription alter {name} --url URL`, and then resume it"
        );
        Err(Rejection::new(ErrorCode::PolicyViolation, message))
    }
}

/// Returns the changes that pause the subscriptions of a deleted user.
pub(in crate::controller) fn pause_those_of(image: &Image, user: &str) -> Vec<Change> {
    let mut changes = Vec::new();
    for subscription in image.subscriptions() {
        if subscription.owner.principal.strip_prefix("User:") == Some(user) && !subscription.owner.is_administrator {
            let mut paused = subscription.with_paused(true);
            paused.owner_state = OwnerState::Deleted;
            paused.is_paused_by_deletion = image.has_pause_reasons() && !subscription.is_paused_on_purpose();
            changes.push(Kind::Subscription(Box::new(paused.as_change())).into());
        }
    }
    changes
}
