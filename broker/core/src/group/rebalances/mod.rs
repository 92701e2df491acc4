//! The recent rebalances of a coordinator's groups: when each began, how long it took, and who caused it.
//!
//! This is soft state of the leader, and no decision depends on it. It does not count as state memory, which would make
//! members wait, and has a limit of its own. It returns no effect either, because an effect changes how entries are
//! batched. The node reads the notices for its log instead.

mod cause;
mod history;
mod limits;
mod notices;

pub(super) use self::cause::{Actor, topics_of};
pub use self::history::RebalanceCounts;
pub(super) use self::history::{Histories, Progress};
pub use self::notices::{NoticeCursor, RebalanceNotice, RebalanceStep};
