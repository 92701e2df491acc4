//! Requests about users, ACLs and quotas.

pub(crate) mod acls;
pub(crate) mod import;
pub(crate) mod quotas;
pub(crate) mod sasl;
pub(crate) mod users;
