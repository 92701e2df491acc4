//! Counts the records that have failed, so that a flush or a close can report them.

use crate::error::{Error, Result, count};

/// Numbers of failed records since the producer was built.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct LossCount {
    records: usize,
    possibly_written: usize,
}

#[derive(Debug, Default)]
pub(super) struct Losses {
    total: LossCount,
    reported: LossCount,
    last_error: Option<Error>,
}

impl Losses {
    pub(super) fn add(&mut self, records: usize, error: &Error) {
        self.total.records += records;
        if error.possibly_written() {
            self.total.possibly_written += records;
        }
        self.last_error = Some(error.clone());
    }

    /// Returns the number of failures that have been reported to the application so far. Call it before waiting for a
    /// flush, so that two concurrent flushes that wait for the same batch both report its failure.
    pub(super) fn reported(&self) -> LossCount {
        self.reported
    }

    pub(super) fn report_since(&mut self, before: LossCount) -> Result<()> {
        self.reported = self.total;
        let records = self.total.records - before.records;
        if records == 0 {
            return Ok(());
        }

        let cause = self.last_error.as_ref().expect("a record has failed");
        let message = format!("the producer got no acknowledgement for {}; the last reason", count(records, "record"));
        let possibly_written = self.total.possibly_written > before.possibly_written;
        Err(Error::with_cause(cause.kind(), &message, Some(cause)).with_possibly_written(possibly_written))
    }
}
