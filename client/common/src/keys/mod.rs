//! Answers questions about the keys of a topic: what became of one key, and which keys dominate.
//!
//! There is no index. Both read records with Kafka's ListOffsets and Fetch, so they work with any cluster, and with the
//! permissions of their client. A partition that cannot be read is named in the result, and fails nothing else.

mod history;
mod hot;
pub mod limits;
mod log;
mod lookup;
mod matches;
mod presence;

pub use history::KeyHistory;
pub use hot::{HotKey, PartitionLoad, TopicLoad, topic_load};
pub use log::{BlockingThreads, ScanThreads};
pub use lookup::{KeyLookup, LookupLimits};
pub use matches::{Key, KeyRecord};
pub(crate) use presence::{KeyPresence, key_presence};
