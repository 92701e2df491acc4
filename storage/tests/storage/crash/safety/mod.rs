//! Tests of the safety rules for the journal and recovery. Each one begins with a schedule that loses data if the rule
//! is broken.

use std::path::{Path, PathBuf};

use highwater_protocol::ids::{Index, Offset};
use highwater_storage::disk::sim::{Operation, OperationKind, SimDisk};
use highwater_storage::disk::{Disk, OpenMode};
use highwater_storage::entry::{FrameKind, LogEntry};
use highwater_storage::error::StorageError;
use highwater_storage::journal::record::{Change, HardState, LogChanges};
use highwater_storage::log::{Batches, Log, Snapshot};
use highwater_storage::store::{Options, Store};

use crate::common::{
    append_batch, append_internal, batch, content, flush, flush_by_sync, fresh, id, indices, internal, next, only,
    open, open_with, small_options, vote,
};

mod checkpoints;
mod compaction;
mod flush;
mod journal;
mod location;
mod records;
mod replay;
mod tail;
mod transactions;
mod transfer;

macro_rules! schedules {
    ($($name:path),* $(,)?) => {
        /// All schedules by name, to check that each of them can fail.
        pub(crate) const SCHEDULES: &[(&str, fn())] = &[$((stringify!($name), $name)),*];
    };
}

schedules![
    replay::rule_1_entries_after_replayed_bytes_are_truncated,
    replay::rule_1_segments_after_replayed_bytes_are_deleted,
    replay::rule_1_old_entries_after_newer_ones_are_truncated,
    replay::rule_1_interrupted_replay_truncates_again,
    replay::rule_1_removal_of_a_whole_segment_waits_for_its_record,
    checkpoints::rule_4_synced_segment_is_a_checkpoint,
    checkpoints::rule_4_truncation_below_the_checkpoint_waits_for_its_record,
    checkpoints::rule_4_late_checkpoint_does_not_cover_newer_changes,
    checkpoints::rule_4_checkpoint_after_a_truncation_covers_the_directory,
    checkpoints::rule_4_truncation_planned_before_a_checkpoint_is_rejected,
    checkpoints::rule_4_truncation_deletes_the_index,
    journal::rule_5_idle_partition_keeps_its_vote,
    journal::rule_5_truncation_stays_journalled_until_a_sync_covers_it,
    journal::rule_5_segment_needed_by_the_journal_is_not_trimmed,
    journal::rule_5_full_files_are_limited_and_freed_by_maintenance,
    journal::rule_5_freed_file_stays_until_a_record_says_so,
    journal::rule_5_deleted_log_does_not_come_back,
    journal::rule_5_failed_sync_is_never_retried,
    journal::rule_5_file_is_synced_before_it_is_closed,
    journal::rule_5_offline_log_loses_nothing_and_blocks_no_other,
    records::rule_6_records_used_by_a_start_stay_durable,
    records::rule_6_torn_record_from_before_a_restart_is_no_damage,
    records::rule_6_bad_record_before_a_valid_one_damages_its_logs,
    records::rule_6_two_bad_records_damage_every_log,
    records::rule_6_file_without_its_first_record_damages_every_log,
    records::rule_6_payload_that_imitates_a_record_is_ignored,
    tail::rule_7_record_is_durable_before_recovery_acts_on_it,
    tail::rule_7_unsynced_truncation_does_not_come_undone,
    tail::rule_7_recovered_entries_are_durable,
    tail::rule_7_log_does_not_lack_its_first_entries,
    tail::rule_7_bytes_lost_by_a_failed_fsync_are_written_again,
    tail::rule_7_start_after_a_full_checkpoint_writes_no_segment,
    compaction::rule_compaction_new_file_is_durable_before_the_rename,
    compaction::rule_compaction_index_always_matches_its_file,
    compaction::rule_compaction_log_knows_which_segments_were_rewritten,
    compaction::rule_compaction_tombstone_stays_for_its_retention_time,
    compaction::rule_compaction_segment_with_the_newest_checkpoint_is_left_alone,
    compaction::rule_compaction_start_deletes_merged_segments,
    transactions::rule_compaction_aborted_records_neither_replace_others_nor_outlive_their_marker,
    transactions::rule_compaction_records_and_aborted_transactions_are_replaced_together,
    transactions::rule_tiering_object_lists_a_transaction_whose_marker_comes_later,
    transfer::rule_11_received_log_counts_only_after_its_journal_record,
    transfer::rule_11_one_journal_record_installs_a_received_log,
    transfer::rule_11_damaged_bytes_are_not_sent,
    transfer::rule_11_files_being_sent_outlive_their_log,
    tail::rule_13_truncation_does_not_make_unjournalled_entries_durable,
    flush::rule_23_record_does_not_claim_the_sync_beside_it,
    flush::rule_23_checkpoint_follows_in_the_next_record,
    flush::rule_23_truncated_log_waits_for_its_checkpoint,
    flush::rule_23_failed_write_back_fails_the_sync,
    flush::rule_23_failed_write_back_in_the_background_makes_no_checkpoint,
    location::rule_24_old_journal_is_refused,
    location::rule_24_old_directory_is_refused,
];

/// How many power cuts to try if a schedule leaves unsynced bytes.
const CUTS: u64 = 200;

/// Appends entries up to an index, each with one record of the same size.
fn fill_to(log: &mut Log, to: u64, term: i32) {
    while log.last().index.0 < to {
        let (id, offset) = next(log, term);
        let entry =
            if id.index.0 == 1 { internal(FrameKind::Noop, id, offset, b"") } else { batch(id, offset, 1, 100, 1_000) };
        log.append(std::slice::from_ref(&entry)).unwrap();
    }
}

fn truncate_at(log: &mut Log, from: u64) {
    let plan = log.plan_truncation(Index(from)).unwrap();
    assert!(!plan.waits_for_record);
    assert!(log.truncate(&plan).unwrap());
}

fn reopen(image: &SimDisk) -> (std::sync::Arc<Store>, Log, HardState) {
    only(open(image, 2).unwrap())
}

/// Keeps all records of a test in one file.
fn long_journal() -> Options {
    Options { journal_file_bytes: 1 << 20, ..small_options() }
}

/// Returns the entries as runs of (term, first index, last index).
fn runs(log: &Log) -> Vec<(i32, u64, u64)> {
    let mut runs: Vec<(i32, u64, u64)> = Vec::new();
    for (index, term) in indices(log) {
        match runs.last_mut() {
            Some(last) if last.0 == term => last.2 = index,
            _ => runs.push((term, index, index)),
        }
    }
    runs
}

/// Returns the journal files in order of their numbers.
fn journal_files(disk: &SimDisk) -> Vec<PathBuf> {
    let files = crate::common::files(disk, "/data/journal");
    files.into_iter().map(|(path, _)| path).collect()
}

/// Returns the position and sequence number of each record in a journal file.
fn records_in(disk: &SimDisk, path: &Path) -> Vec<(usize, u64)> {
    let bytes = content(disk, path);
    let blocks = bytes.chunks(4096).enumerate().filter(|(_, block)| block.starts_with(b"HWJR"));
    blocks.map(|(place, block)| (place * 4096, u64::from_be_bytes(block[16..24].try_into().unwrap()))).collect()
}

/// Returns the file and position of a record by age; 0 is the newest.
fn record(disk: &SimDisk, age: usize) -> (PathBuf, usize) {
    let mut all: Vec<(u64, PathBuf, usize)> = Vec::new();
    for path in journal_files(disk) {
        all.extend(records_in(disk, &path).into_iter().map(|(at, sequence)| (sequence, path.clone(), at)));
    }
    all.sort();
    let (_, path, at) = all.swap_remove(all.len() - 1 - age);
    (path, at)
}

#[test]
fn every_schedule_is_listed() {
    let rules = [
        include_str!("checkpoints.rs"),
        include_str!("compaction.rs"),
        include_str!("flush.rs"),
        include_str!("journal.rs"),
        include_str!("location.rs"),
        include_str!("records.rs"),
        include_str!("replay.rs"),
        include_str!("tail.rs"),
        include_str!("transactions.rs"),
        include_str!("transfer.rs"),
    ];
    let found: usize = rules.iter().map(|file| file.matches("\npub(super) fn rule_").count()).sum();
    assert_eq!(found, SCHEDULES.len());
}
