//! Finds the transactions that the end of a backup cuts (tiering rule 17).
//!
//! While the transactions of several producers overlap, each offset is inside one of them, so no better end exists. A
//! marker names the first offset of its transaction. So the search reads on from the end, until a marker says that all
//! earlier transactions are over.

use std::collections::BTreeSet;
use std::ops::Range;

use highwater_core::machine::Machine;
use highwater_core::manifest::CutTransaction;
use highwater_protocol::ids::Offset;
use highwater_protocol::records::batch::Batch;
use highwater_protocol::records::marker::{Marker, TransactionMarker};
use highwater_storage::reader::Isolation;

use super::job::{Job, JobError};
use super::led::LeadingReplica;
use super::upload::unless_unreadable;
use crate::limits::SMALL_UPLOAD_BYTES;

/// The state that a leader keeps between its searches for transactions that the end of a backup cuts through.
#[derive(Default)]
pub(super) struct CutSearch {
    /// A range of offsets that is known to have no transactional batches. Without this cache, each manifest would read
    /// them again during a backlog of uploads.
    plain: Range<Offset>,
}

impl CutSearch {
    /// Returns the transactions that a backup which ends at `end` has only in part. These are all that begin below
    /// `end` and finish later, except committed ones without records from `end` on.
    pub(super) async fn run(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        end: Offset,
    ) -> Result<Vec<CutTransaction>, JobError> {
        let (open, markers_end) = leader
            .replica
            .with_lock(|inner| (inner.machine.open_transactions(leader.term), inner.machine.markers_end()));

        let mut cut = Vec::new();
        for transaction in open.iter().filter(|transaction| transaction.first_offset < end) {
            cut.push(CutTransaction { producer_id: transaction.producer.id, first_offset: transaction.first_offset.0 });
        }
        if end < markers_end {
            // The machine also knows markers that are not committed yet.
            leader.confirmed_manifest(job).await?;
            cut.extend(self.ended_within(job, leader, end..markers_end).await?);
        }
        Ok(cut)
    }

    async fn ended_within(
        &mut self,
        job: &Job,
        leader: &LeadingReplica,
        rest: Range<Offset>,
    ) -> Result<Vec<CutTransaction>, JobError> {
        if !self.plain.contains(&rest.start) {
            self.plain = rest.start..rest.start;
        }

        let mut next = self.plain.end;
        let mut later_producers = BTreeSet::new();
        let mut cut = Vec::new();
        loop {
            let found =
                leader.replica.reader().read(next, rest.end, SMALL_UPLOAD_BYTES, true, Isolation::ReadUncommitted);
            let read = found.and_then(|slice| slice.map(|slice| slice.read_verified()).transpose());
            let Some(mut batches) = unless_unreadable(job, &leader.replica, read).await? else { return Ok(cut) };

            while let Ok(Batch { header, bytes }) = Batch::split_off(&mut batches) {
                if self.plain.end == next && !header.is_transactional() {
                    self.plain.end = header.next_offset();
                }
                next = header.next_offset();
                if !header.is_control() {
                    later_producers.insert(header.producer_id);
                    continue;
                }

                let Some(TransactionMarker { producer_id, result, ended: Some(ended), .. }) =
                    TransactionMarker::read(&bytes)
                else {
                    continue;
                };
                let is_whole = result == Marker::Commit && !later_producers.contains(&producer_id);
                if let Some(first) = ended.first_offset
                    && first < rest.start
                    && !is_whole
                {
                    cut.push(CutTransaction { producer_id, first_offset: first.0 });
                }
                if ended.last_stable_offset >= rest.start {
                    return Ok(cut);
                }
            }
            job.let_others_run().await;
            leader.view()?;
        }
    }
}
