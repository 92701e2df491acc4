//! The flusher thread, with the steps of `NodeThreads::flusher`.

use std::time::Duration;

use highwater_storage::limits::OPERATION_BYTES;
use highwater_storage::policy::{FlushObservation, FlushTime, GrowthWait, LogPlan};

use super::node::{Node, Request};
use super::volume::time_of;

/// The processor time of a flush, without its logs.
const FLUSH_COST: Duration = Duration::from_micros(100);
/// The same for each synced log.
const SYNC_COST: Duration = Duration::from_micros(100);
/// The rate at which a processor copies entries into the journal.
const COPIED_BYTES_PER_SECOND: u64 = 1_500_000_000;

/// The part of the queue that a flush has taken.
struct Flush {
    logs: Vec<usize>,
    /// The new bytes of each log.
    sizes: Vec<usize>,
    requests: Vec<Request>,
}

pub(super) async fn run(node: &Node<'_>) {
    let mut was_syncing = false;
    loop {
        while node.state().queued_logs.is_empty() {
            node.executor.wait(&node.appended).await;
        }
        if let Some(limit) = small_log_limit(node) {
            flush(node, take(node, limit)).await;
        }

        node.begin_round();
        let Some(observation) = flush(node, take(node, usize::MAX)).await else { continue };
        let growth_wait = node.policy().record_flush(observation, node.now());
        node.wake_producers();

        let is_syncing = node.policy().plan_flush(node.now()).lets_small_logs_ahead();
        node.state().totals.path_changes += u64::from(is_syncing != was_syncing);
        was_syncing = is_syncing;

        renew_delay(node).await;
        if let Some(wait) = growth_wait {
            let_flush_grow(node, wait).await;
        }
    }
}

fn small_log_limit(node: &Node<'_>) -> Option<usize> {
    let plan = node.policy().plan_flush(node.now());
    if !plan.lets_small_logs_ahead() {
        return None;
    }
    let state = node.state();
    plan.small_log_limit(state.queued_logs.iter().map(|log| state.logs[*log].queued_bytes))
}

/// Takes the logs with fewer bytes than the limit, and the requests that need no others.
fn take(node: &Node<'_>, limit: usize) -> Flush {
    let state = &mut *node.state();
    let logs: Vec<usize> = state.queued_logs.extract_if(.., |log| state.logs[*log].queued_bytes < limit).collect();
    let sizes = logs.iter().map(|log| std::mem::take(&mut state.logs[*log].queued_bytes)).collect();
    let is_taken = |request: &mut Request| request.logs.iter().all(|log| state.logs[*log].queued_bytes == 0);
    let requests = state.queued_requests.extract_if(.., is_taken).collect();
    Flush { logs, sizes, requests }
}

/// Makes logs durable and answers their requests. Returns `None` if there are none.
async fn flush(node: &Node<'_>, flush: Flush) -> Option<FlushObservation> {
    let began = node.now();
    node.policy().begin_flush();
    let (synced_logs, journalled_bytes) = follow_plan(node, &flush);
    let processor =
        FLUSH_COST + SYNC_COST * synced_logs.len() as u32 + time_of(journalled_bytes, COPIED_BYTES_PER_SECOND);
    if !flush.logs.is_empty() {
        write(node, &synced_logs, journalled_bytes, processor).await;
    }
    node.policy().end_flush(node.now());
    node.executor.notify(&node.turn_ended);

    let mut state = node.state();
    let bytes = flush.sizes.iter().sum();
    state.unflushed_bytes -= bytes;
    state.totals.acknowledged_bytes += bytes as u64;
    for request in &flush.requests {
        state.open_requests[request.client] -= 1;
        node.executor.notify(&node.answered[request.client]);
    }

    (bytes > 0).then(|| FlushObservation {
        bytes,
        logs: flush.logs.len(),
        has_syncs: !synced_logs.is_empty(),
        time: FlushTime { disk: node.now() - began - processor, processor },
        silence: node.now() - state.silent_since,
        waiting_bytes: state.unflushed_bytes,
        is_write_back_behind: node.policy().is_write_back_behind(),
    })
}

/// Returns the logs to sync, and the bytes for the journal.
fn follow_plan(node: &Node<'_>, flush: &Flush) -> (Vec<usize>, u64) {
    let state = &mut *node.state();
    let plan = node.policy().plan_flush(node.now());
    let routes = plan.routes(&flush.sizes, |position| state.logs[flush.logs[position]].dirty_bytes);

    let mut synced_logs = Vec::new();
    let mut journalled_bytes = 0;
    for ((log, bytes), route) in flush.logs.iter().zip(&flush.sizes).zip(routes) {
        if route == LogPlan::Sync {
            synced_logs.push(*log);
            continue;
        }
        if route == LogPlan::JournalAndSyncSoon {
            state.logs_to_sync_soon.push(*log);
        }
        journalled_bytes += *bytes as u64;
        state.logs[*log].needs_journal_file.get_or_insert(state.journal.current_file());
    }
    state.journal.append(journalled_bytes);
    (synced_logs, journalled_bytes)
}

/// Writes the journal record while the segments are synced.
async fn write(node: &Node<'_>, synced_logs: &[usize], journalled_bytes: u64, processor: Duration) {
    let began = node.now();
    let shows_delay = synced_logs.is_empty() && journalled_bytes <= OPERATION_BYTES && !node.policy().is_busy();
    let ranges = node.state().begin_sync(synced_logs);
    node.executor.sleep(processor).await;

    let record_written = node.files.start_overwrite(journalled_bytes);
    node.files.sync(&ranges).await;
    node.executor.sleep_until(record_written).await;
    if shows_delay {
        node.policy().record_delay(node.now() - began, node.now());
    }
}

/// Has the steps of `Store::renew_delay`.
async fn renew_delay(node: &Node<'_>) {
    if !node.policy().is_delay_outdated(node.now()) {
        return;
    }

    node.policy().begin_flush();
    node.policy().hold_back_work();
    if node.policy().is_busy() {
        node.files.overwrite(0).await;
    }
    let began = node.now();
    node.executor.sleep(FLUSH_COST).await;
    node.files.overwrite(0).await;
    node.policy().record_delay(node.now() - began, node.now());
    node.policy().end_flush(node.now());
    node.executor.notify(&node.turn_ended);
}

async fn let_flush_grow(node: &Node<'_>, wait: GrowthWait) {
    let began = node.now();
    let mut bytes = node.state().unflushed_bytes;
    let mut grown_at = began;
    while !wait.is_over(bytes, node.now() - began, node.now() - grown_at) {
        node.executor.sleep(GrowthWait::STEP).await;
        let before = std::mem::replace(&mut bytes, node.state().unflushed_bytes);
        if bytes > before {
            grown_at = node.now();
        }
    }
}
