//! Deletes segments soon after a log start has moved, for example by DeleteRecords. Retention itself runs too rarely for that.

use super::Node;
use crate::base::outbox::Outbox;
use crate::limits::ROLL_FREE_BYTES;

impl Node {
    /// Deletes segments below the log start, where there may be some. The next [`Node::apply_retention`] reports errors.
    pub fn trim_moved(&self, outbox: &mut dyn Outbox) {
        for replica in self.hosting.all_data() {
            let Some(view) = replica.committed() else { continue };
            if view.log_start <= replica.reader().first_offset() {
                continue;
            }
            let is_empty = view.log_start >= replica.reader().next_offset();
            if is_empty && replica.serving().is_some() && self.store.check_space().free >= ROLL_FREE_BYTES {
                // The active segment has only deleted records: close it, so that it can be deleted as well.
                replica.roll_expired(view.log_start, false, outbox);
            }
            drop(replica.trim(view.log_start));
        }
    }
}
