//! Work that involves several partitions: transactions, the offsets and lag of groups, queues, and the promotion of
//! mirrors.
//!
//! A machine sees only its own log. These modules carry its requests to the leader of another partition, on whichever
//! node, and bring back the answer.

pub(crate) mod effects;
pub(crate) mod group_backup;
pub(crate) mod hanging;
pub(crate) mod lag;
pub(crate) mod producer_ids;
pub(crate) mod promotions;
pub(crate) mod queues;
