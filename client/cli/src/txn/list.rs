//! `txn list`: lists transactional ids, or the transactions that are open in the partitions of a topic.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_client::Error;
use highwater_client::admin::{Admin, TransactionListing};
use highwater_common::transaction::is_unfinished;
use serde_json::json;

use super::{open_ms, seconds};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// Transactions that are described at the same time.
const CONCURRENT_REQUESTS: usize = 16;
/// Stands for all states in which a transaction holds up consumers.
const OPEN: &str = "open";
const STATES: [&str; 7] =
    [OPEN, "Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"];

/// Arguments of `txn list`.
#[derive(clap::Args, Clone, Debug)]
pub struct ListArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Show only ids in these states; `open` is Ongoing, PrepareCommit or PrepareAbort.
    #[arg(long, value_parser = STATES, value_delimiter = ',', ignore_case = true, conflicts_with = "topic")]
    state: Vec<String>,
    /// Show the open transactions in each partition of this topic; consumers of committed records wait for the first.
    #[arg(short, long)]
    pub(crate) topic: Option<String>,
    /// Print JSON, one object per id; with --topic, one per transaction and partition.
    #[arg(long)]
    json: bool,
}

/// Runs `txn list`.
pub(super) async fn run(arguments: ListArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    match &arguments.topic {
        Some(topic) => show_topic(&admin, topic, arguments.json).await,
        None => show_ids(&admin, &arguments.state, arguments.json).await,
    }
}

async fn show_ids(admin: &Admin, states: &[String], is_json: bool) -> Result<(), Failure> {
    let is_named = |name: &str| states.iter().any(|state| state.eq_ignore_ascii_case(name));
    let is_wanted = |transaction: &TransactionListing| {
        states.is_empty() || is_named(&transaction.state) || is_named(OPEN) && is_unfinished(transaction.state())
    };
    let mut rows = Vec::new();
    for (transaction, age) in with_ages(admin, is_wanted).await? {
        if is_json {
            output::object(&json!({
                "id": transaction.id, "state": transaction.state, "producer_id": transaction.producer_id,
                "coordinator": transaction.coordinator, "open_ms": age,
            }))?;
        }
        let age = age.map_or_else(dash, seconds);
        rows.push(vec![
            transaction.id,
            transaction.state,
            transaction.producer_id.to_string(),
            transaction.coordinator.to_string(),
            age,
        ]);
    }
    if is_json { Ok(()) } else { output::table(&["ID", "STATE", "PRODUCER", "COORDINATOR", "OPEN"], &rows) }
}

async fn show_topic(admin: &Admin, topic: &str, is_json: bool) -> Result<(), Failure> {
    let answers = admin.describe_producers_each(topic).await?;
    let missing: Vec<&Error> = answers.iter().filter_map(|answer| answer.as_ref().err()).collect();
    let producers = answers.iter().flatten();
    let open: BTreeSet<_> = producers
        .filter_map(|producer| Some((producer.partition, producer.transaction_start?, producer.producer_id)))
        .collect();
    let producer_ids: BTreeSet<i64> = open.iter().map(|(_, _, producer)| *producer).collect();
    let known = with_ages(admin, |transaction| producer_ids.contains(&transaction.producer_id)).await?;
    let known: BTreeMap<i64, _> = known.iter().map(|aged| (aged.0.producer_id, aged)).collect();
    let mut rows = Vec::new();
    for (partition, first_offset, producer) in open {
        let (id, state) =
            known.get(&producer).map(|(transaction, _)| (transaction.id.clone(), transaction.state.clone())).unzip();
        let age = known.get(&producer).and_then(|(_, age)| *age);
        if is_json {
            output::object(&json!({
                "topic": topic, "partition": partition, "first_offset": first_offset, "producer_id": producer,
                "id": id, "state": state, "open_ms": age,
            }))?;
        }
        let numbers = [partition.into(), first_offset, producer].map(|number| number.to_string());
        rows.push([numbers, [id, state, age.map(seconds)].map(|text| text.unwrap_or_else(dash))].concat());
    }
    if !is_json {
        output::table(&["PARTITION", "OFFSET", "PRODUCER", "ID", "STATE", "OPEN"], &rows)?;
    }

    for error in &missing {
        eprintln!("highwater: {error}");
    }
    if missing.is_empty() {
        return Ok(());
    }
    Err(Failure::error(format!("the list lacks partitions of {topic}: `highwater cluster health` says why")))
}

/// Returns the wanted ids, each with the age of its open transaction in milliseconds.
async fn with_ages(
    admin: &Admin,
    is_wanted: impl Fn(&TransactionListing) -> bool,
) -> Result<Vec<(TransactionListing, Option<i64>)>, Error> {
    let wanted = admin.list_transactions().await?.into_iter().filter(is_wanted);
    let with_age = |transaction: TransactionListing| async move {
        let age = if is_unfinished(transaction.state()) {
            open_ms(&admin.describe_transaction(&transaction.id).await?)
        } else {
            None
        };
        Ok((transaction, age))
    };
    stream::iter(wanted).map(with_age).buffered(CONCURRENT_REQUESTS).try_collect().await
}

fn dash() -> String {
    "-".to_owned()
}
