//! The free space of disks, and the disk limits of prefixes.

pub(crate) mod disk_account;
pub(crate) mod disk_limits;
pub(crate) mod disk_shares;
pub(crate) mod full_disks;
pub(crate) mod usage;
