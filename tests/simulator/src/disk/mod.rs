//! The disk simulation: one node's real disk policy, on a volume with latency, bandwidth, an IOPS limit and burst credit.
//!
//! A minute of saturating writes is gigabytes, so this model counts bytes and has no records, files or Raft. Its threads ask the
//! policy for plans, and follow them in the same steps as a real node's. [`crate::world`] checks that all plans are safe.

mod background;
mod clients;
mod draw;
mod executor;
mod file_system;
mod flusher;
mod laws;
mod node;
mod scenario;
mod volume;

pub use self::clients::Load;
pub use self::draw::Draw;
pub use self::laws::broken_laws;
pub use self::scenario::{Measurement, Phase, Scenario};
pub use self::volume::VolumeLimits;
