//! Requests between partitions.

pub(crate) mod effects;
pub(crate) mod group_backup;
pub(crate) mod hanging;
pub(crate) mod lag;
pub(crate) mod producer_ids;
pub(crate) mod promotions;
pub(crate) mod queues;
