//! One direction between two hosts, as TCP shows it: the frames of a connection keep their order, and wait for each other.

use std::collections::BTreeMap;

use highwater_node::Lane;

use crate::world::SECOND;

/// A connection whose packet is lost again and again is replaced after this time.
const GIVES_UP_US: u64 = 5 * SECOND;
/// A link that loses large packets delivers no longer append. Records are small here, so this is less than any with a record.
const SMALL_APPEND_BYTES: usize = 120;
/// The same for other frames.
const SMALL_FRAME_BYTES: usize = 1400;

/// What is wrong with a link.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LinkTrouble {
    /// Each connection delivers so many bytes a second.
    Rate(u64),
    /// Large packets are lost.
    LosesLargeFrames,
    /// The sender's connections are blocked. Those of the receiver work, and so do the responses on them.
    Blocked,
    /// One connection delivers nothing, and neither do those that replace it.
    DeadLane(Lane),
}

/// A link.
#[derive(Debug, Default)]
pub struct Link {
    /// What is wrong with it, if anything is.
    pub trouble: Option<LinkTrouble>,
    /// The bytes of all frames with records.
    pub record_bytes: u64,
    /// The longest time that a frame has taken.
    pub longest_us: u64,
    connections: BTreeMap<Lane, Connection>,
}

#[derive(Debug, Default)]
struct Connection {
    last_arrival_us: u64,
    stuck_until_us: u64,
}

impl Link {
    /// Returns how long a frame takes, given the delay of an empty link. `None` if it is lost.
    pub(crate) fn carry(&mut self, lane: Lane, bytes: usize, now_us: u64, delay_us: u64) -> Option<u64> {
        let connection = self.connections.entry(lane).or_default();
        if now_us < connection.stuck_until_us {
            return None;
        }

        let small_bytes = if lane == Lane::Control { SMALL_FRAME_BYTES } else { SMALL_APPEND_BYTES };
        let sending_us = match self.trouble {
            Some(LinkTrouble::Blocked) => return None,
            Some(LinkTrouble::DeadLane(dead)) if dead == lane => return None,
            Some(LinkTrouble::LosesLargeFrames) if bytes > small_bytes => {
                connection.stuck_until_us = now_us + GIVES_UP_US;
                return None;
            }
            Some(LinkTrouble::Rate(rate)) => bytes as u64 * SECOND / rate,
            _ => 0,
        };
        connection.last_arrival_us = connection.last_arrival_us.max(now_us + delay_us) + sending_us;

        let takes_us = connection.last_arrival_us - now_us;
        self.longest_us = self.longest_us.max(takes_us);
        if matches!(lane, Lane::Appends(_)) && bytes > small_bytes {
            self.record_bytes += bytes as u64;
        }
        Some(takes_us)
    }
}
