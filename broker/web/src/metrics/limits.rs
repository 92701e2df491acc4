//! Fixed limits of a scrape, which no setting changes.

use std::time::Duration;

/// The size limit for the lines of all groups on one metrics page. It is lower if the process has little memory.
pub(super) const GROUP_SERIES_BYTES: usize = 48 << 20;
/// How long a scrape waits for the locks of all coordinators together.
pub(super) const COORDINATOR_WAIT: Duration = Duration::from_millis(500);
/// How long a scrape waits for other nodes to measure lag. `LAG_TIME` limits how long it reads logs for that itself.
pub(super) const PEER_LAG_WAIT: Duration = Duration::from_secs(1);
pub(super) const LAG_TIME: Duration = Duration::from_secs(5);
