//! What the conveniences of the client cost: typed JSON beside serde by hand, and both workers with calls that wait.

use std::hint::black_box;
use std::process::ExitCode;
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use highwater_benches::{Failure, block_on, processor_time, report};
use highwater_client::admin::{ConfigChange, NewTopic};
use highwater_client::{Client, Record, StartFrom};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tokio::sync::Semaphore;

const ROUNDS: usize = 9;
const JSON_RECORDS: u32 = 200_000;
const WORKER_RECORDS: u32 = 40_000;
const CONCURRENCY: usize = 100;
const CALL_TIME: Duration = Duration::from_millis(10);

#[derive(Serialize, Deserialize)]
struct Order {
    id: u32,
    customer: String,
    items: Vec<String>,
}

#[derive(Clone, Copy)]
enum Encoding {
    Typed,
    ByHand,
}

#[derive(Clone, Copy)]
enum GroupKind {
    Share,
    Consumer,
}

fn main() -> ExitCode {
    report(block_on(measure()))
}

async fn measure() -> Result<Value, Failure> {
    let bootstrap = std::env::args().nth(1).ok_or("usage: services BOOTSTRAP")?;
    let client = Client::builder(bootstrap).connect().await?;
    let mut ratios = Vec::new();
    for _ in 0..ROUNDS {
        let typed = write_and_read(&client, Encoding::Typed).await?;
        ratios.push(typed.div_duration_f64(write_and_read(&client, Encoding::ByHand).await?));
    }
    ratios.sort_by(f64::total_cmp);

    Ok(json!({
        "typed_by_hand_ratio": { "median": ratios[ROUNDS / 2], "lowest": ratios[0], "highest": ratios[ROUNDS - 1] },
        "share_worker_per_second": worker_rate(&client, GroupKind::Share).await?,
        "group_worker_per_second": worker_rate(&client, GroupKind::Consumer).await?,
    }))
}

/// Returns the name of a new topic with this many records, of a thousand keys.
async fn write(client: &Client, records: u32, encoding: Encoding) -> Result<String, Failure> {
    let topic = format!("services-{}", std::time::UNIX_EPOCH.elapsed()?.as_nanos());
    client.admin().create_topic(NewTopic::new(&topic).partitions(1), false).await?;
    let producer = client.producer().build();
    let mut order = Order { id: 0, customer: "Ann Example".to_owned(), items: vec!["green tea, 100 g".to_owned(); 3] };
    while order.id < records {
        let record = Record::new(&topic).key((order.id % 1000).to_string());
        let record = match encoding {
            Encoding::Typed => record.json(&order)?,
            Encoding::ByHand => record.value(serde_json::to_vec(&order)?),
        };
        drop(producer.enqueue(record).await?);
        order.id += 1;
    }
    producer.flush_checked().await?;
    Ok(topic)
}

/// Returns the processor time of this process.
async fn write_and_read(client: &Client, encoding: Encoding) -> Result<Duration, Failure> {
    let this = Some(std::process::id());
    let before = processor_time(this)?;
    let topic = write(client, JSON_RECORDS, encoding).await?;
    let mut consumer = client.consumer().topic(&topic).start_from(StartFrom::Earliest).build().await?;
    let mut read = 0;
    while read < JSON_RECORDS {
        for record in consumer.poll(500, Duration::MAX).await? {
            black_box::<Order>(match encoding {
                Encoding::Typed => record.json()?,
                Encoding::ByHand => serde_json::from_slice(record.value.as_deref().unwrap_or_default())?,
            });
            read += 1;
        }
    }
    let used = processor_time(this)? - before;
    client.admin().delete_topic(&topic).await?;
    Ok(used)
}

/// Measures from the start of the first call to the end of the last.
async fn worker_rate(client: &Client, kind: GroupKind) -> Result<f64, Failure> {
    let name = write(client, WORKER_RECORDS, Encoding::Typed).await?;
    let from_start = ConfigChange::Set("share.auto.offset.reset".to_owned(), "earliest".to_owned());
    client.admin().alter_group_configs(&name, &[from_start], false).await?;

    let progress = Arc::new(Progress { begun: OnceLock::new(), finished: Semaphore::new(0) });
    let of_calls = Arc::clone(&progress);
    let call = |_| async move {
        of_calls.begun.get_or_init(Instant::now);
        tokio::time::sleep(CALL_TIME).await;
        of_calls.finished.add_permits(1);
        Ok(())
    };
    let mut took = None;
    let stop = async {
        drop(progress.finished.acquire_many(WORKER_RECORDS).await);
        took = progress.begun.get().map(Instant::elapsed);
    };
    match kind {
        GroupKind::Share => client.share_consumer(&name).topic(&name).work(CONCURRENCY, stop, call).await?,
        GroupKind::Consumer => {
            client
                .consumer()
                .group(&name)
                .topic(&name)
                .start_from(StartFrom::Earliest)
                .work(CONCURRENCY, stop, call)
                .await?
        }
    }
    client.admin().delete_topic(&name).await?;
    Ok(f64::from(WORKER_RECORDS) / took.ok_or("the worker got no record")?.as_secs_f64())
}

struct Progress {
    begun: OnceLock<Instant>,
    finished: Semaphore,
}
