//! Readers of the scenario tests, on our own client: `watcher BOOTSTRAP READER...`.
//!
//! `tests/interop/python/watcher.py` describes the arguments and the output.

use std::error::Error;
use std::time::Duration;

use highwater_client::{Client, Consumer, GroupProtocol, PartitionPosition, StartFrom};

const PARTITIONS: i32 = 2;
const POLL: Duration = Duration::from_millis(500);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, readers @ ..] = &arguments[..] else { return Err("usage: watcher BOOTSTRAP READER...".into()) };
    for reader in readers {
        let words: Vec<&str> = reader.split(':').collect();
        let [name, mode, topics @ ..] = &words[..] else { return Err("a reader is NAME:MODE:TOPIC...".into()) };

        let client = Client::builder(bootstrap).client_id(*name).connect().await?;
        let mut builder = client.consumer().start_from(StartFrom::Earliest);
        for topic in topics {
            builder = if *mode == "assigned" { builder.assign(*topic, 0..PARTITIONS) } else { builder.topic(*topic) };
        }
        builder = match *mode {
            "assigned" => builder,
            "consumer" => builder.group(*name).protocol(GroupProtocol::Consumer),
            _ => builder.group(*name),
        };
        tokio::spawn(read((*name).to_owned(), builder.build().await?));
    }

    tokio::task::spawn_blocking(|| std::io::copy(&mut std::io::stdin(), &mut std::io::sink())).await??;
    Ok(())
}

async fn read(name: String, mut consumer: Consumer) {
    let mut known_positions = Vec::new();
    while !consumer.is_ended() {
        let records = consumer.poll(100, POLL).await.unwrap_or_else(|error| {
            println!("{name} error {error}");
            Vec::new()
        });
        for record in records {
            let value = String::from_utf8_lossy(record.value.as_deref().unwrap_or_default());
            println!("{name} got {} {} {} {value}", record.topic, record.partition, record.offset);
        }

        let positions = consumer.positions();
        if positions != known_positions {
            for PartitionPosition { topic, partition, offset } in &positions {
                println!("{name} position {topic} {partition} {offset}");
            }
            known_positions = positions;
        }
    }
}
