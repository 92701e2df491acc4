//! The flusher thread, with the steps of `NodeThreads::flusher`.

use std::time::Duration;

use highwater_storage::policy::{FlushObservation, FlushTime, GrowthWait, LogPlan, SyncedBytes};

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
        if let Some(limit) = small_log_limit(node)
            && let Some(observation) = flush(node, take(node, limit)).await
        {
            node.policy().record_flush(observation, node.now());
        }

        node.begin_round();
        let Some(observation) = flush(node, take(node, usize::MAX)).await else { continue };
        let growth_wait = node.policy().record_flush(observation, node.now());
        node.wake_producers();

        let is_syncing = node.policy().plan_flush(node.now()).is_syncing();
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
    if !plan.is_syncing() {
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
    let bytes: usize = flush.sizes.iter().sum();
    let (synced_logs, synced) = follow_plan(node, &flush);
    let journalled_bytes = (bytes - synced.new) as u64;
    node.state().journal.append(journalled_bytes);

    let processor =
        FLUSH_COST + SYNC_COST * synced_logs.len() as u32 + time_of(journalled_bytes, COPIED_BYTES_PER_SECOND);
    if !flush.logs.is_empty() {
        write(node, &synced_logs, journalled_bytes, processor).await;
    }
    node.policy().end_flush(node.now());
    node.executor.notify(&node.turn_ended);

    let mut state = node.state();
    state.unflushed_bytes -= bytes;
    state.totals.acknowledged_bytes += bytes as u64;
    for request in &flush.requests {
        state.open_requests[request.client] -= 1;
        node.executor.notify(&node.answered[request.client]);
    }

    (bytes > 0).then(|| FlushObservation {
        bytes,
        logs: flush.logs.len(),
        synced,
        time: FlushTime { disk: node.now() - began - processor, processor },
        silence: node.now() - state.silent_since,
        waiting_bytes: state.unflushed_bytes,
    })
}

/// Returns the logs to sync, and their bytes.
fn follow_plan(node: &Node<'_>, flush: &Flush) -> (Vec<usize>, SyncedBytes) {
    let state = &mut *node.state();
    let plan = node.policy().plan_flush(node.now());
    let (routes, synced) = plan.routes(&flush.sizes, |position| state.logs[flush.logs[position]].dirty_bytes);

    let mut synced_logs = Vec::new();
    for (log, route) in flush.logs.iter().zip(routes) {
        if route == LogPlan::Sync {
            synced_logs.push(*log);
            continue;
        }
        if route == LogPlan::JournalAndSyncSoon {
            state.logs_to_sync_soon.push(*log);
        }
        state.logs[*log].needs_journal_file.get_or_insert(state.journal.current_file());
    }
    (synced_logs, synced)
}

/// Writes the journal record while the segments are synced.
async fn write(node: &Node<'_>, synced_logs: &[usize], journalled_bytes: u64, processor: Duration) {
    let ranges = node.state().begin_sync(synced_logs);
    node.executor.sleep(processor).await;

    let record_written = node.files.start_overwrite(journalled_bytes);
    node.files.sync(&ranges).await;
    node.executor.sleep_until(record_written).await;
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
