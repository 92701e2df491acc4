//! Reports the partitions in which new idempotent producers have to wait.

use std::collections::BTreeSet;

use highwater_protocol::ids::Monotonic;

use crate::node::Node;

impl Node {
    /// Finds the partitions that have lately rejected a new producer, and logs each when it begins. Call it about once a second.
    pub fn check_producer_limits(&self, now: Monotonic) {
        let mut at_limit = BTreeSet::new();
        for replica in self.hosting.all_data() {
            if replica.serving().is_some() && replica.with_lock(|inner| inner.machine.is_at_producer_limit(now)) {
                at_limit.insert(replica.key().to_string());
            }
        }

        let mut reported = self.at_producer_limit.lock();
        for partition in at_limit.difference(&reported) {
            let message = "too many idempotent producers; new ones wait. Reuse producers, or add partitions";
            self.context.problems.warn(partition, message);
        }
        *reported = at_limit;
    }

    /// Returns the names of the partitions in which new idempotent producers have to wait, as of the last check.
    pub fn partitions_at_producer_limit(&self) -> BTreeSet<String> {
        self.at_producer_limit.lock().clone()
    }
}
