//! Background work: write-back, checkpoints, new journal files and a consumer of old records. It has the steps of `DiskQueue` and
//! of `Store`.

use std::cmp::Reverse;
use std::time::Duration;

use highwater_storage::limits::{
    DIRTY_PIECES, FREE_JOURNAL_FILES, FULL_JOURNAL_FILES, OPERATION_BYTES, PARALLEL_SYNC_LOGS, SORTED_LOGS_PER_PIECE,
    SYNC_BYTES, WRITE_BACK_PASSES,
};
use highwater_storage::policy::DiskWork;

use super::node::{JOURNAL_FILE_BYTES, Node, State, UNSYNCED_LIMIT_BYTES};

/// The pause of a thread that has found no work.
const INTERVAL: Duration = Duration::from_millis(50);
/// The journal keeps this many files ready.
const SPARE_JOURNAL_FILES: usize = 2;

/// The write-back thread.
pub(super) async fn write_back(node: &Node<'_>) {
    loop {
        if !write_back_step(node).await {
            node.executor.sleep(INTERVAL).await;
        }
        node.wake_producers();
    }
}

/// The maintenance thread.
pub(super) async fn maintain(node: &Node<'_>) {
    loop {
        node.executor.sleep(INTERVAL).await;
        let due_logs = logs_to_sync(&mut node.state());
        sync_in_background(node, &due_logs).await;
        recycle_journal_files(&mut node.state());
        if node.state().journal.free_files < SPARE_JOURNAL_FILES {
            create_journal_file(node).await;
        }
        node.wake_producers();
    }
}

/// A thread that reads from the device for a consumer, as fast as it may.
pub(super) async fn read(node: &Node<'_>, work: DiskWork) {
    loop {
        let bytes = node.policy().piece_bytes(node.now());
        in_turn(node, work, bytes, node.files.read(bytes)).await;
        node.state().totals.read_bytes += bytes;
    }
}

/// Waits until a piece may go to the device, and then runs it.
async fn in_turn(node: &Node<'_>, work: DiskWork, bytes: u64, piece: impl Future<Output = ()>) {
    let bytes = bytes.max(OPERATION_BYTES);
    let pause = node.policy().plan_pause(work, bytes, node.now());
    node.executor.sleep(pause).await;

    let is_next = || node.state().lines.next() == Some(&work);
    let patience = node.policy().patience();
    node.state().lines.join(work, work);
    while !(is_next() && node.policy().admits(bytes, node.now())) {
        if !node.executor.wait_for(&node.turn_ended, patience).await && is_next() {
            node.policy().record_lost_patience();
        }
    }
    node.state().lines.leave(work);
    node.policy().begin_piece(bytes);
    node.executor.notify(&node.turn_ended);

    let began = node.now();
    piece.await;
    node.policy().end_piece(work, bytes, node.now() - began, node.now());
    node.executor.notify(&node.turn_ended);
}

/// Returns whether it has written anything.
async fn write_back_step(node: &Node<'_>) -> bool {
    let logs = logs_to_write_back(node);
    let mut unwritten = logs.iter().copied();
    for _ in 0..logs.len().div_ceil(SORTED_LOGS_PER_PIECE) {
        write_piece(node, &mut unwritten).await;
    }
    !logs.is_empty()
}

/// Returns the logs with enough dirty bytes, the dirtiest first, unless the policy allows their sum.
fn logs_to_write_back(node: &Node<'_>) -> Vec<usize> {
    let state = node.state();
    let mut policy = node.policy();
    let plan = policy.plan_write_back(state.unflushed_bytes as u64);
    let dirty_bytes_of = |log: &usize| state.logs[*log].dirty_bytes;
    let mut logs: Vec<usize> =
        (0..state.logs.len()).filter(|log| dirty_bytes_of(log) >= plan.least_log_bytes).collect();

    let backlog = logs.iter().map(dirty_bytes_of).sum::<u64>().saturating_sub(plan.allowed_bytes);
    policy.record_write_back_backlog(backlog);
    if backlog == 0 {
        return Vec::new();
    }
    logs.sort_by_key(|log| Reverse(dirty_bytes_of(log)));
    logs
}

/// Writes dirty bytes of the next logs, up to the size of a piece.
async fn write_piece(node: &Node<'_>, logs: &mut impl Iterator<Item = usize>) {
    let most = piece_bytes(node);
    let mut ranges = Vec::new();
    let mut cost = 0;
    while cost < most
        && let Some(log) = logs.next()
    {
        let log = &mut node.state().logs[log];
        let bytes = log.dirty_bytes.min(most - cost);
        if bytes > 0 {
            log.dirty_bytes -= bytes;
            cost += bytes.max(OPERATION_BYTES);
            ranges.push(bytes);
        }
    }
    if !ranges.is_empty() {
        in_turn(node, DiskWork::WriteBack, cost, node.files.write_back(&ranges)).await;
    }
}

fn piece_bytes(node: &Node<'_>) -> u64 {
    node.policy().write_back_piece_bytes(node.state().unsynced_bytes, UNSYNCED_LIMIT_BYTES, node.now())
}

/// Returns the logs that have many unsynced bytes, or that keep a full journal file from being reused.
fn logs_to_sync(state: &mut State) -> Vec<usize> {
    let mut due_logs = std::mem::take(&mut state.logs_to_sync_soon);
    let full_files = state.journal.full_files();
    let files_to_free = if full_files > FULL_JOURNAL_FILES / 2 { full_files } else { full_files.min(1) };
    let first_kept_file = state.journal.oldest_file + files_to_free as u64;
    for (number, log) in state.logs.iter().enumerate() {
        if log.unsynced_bytes >= SYNC_BYTES || log.needs_journal_file.is_some_and(|file| file < first_kept_file) {
            due_logs.push(number);
        }
    }

    if state.unsynced_bytes > UNSYNCED_LIMIT_BYTES / 2 {
        let mut fullest: Vec<usize> = (0..state.logs.len()).collect();
        fullest.sort_by_key(|log| Reverse(state.logs[*log].unsynced_bytes));
        let mut left = state.unsynced_bytes;
        for log in fullest {
            if left > UNSYNCED_LIMIT_BYTES / 4 {
                left -= state.logs[log].unsynced_bytes;
                due_logs.push(log);
            }
        }
    }
    due_logs.sort_unstable();
    due_logs.dedup();
    due_logs
}

/// Syncs logs in groups. Each group is written back first, so that its sync has little to write.
async fn sync_in_background(node: &Node<'_>, mut logs: &[usize]) {
    while !logs.is_empty() {
        let (group, rest) = logs.split_at(group_length(node, logs));
        for _ in 0..WRITE_BACK_PASSES {
            let dirty_bytes = group.iter().map(|log| node.state().logs[*log].dirty_bytes).sum::<u64>();
            let most = piece_bytes(node);
            if dirty_bytes <= most {
                break;
            }
            for _ in 0..dirty_bytes.div_ceil(most) {
                write_piece(node, &mut group.iter().copied()).await;
            }
        }

        let ranges = node.state().begin_sync(group);
        node.files.sync(&ranges).await;
        logs = rest;
    }
}

fn group_length(node: &Node<'_>, logs: &[usize]) -> usize {
    let most = DIRTY_PIECES * piece_bytes(node);
    let mut bytes = 0;
    for (count, log) in logs.iter().enumerate() {
        if bytes >= most || count == PARALLEL_SYNC_LOGS {
            return count;
        }
        bytes += node.state().logs[*log].dirty_bytes.max(OPERATION_BYTES);
    }
    logs.len()
}

fn recycle_journal_files(state: &mut State) {
    let needed_files = state.logs.iter().filter_map(|log| log.needs_journal_file);
    let oldest_needed = needed_files.min().unwrap_or(state.journal.current_file());
    let freed = (oldest_needed - state.journal.oldest_file) as usize;
    state.journal.oldest_file = oldest_needed;
    state.journal.free_files = (state.journal.free_files + freed).min(FREE_JOURNAL_FILES);
}

async fn create_journal_file(node: &Node<'_>) {
    let mut left = JOURNAL_FILE_BYTES;
    while left > 0 {
        let bytes = node.policy().piece_bytes(node.now()).min(left);
        in_turn(node, DiskWork::JournalFile, bytes, node.files.overwrite(bytes)).await;
        left -= bytes;
    }
    node.state().journal.free_files += 1;
}
