//! Keeps disks from filling up, and prefixes within their disk limits.
//!
//! `full_disks` says when a disk counts as full, and `disk_shares` admits records only while every disk on their way
//! has space. `disk_limits` and `disk_account` do the same for the limit of a topic prefix. `usage` reports sizes for
//! planning moves.

pub(crate) mod disk_account;
pub(crate) mod disk_limits;
pub(crate) mod disk_shares;
pub(crate) mod full_disks;
pub(crate) mod usage;
