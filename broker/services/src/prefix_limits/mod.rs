//! Keeps prefixes within their limits of the disk, and says what they use. The controller enforces their other limits.
//!
//! Invariant: records are appended either on the small credit of this node, or after a measurement that began once
//! their reservation was visible to all nodes. Of two nodes that want the last free bytes, at least one therefore sees
//! the other.

mod limits;
mod measurement;
mod reports;
mod reservation;

pub use self::limits::RESERVATION_WAIT;
pub use self::measurement::{check_growth, measure, used, watch};
pub use self::reservation::{DiskClaim, NoDisk};
