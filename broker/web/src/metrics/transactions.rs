//! Metrics of the transactions that this node coordinates.

use highwater_core::txn::Description;
use highwater_features::server::Server;
use highwater_services::base::page::Page;

pub(super) fn write(page: &mut Page, server: &Server, unfinished: &[Description]) {
    let now = server.clock().best_guess().0;
    let oldest = unfinished.iter().filter_map(|transaction| Some(transaction.started?.0)).fold(now, i64::min);
    let (open, decided): (Vec<_>, Vec<_>) = unfinished.iter().partition(|transaction| transaction.is_ongoing());
    page.gauge("highwater_transactions_open", "Transactions that are neither committed nor aborted yet.", open.len());
    page.gauge(
        "highwater_transaction_oldest_seconds",
        "Age of the oldest transaction that is open or waits for markers. 0 if there is none.",
        now.saturating_sub(oldest) as f64 / 1000.0,
    );
    page.gauge(
        "highwater_transaction_markers_pending",
        "Markers of committed or aborted transactions that their partitions have not confirmed yet.",
        decided.iter().map(|transaction| transaction.partitions.len()).sum::<usize>(),
    );
    page.counter(
        "highwater_hanging_transactions_aborted_total",
        "Transactions that this node aborted in a partition because no coordinator knew them.",
        server.node().hanging_transactions_aborted(),
    );
}
