//! What readers see of a replica.

use std::sync::Arc;

use highwater_protocol::ids::Offset;

use crate::controller::image::Image;

/// What readers see, as of one entry.
pub trait ReaderView: Clone + Send + Sync {
    /// Returns the first offset of the oldest open transaction. Consumers of committed records cannot read from there
    /// on.
    fn unstable_from(&self) -> Option<Offset> {
        None
    }

    /// Returns the offset after the last committed record, if the log has offsets.
    fn high_watermark(&self) -> Option<Offset> {
        None
    }

    /// Asserts the invariant of the view, before it is published.
    fn assert_offsets_in_order(&self) {}
}

/// The offsets that may be read, of a log with offsets: in both the data and the group machine.
///
/// Invariant: `log_start <= last_stable_offset <= high_watermark`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct View {
    /// High watermark: the offset after the last committed record.
    pub high_watermark: Offset,
    /// Last stable offset: every transaction below it has finished.
    pub last_stable_offset: Offset,
    /// Log start: the first offset that may be read.
    pub log_start: Offset,
    /// The partition is being restored from a backup. Nobody may read it yet.
    pub is_restoring: bool,
}

impl ReaderView for View {
    fn unstable_from(&self) -> Option<Offset> {
        (self.last_stable_offset < self.high_watermark).then_some(self.last_stable_offset)
    }

    fn high_watermark(&self) -> Option<Offset> {
        Some(self.high_watermark)
    }

    fn assert_offsets_in_order(&self) {
        let is_in_order = self.log_start <= self.last_stable_offset && self.last_stable_offset <= self.high_watermark;
        assert!(is_in_order, "offsets out of order: {self:?}");
    }
}

impl ReaderView for Arc<Image> {}
