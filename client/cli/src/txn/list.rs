//! `txn list`: lists transactional ids, or the transactions that are open in the partitions of a topic.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::{StreamExt, TryStreamExt, stream};
use highwater_client::Error;
use highwater_client::admin::{Admin, TransactionListing};
use highwater_common::json::status::TransactionStatus;
use highwater_common::transaction::is_unfinished;
use serde::Serialize;

use super::{open_ms, seconds};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

/// The maximum number of transactions that are described concurrently.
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

/// A transactional id, with the age of its open transaction.
struct AgedTransaction {
    listing: TransactionListing,
    open_ms: Option<i64>,
}

/// A transaction that is open in one partition. Rows are sorted in the order of these fields.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct OpenTransaction {
    partition: i32,
    first_offset: i64,
    producer_id: i64,
}

/// A transactional id in `txn list --json`.
#[derive(Serialize)]
struct ListedTransaction<'a> {
    id: &'a str,
    producer_id: i64,
    #[serde(flatten)]
    status: TransactionStatus,
}

/// A transaction in `txn list --topic TOPIC --json`. The last three fields are null if no coordinator lists it.
#[derive(Serialize)]
struct OpenTransactionObject<'a> {
    topic: &'a str,
    partition: i32,
    first_offset: i64,
    producer_id: i64,
    id: Option<&'a str>,
    state: Option<&'a str>,
    open_ms: Option<i64>,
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
    let transactions = with_ages(admin, |listing| is_selected(listing, states)).await?;

    let mut rows = Vec::new();
    for AgedTransaction { listing, open_ms } in transactions {
        if is_json {
            let status =
                TransactionStatus { state: listing.state.to_string(), coordinator: listing.coordinator, open_ms };
            output::object(&ListedTransaction { id: &listing.id, producer_id: listing.producer_id, status })?;
        }
        rows.push(vec![
            listing.id,
            listing.state.to_string(),
            listing.producer_id.to_string(),
            listing.coordinator.to_string(),
            open_ms.map_or_else(dash, seconds),
        ]);
    }
    if is_json { Ok(()) } else { output::table(&["ID", "STATE", "PRODUCER", "COORDINATOR", "OPEN"], &rows) }
}

/// Whether the values of `--state` select a transaction.
fn is_selected(listing: &TransactionListing, states: &[String]) -> bool {
    if states.is_empty() || has_state(states, listing.state.name()) {
        return true;
    }
    has_state(states, OPEN) && is_unfinished(&listing.state)
}

fn has_state(states: &[String], name: &str) -> bool {
    states.iter().any(|state| state.eq_ignore_ascii_case(name))
}

async fn show_topic(admin: &Admin, topic: &str, is_json: bool) -> Result<(), Failure> {
    let mut open = BTreeSet::new();
    let mut errors = Vec::new();
    for answer in admin.describe_producers_each(topic).await? {
        match answer {
            Ok(producer) => {
                let Some(first_offset) = producer.transaction_start else { continue };
                open.insert(OpenTransaction {
                    partition: producer.partition,
                    first_offset,
                    producer_id: producer.producer_id,
                });
            }
            Err(error) => errors.push(error),
        }
    }

    let producer_ids: BTreeSet<i64> = open.iter().map(|transaction| transaction.producer_id).collect();
    let mut by_producer = BTreeMap::new();
    for transaction in with_ages(admin, |listing| producer_ids.contains(&listing.producer_id)).await? {
        by_producer.insert(transaction.listing.producer_id, transaction);
    }

    let mut rows = Vec::new();
    for OpenTransaction { partition, first_offset, producer_id } in open {
        let transaction = by_producer.get(&producer_id);
        let id = transaction.map(|transaction| transaction.listing.id.clone());
        let state = transaction.map(|transaction| transaction.listing.state.to_string());
        let open_ms = transaction.and_then(|transaction| transaction.open_ms);
        if is_json {
            output::object(&OpenTransactionObject {
                topic,
                partition,
                first_offset,
                producer_id,
                id: id.as_deref(),
                state: state.as_deref(),
                open_ms,
            })?;
        }
        rows.push(vec![
            partition.to_string(),
            first_offset.to_string(),
            producer_id.to_string(),
            id.unwrap_or_else(dash),
            state.unwrap_or_else(dash),
            open_ms.map_or_else(dash, seconds),
        ]);
    }
    if !is_json {
        output::table(&["PARTITION", "OFFSET", "PRODUCER", "ID", "STATE", "OPEN"], &rows)?;
    }

    for error in &errors {
        eprintln!("highwater: {error}");
    }
    if errors.is_empty() {
        return Ok(());
    }
    Err(Failure::error(format!("the list lacks partitions of {topic}: `highwater cluster health` says why")))
}

/// Returns the transactional ids that pass a filter.
async fn with_ages(admin: &Admin, filter: impl Fn(&TransactionListing) -> bool) -> Result<Vec<AgedTransaction>, Error> {
    let listings = admin.list_transactions().await?.into_iter().filter(filter);
    let requests = stream::iter(listings).map(|listing| with_age(admin, listing));
    requests.buffered(CONCURRENT_REQUESTS).try_collect().await
}

async fn with_age(admin: &Admin, listing: TransactionListing) -> Result<AgedTransaction, Error> {
    if !is_unfinished(&listing.state) {
        return Ok(AgedTransaction { listing, open_ms: None });
    }
    let description = admin.describe_transaction(&listing.id).await?;
    Ok(AgedTransaction { listing, open_ms: open_ms(&description) })
}

fn dash() -> String {
    "-".to_owned()
}
