//! Writes, copies and reads transactions with our own client. `tests/interop/transactions.py` says which values.

use std::time::Duration;

use highwater_client::{Client, Commit, Consumer, Isolation, Kind, Record, StartFrom};
use serde_json::json;

const USAGE: &str = "usage: transactions write|copy|read BOOTSTRAP TOPIC PARTITIONS [ID] COUNT [TO]";
/// How long to wait for a broker, or for the next record.
const DEADLINE: Duration = Duration::from_secs(120);
const RECORDS_PER_POLL: usize = 40;

type Result<T> = std::result::Result<T, Box<dyn std::error::Error>>;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [verb, bootstrap, topic, partitions, rest @ ..] = arguments.as_slice() else { return Err(USAGE.into()) };
    let client = Client::builder(bootstrap).wait_for_broker(DEADLINE).connect().await?;
    let result = match (verb.as_str(), rest) {
        ("write", [id, count]) => json!(write(&client, topic, partitions.parse()?, id, count.parse()?).await?),
        ("copy", [id, count, to]) => json!(copy(&client, topic, id, count.parse()?, to).await?),
        ("read", [count]) => json!(read(&client, topic, partitions.parse()?, count.parse()?).await?),
        _ => return Err(USAGE.into()),
    };
    println!("{result}");
    Ok(())
}

async fn write(client: &Client, topic: &str, partitions: i32, id: &str, count: usize) -> Result<usize> {
    let mut producer = client.producer().transactional(id).build().await?;
    for number in 0..count {
        let transaction = producer.begin().await?;
        for partition in 0..partitions {
            let value = format!("{id} {number} {partition}");
            transaction.enqueue(Record::new(topic).partition(partition).value(value)).await?;
        }
        transaction.flush().await?;
        if number % 3 == 2 { transaction.abort().await? } else { transaction.commit().await? }
    }
    Ok(count)
}

async fn copy(client: &Client, topic: &str, id: &str, count: usize, to: &str) -> Result<usize> {
    let mut producer = client.producer().transactional(id).build().await?;
    let builder = client.consumer().group(id).topic(topic).start_from(StartFrom::Earliest);
    let mut consumer = builder.isolation(Isolation::ReadCommitted).commit(Commit::Manual).build().await?;
    let (mut copied, mut number) = (0, 0);
    while copied < count {
        let transaction = producer.begin().await?;
        consumer.rewind()?;
        let values = next_values(&mut consumer).await?;
        for value in &values {
            transaction.enqueue(Record::new(to).value(format!("{id} copied {value}"))).await?;
        }
        transaction.flush().await?;
        if transaction.add_offsets(&consumer).await.is_ok() && number % 3 == 1 {
            transaction.abort().await?;
        } else {
            match transaction.commit().await {
                Ok(()) => copied += values.len(),
                Err(error) if error.kind() == Kind::Aborted => eprintln!("{error}"),
                Err(error) => return Err(error.into()),
            }
        }
        number += 1;
    }
    consumer.close().await?;
    Ok(copied)
}

async fn read(client: &Client, topic: &str, partitions: i32, count: usize) -> Result<Vec<String>> {
    let builder = client.consumer().assign(topic, 0..partitions).start_from(StartFrom::Offset(0));
    let mut consumer = builder.isolation(Isolation::ReadCommitted).build().await?;
    let mut values = Vec::new();
    while values.len() < count {
        values.extend(next_values(&mut consumer).await?);
    }
    Ok(values)
}

async fn next_values(consumer: &mut Consumer) -> Result<Vec<String>> {
    let records = consumer.poll(RECORDS_PER_POLL, DEADLINE).await?;
    if records.is_empty() {
        return Err(format!("no record within {DEADLINE:?} at {:?}", consumer.positions()).into());
    }
    records.into_iter().map(|record| Ok(String::from_utf8(record.value.unwrap_or_default().into())?)).collect()
}
