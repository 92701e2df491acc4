//! Readers on rskafka, which has no groups. `tests/interop/python/watcher.py` describes the arguments and the output.

use std::error::Error;
use std::sync::Arc;

use futures::StreamExt;
use rskafka::client::ClientBuilder;
use rskafka::client::consumer::{StartOffset, StreamConsumerBuilder};
use rskafka::client::partition::UnknownTopicHandling;

const PARTITIONS: i32 = 2;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, readers @ ..] = &arguments[..] else { return Err("usage: BOOTSTRAP READER...".into()) };
    for reader in readers {
        let words: Vec<&str> = reader.split(':').collect();
        let [name, _mode, topics @ ..] = &words[..] else { return Err("a reader is NAME:MODE:TOPIC...".into()) };
        for topic in topics {
            for partition in 0..PARTITIONS {
                let (bootstrap, name, topic) = (bootstrap.clone(), name.to_string(), topic.to_string());
                tokio::spawn(async move {
                    if let Err(error) = read(&bootstrap, &name, &topic, partition).await {
                        println!("{name} error {error}");
                    }
                });
            }
        }
    }

    tokio::task::spawn_blocking(|| std::io::copy(&mut std::io::stdin(), &mut std::io::sink())).await??;
    Ok(())
}

/// Reads on connections of its own, because a fetch waits for those before it on its connection.
async fn read(bootstrap: &str, name: &str, topic: &str, partition: i32) -> Result<(), Box<dyn Error>> {
    let addresses = bootstrap.split(',').map(str::to_owned).collect();
    let client = ClientBuilder::new(addresses).client_id(name).build().await?;
    let partition_client = client.partition_client(topic, partition, UnknownTopicHandling::Retry).await?;

    let mut stream = StreamConsumerBuilder::new(Arc::new(partition_client), StartOffset::Earliest).build();
    while let Some(result) = stream.next().await {
        let (record, _high_watermark) = result?;
        let value = record.record.value.unwrap_or_default();
        println!("{name} got {topic} {partition} {} {}", record.offset, String::from_utf8_lossy(&value));
    }
    Ok(())
}
