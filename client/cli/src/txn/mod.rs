//! `highwater txn`: transactions, and the partitions that they hold up.

mod abort;
mod describe;
mod list;

use highwater_client::admin::TransactionDescription;
use highwater_common::transaction::is_unfinished;

use crate::failure::Failure;
use crate::now_ms;

/// Commands for transactions.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Txn {
    /// List transactional ids, or the open transactions of a topic.
    #[command(visible_alias = "ls")]
    List(list::ListArguments),
    /// Show the state and the partitions of a transaction.
    #[command(visible_alias = "get")]
    Describe(describe::DescribeArguments),
    /// Abort an open transaction, and fence its producer.
    Abort(abort::AbortArguments),
}

/// Runs a command.
pub(crate) async fn run(txn: Txn) -> Result<(), Failure> {
    match txn {
        Txn::List(arguments) => list::run(arguments).await,
        Txn::Describe(arguments) => describe::run(arguments).await,
        Txn::Abort(arguments) => abort::run(arguments).await,
    }
}

/// Returns the age of a transaction that is unfinished.
fn open_ms(transaction: &TransactionDescription) -> Option<i64> {
    if !is_unfinished(&transaction.state) {
        return None;
    }
    transaction.started_at.map(|start| now_ms().saturating_sub(start).max(0))
}

fn seconds(milliseconds: i64) -> String {
    format!("{:.1}s", milliseconds as f64 / 1000.0)
}
