//! Users, ACLs and quotas, as the controller keeps them. Each broker decides from its own copy, without asking others.

pub(super) mod acl_edits;
pub mod acls;
pub(super) mod credential_edits;
pub mod credentials;
pub(super) mod import;
pub(super) mod quota_edits;
pub mod quotas;
pub(super) mod state;
pub(super) mod stored;
pub(super) mod user_group_edits;
pub mod user_groups;

pub use self::state::{ClusterSecret, SECRET_BYTES, Security};
use super::change::{Change, Kind};
use super::image::Image;

/// The principal of a node that acts for itself, and may do everything. Those of all clients begin with `User:`.
pub const NODE_PRINCIPAL: &str = "Node:highwater";

/// Keeps the first secret that a broker offers.
pub(super) fn create_secret(image: &Image, secret: &ClusterSecret) -> Vec<Change> {
    if image.security.secret.is_some() {
        return Vec::new();
    }
    vec![Kind::ClusterSecret(secret.as_change()).into()]
}
