//! Takes orders from a queue, a hundred at a time, until Ctrl-C or SIGTERM. Start as many as you like:
//!
//! ```text
//! cargo run -p highwater-client --features json --example worker -- localhost:9092
//! ```

mod stop;

use std::time::Duration;

use highwater_client::{Client, ConsumerRecord, WorkError};

#[derive(serde::Deserialize)]
struct Order {
    customer: String,
    cents: u32,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    // A worker reports failed records only in its log.
    tracing_subscriber::fmt().with_writer(std::io::stderr).init();
    let bootstrap = std::env::args().nth(1).ok_or("usage: worker BOOTSTRAP")?;
    let client = Client::builder(bootstrap).connect().await?;
    let orders = client.share_consumer("receipts").topic("orders");
    let orders = orders.call_timeout(Duration::from_secs(30)).stop_timeout(Duration::from_secs(20));
    Ok(orders.work(100, stop::signal()?, send_receipt).await?)
}

async fn send_receipt(record: ConsumerRecord) -> Result<(), WorkError> {
    let order: Order = record.json().map_err(WorkError::reject)?;
    println!("{} has paid {} cents", order.customer, order.cents);
    Ok(())
}
