//! What responses say about the leader of a partition: who it is, who it will be, or why there is none.

pub(crate) mod changing;
pub mod current;
pub mod leaderless;
pub(crate) mod listing;
