//! A test of a program that uses Kafka, with a real node inside the test. The manual of the client links to it.

use std::time::Duration;

use highwater::testing::Broker;
use highwater_client::{Client, Record, StartFrom};

#[derive(serde::Serialize, serde::Deserialize, PartialEq, Debug)]
struct Order {
    cents: u32,
}

#[tokio::test]
async fn an_order_arrives() -> Result<(), Box<dyn std::error::Error>> {
    let broker = Broker::start()?;
    let client = Client::builder(broker.address()).connect().await?;
    client.producer().build().send(Record::new("orders").json(&Order { cents: 1200 })?).await?;

    let mut consumer = client.consumer().topic("orders").start_from(StartFrom::Earliest).build().await?;
    let records = consumer.poll(1, Duration::from_secs(30)).await?;
    assert_eq!(records[0].json::<Order>()?, Order { cents: 1200 });
    Ok(())
}
