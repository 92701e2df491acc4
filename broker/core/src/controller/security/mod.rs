//! Users, ACLs and quotas, as the controller keeps them.
//!
//! Every request of a client has to be authorized, so no broker can wait for another node to do that. Each broker
//! decides from the [`Security`] in its own image. An epoch counts the changes, so that a connection notices with one
//! comparison that it has to check again. The files `*_edits.rs` decide the requests that change this state.
//!
//! Invariant: the stored keys are enough to verify a password, but not to log in.

pub(super) mod acl_edits;
pub mod acls;
pub(super) mod credential_edits;
pub mod credentials;
pub(super) mod import;
pub(super) mod quota_edits;
pub mod quotas;
pub(super) mod rotation_edits;
pub mod rotations;
pub(super) mod state;
pub(super) mod stored;
pub(super) mod user_group_edits;
pub mod user_groups;

pub use self::state::{ClusterSecret, SECRET_BYTES, Security};
use super::change::{Change, Kind};
use super::image::Image;

/// The principal of a node that acts for itself, and may do everything. Those of all clients begin with `User:`.
pub const NODE_PRINCIPAL: &str = "Node:highwater";

/// Returns the change that stores the cluster's secret, unless it already has one.
pub(super) fn create_secret(image: &Image, secret: &ClusterSecret) -> Vec<Change> {
    if image.security.secret.is_some() {
        return Vec::new();
    }
    vec![Kind::ClusterSecret(secret.as_change()).into()]
}
