//! `txn describe`: shows what the coordinator knows of a transactional id.

use std::collections::BTreeMap;

use clap::builder::NonEmptyStringValueParser;
use highwater_client::admin::TransactionDescription;
use highwater_common::json::status::TransactionStatus;
use serde::Serialize;

use super::{open_ms, seconds};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Arguments of `txn describe`.
#[derive(clap::Args, Clone, Debug)]
pub struct DescribeArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Transactional id.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) id: String,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// The output of `txn describe --json`.
#[derive(Serialize)]
struct TransactionObject {
    id: String,
    #[serde(flatten)]
    status: TransactionStatus,
    producer_id: i64,
    producer_epoch: i16,
    timeout_ms: u128,
    started_at: Option<i64>,
    partitions: BTreeMap<String, Vec<i32>>,
    /// The groups whose offsets the transaction holds, or null if that is unknown.
    groups: Option<Vec<String>>,
}

/// Runs `txn describe`.
pub(super) async fn run(arguments: DescribeArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let transaction = admin.describe_transaction(&arguments.id).await?;
    let groups = admin.transaction_groups(&transaction).await;
    let groups = groups.inspect_err(|error| eprintln!("highwater: cannot tell whose offsets it holds: {error}")).ok();
    let open_ms = open_ms(&transaction);
    let status = TransactionStatus::new(&transaction, open_ms);
    let TransactionDescription { id, state, producer_id, producer_epoch, coordinator, timeout, partitions, .. } =
        transaction;

    if arguments.json {
        return output::object(&TransactionObject {
            id,
            status,
            producer_id,
            producer_epoch,
            timeout_ms: timeout.as_millis(),
            started_at: transaction.started_at,
            partitions: BTreeMap::from_iter(partitions),
            groups,
        });
    }

    let age = open_ms.map(|age| format!(" for {}", seconds(age))).unwrap_or_default();
    output::line(&output::escaped(&format!(
        "{id}: {state}{age}, timeout {timeout:?}, producer {producer_id}, epoch {producer_epoch}, \
         coordinated by node {coordinator}"
    )))?;
    for group in groups.unwrap_or_default() {
        output::line(&format!("holds offsets of group {}", output::escaped(&group)))?;
    }
    let rows: Vec<_> = partitions.into_iter().map(|(topic, numbers)| vec![topic, output::numbers(&numbers)]).collect();
    output::table(&["TOPIC", "PARTITIONS"], &rows)
}
