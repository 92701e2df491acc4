//! Retention and compaction.

pub(crate) mod compaction;
pub(crate) mod compaction_rolls;
pub(crate) mod local_retention;
pub(crate) mod retention;
pub(crate) mod trim;
pub(crate) mod trimmed_records;
