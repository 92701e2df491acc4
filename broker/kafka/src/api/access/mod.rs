//! Requests about users, ACLs, quotas and limits.

pub(crate) mod acls;
pub(crate) mod identity;
pub(crate) mod import;
pub(crate) mod prefix_limits;
pub(crate) mod quotas;
pub(crate) mod rotations;
pub(crate) mod sasl;
pub(crate) mod sessions;
pub(crate) mod user_groups;
pub(crate) mod users;
