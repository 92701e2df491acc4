//! Our client, on the runtime that `#[tokio::main]` starts.

use std::collections::VecDeque;

use futures_util::{FutureExt, StreamExt};
use highwater_client::{Client, Consumer, Producer, Record, RecordRef, Statistics};

use crate::Result;
use crate::case::{BUFFER_BYTES, CONSUMER, Case, GROUP, PRODUCER, Role, TOPIC};
use crate::meter::{Figures, Meter, Reading, STEP};

pub fn run(case: Case, address: &str, meter: Meter, borrows: bool) -> Result<Figures> {
    tokio::runtime::Runtime::new()?.block_on(async {
        let (builder, statistics) = (Client::builder(address), Statistics::new());
        let client = if borrows { builder.hooks(statistics.clone()) } else { builder }.connect().await?;
        match (case.role, borrows) {
            (Role::Produce, false) => produce_owned(&producer(&client, case)?, case, meter).await,
            (Role::Produce, true) => produce_borrowed(&producer(&client, case)?, case, meter, &statistics).await,
            (_, false) => consume_owned(consumer(&client, case).await?, case, meter).await,
            (_, true) => consume_borrowed(consumer(&client, case).await?, case, meter).await,
        }
    })
}

fn producer(client: &Client, case: Case) -> Result<Producer> {
    let builder = client.producer().compression(case.compression).max_buffered_bytes(BUFFER_BYTES);
    Ok(PRODUCER.iter().try_fold(builder, |builder, (key, value)| builder.set(key, value))?.build())
}

async fn consumer(client: &Client, case: Case) -> Result<Consumer> {
    let builder = client.consumer().topic(TOPIC).set("queued.max.bytes", &BUFFER_BYTES.to_string())?;
    let builder = if case.role == Role::Group { builder.group(GROUP) } else { builder };
    Ok(CONSUMER.iter().try_fold(builder, |builder, (key, value)| builder.set(key, value))?.build().await?)
}

/// Sends a `Record` for each value, and takes the result of each from its `Delivery`.
async fn produce_owned(producer: &Producer, case: Case, mut meter: Meter) -> Result<Figures> {
    let (mut records, mut deliveries, mut acknowledged) = (case.records(), VecDeque::new(), 0);
    loop {
        for (partition, value) in records.by_ref().take(STEP) {
            deliveries.push_back(producer.enqueue(Record::new(TOPIC).partition(partition).value(value)).await?);
        }
        while let Some(result) =
            deliveries.front_mut().and_then(|first| tokio::task::unconstrained(first).now_or_never())
        {
            std::hint::black_box(result?);
            deliveries.pop_front();
            acknowledged += 1;
        }
        if let Some(figures) = meter.check(acknowledged) {
            return Ok(figures);
        }
    }
}

/// Sends a `RecordRef` for each value, and learns the results from hooks, as librdkafka does from its callback.
async fn produce_borrowed(
    producer: &Producer,
    case: Case,
    mut meter: Meter,
    statistics: &Statistics,
) -> Result<Figures> {
    let mut records = case.records();
    loop {
        for (partition, value) in records.by_ref().take(STEP) {
            drop(producer.enqueue_ref(RecordRef::new(TOPIC).partition(partition).value(value)).await?);
        }
        let counters = statistics.snapshot();
        assert_eq!(counters.records_failed, 0);
        if let Some(figures) = meter.check(counters.records_written) {
            return Ok(figures);
        }
    }
}

/// Reads the consumer as a stream.
async fn consume_owned(mut consumer: Consumer, case: Case, mut meter: Meter) -> Result<Figures> {
    let mut reading = Reading::new(case);
    loop {
        for _ in 0..STEP {
            let record = consumer.next().await.ok_or("the consumer has ended")??;
            reading.add(record.partition, record.offset, record.value.as_deref());
        }
        if let Some(figures) = meter.check(reading.records) {
            return Ok(figures);
        }
    }
}

/// Reads batches.
async fn consume_borrowed(mut consumer: Consumer, case: Case, mut meter: Meter) -> Result<Figures> {
    let mut reading = Reading::new(case);
    loop {
        let batch = consumer.next_batch().await.ok_or("the consumer has ended")??;
        batch.iter().for_each(|record| reading.add(batch.partition(), record.offset, record.value));
        if let Some(figures) = meter.check(reading.records) {
            return Ok(figures);
        }
    }
}
