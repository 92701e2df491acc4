//! Removes records that are no longer needed: by age and size (`retention`), below the log start (`trim`,
//! `trimmed_records`), by key (`compaction`), and from the disk once the bucket has them (`local_retention`).
//!
//! Only the leader moves the log start, by an entry in the log. Each replica then deletes and rewrites its own files.

pub(crate) mod compaction;
pub(crate) mod compaction_rolls;
pub(crate) mod local_retention;
pub(crate) mod retention;
pub(crate) mod trim;
pub(crate) mod trimmed_records;
