//! The list of all kinds of state that a cluster holds for its clients.
//!
//! Backups, restores and mirrors each have to copy a kind, or report that they do not. They all match on this enum, so
//! a new kind does not compile until each of them handles it.

use prost::Enumeration;

/// A kind of state that clients would miss if a restore or a migration did not copy it. The numbers are stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Enumeration)]
pub enum Holding {
    /// ACLs.
    Acls = 0,
    /// Quotas.
    Quotas = 1,
    /// Users and their passwords.
    Users = 2,
    /// The settings of the cluster, of nodes and of client metrics.
    ClusterSettings = 3,
    /// The settings of groups and queues.
    GroupSettings = 4,
    /// Schemas with their configs and modes.
    Schemas = 5,
    /// Topics with their settings and records.
    Topics = 6,
    /// Push subscriptions with their positions.
    Subscriptions = 7,
    /// The offsets of groups, and the positions and origins of queues.
    Offsets = 8,
    /// Mirrors of other clusters.
    Mirrors = 9,
    /// The members of groups of users.
    UserGroups = 10,
    /// Limits for prefixes of names.
    Limits = 11,
}

impl Holding {
    /// Returns all kinds in the order in which they are restored: each comes after those that it needs or that protect
    /// it.
    pub fn all() -> impl Iterator<Item = Self> {
        (0..).map_while(|number: i32| Self::try_from(number).ok())
    }
}
