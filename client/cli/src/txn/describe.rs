//! `txn describe`: shows what the coordinator knows of a transactional id.

use std::collections::BTreeMap;

use clap::builder::NonEmptyStringValueParser;
use highwater_client::admin::TransactionDescription;
use serde_json::json;

use super::{open_ms, seconds};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Arguments of `txn describe`.
#[derive(clap::Args, Clone, Debug)]
pub struct DescribeArguments {
    #[command(flatten)]
    connect: Connect,
    /// Transactional id.
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    id: String,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// Runs `txn describe`.
pub(super) async fn run(arguments: DescribeArguments) -> Result<(), Failure> {
    let found = arguments.connect.client().await?.admin().describe_transaction(&arguments.id).await?;
    let open_ms = open_ms(&found);
    let TransactionDescription { id, state, producer_id, producer_epoch, coordinator, timeout, partitions, .. } = found;
    if arguments.json {
        return output::object(&json!({
            "id": id, "state": state, "producer_id": producer_id, "producer_epoch": producer_epoch,
            "coordinator": coordinator, "timeout_ms": timeout.as_millis(), "started_at": found.started_at,
            "open_ms": open_ms, "partitions": BTreeMap::from_iter(partitions),
        }));
    }
    let age = open_ms.map(|age| format!(" for {}", seconds(age))).unwrap_or_default();
    output::line(&output::escaped(&format!(
        "{id}: {state}{age}, timeout {timeout:?}, producer {producer_id}, epoch {producer_epoch}, \
         coordinated by broker {coordinator}"
    )))?;
    let rows: Vec<_> = partitions.into_iter().map(|(topic, numbers)| vec![topic, output::numbers(&numbers)]).collect();
    output::table(&["TOPIC", "PARTITIONS"], &rows)
}
