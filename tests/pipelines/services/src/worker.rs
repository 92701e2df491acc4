//! Turns each record of `orders` into exactly one receipt or one dead letter.

use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::{Client, Commit, ConsumerRecord, Isolation, Record, Result, StartFrom};
use serde_json::json;

use crate::order::Order;
use crate::payment::{PaymentError, charge};
use crate::{DEAD_LETTERS, ORDERS, RECEIPTS};

/// Also the limit of concurrent calls to the payment provider.
const ORDERS_PER_TRANSACTION: usize = 50;
const MAX_ATTEMPTS: u32 = 4;
/// It doubles with each attempt.
const FIRST_BACKOFF: Duration = Duration::from_millis(20);
/// How much of key, value and reason a dead letter keeps. If it were too large to write, it would stop the worker.
const MAX_COPIED_BYTES: usize = 64 << 10;

/// Works until `stop` is ready, and then commits the orders in progress.
pub(crate) async fn run(client: &Client, name: &str, stop: impl Future) -> Result<()> {
    let mut producer = client.producer().transactional(format!("payments-{name}")).build().await?;
    let member = client.consumer().group("payments").instance_id(name).topic(ORDERS).start_from(StartFrom::Earliest);
    let mut consumer = member.isolation(Isolation::ReadCommitted).commit(Commit::Manual).build().await?;
    producer
        .process(&mut consumer, ORDERS_PER_TRANSACTION, stop, async |orders, transaction| {
            // The transaction's timeout begins with its first record, so the slow part comes first.
            for result in join_all(orders.iter().map(handle)).await {
                transaction.enqueue(result).await?;
            }
            Result::Ok(())
        })
        .await?;
    producer.close().await?;
    consumer.close().await
}

/// Returns the receipt for an order, or its dead letter.
async fn handle(record: &ConsumerRecord) -> Record {
    let order = match Order::parse(record.value.as_deref().unwrap_or_default()) {
        Ok(order) => order,
        Err(reason) => return dead_letter(record, &reason, 0),
    };
    let (mut attempts, mut backoff) = (1, FIRST_BACKOFF);
    while let Err(error) = charge(&order, attempts).await {
        if matches!(error, PaymentError::Declined) || attempts == MAX_ATTEMPTS {
            return dead_letter(record, &error.to_string(), attempts);
        }
        tokio::time::sleep(backoff).await;
        (attempts, backoff) = (attempts + 1, backoff * 2);
    }
    Record::new(RECEIPTS).key(order.id).value(json!({ "cents": order.cents, "attempts": attempts }).to_string())
}

fn dead_letter(record: &ConsumerRecord, reason: &str, attempts: u32) -> Record {
    let copy = |bytes: &[u8]| bytes[..bytes.len().min(MAX_COPIED_BYTES)].to_vec();
    Record::new(DEAD_LETTERS)
        .key(copy(record.key.as_deref().unwrap_or_default()))
        .value(copy(record.value.as_deref().unwrap_or_default()))
        .header("reason", copy(reason.as_bytes()))
        .header("attempts", attempts.to_string())
        .header("source", format!("{}-{}@{}", record.topic, record.partition, record.offset))
}
