//! Writes exactly one record to `invoices` for each record in `orders`, however often it is killed and restarted:
//!
//! ```text
//! cargo run -p highwater-client --example invoices -- localhost:9092 billing-0
//! ```
//!
//! It keeps nothing on disk: its position is committed together with the invoices. Instances with other names share the work.

mod stop;

use highwater_client::{Client, Commit, Isolation, Record, StartFrom};

const ORDERS_PER_TRANSACTION: usize = 100;

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, name] = arguments.as_slice() else { return Err("usage: invoices BOOTSTRAP NAME".into()) };
    let client = Client::builder(bootstrap).connect().await?;

    // This aborts the transaction that the last run left open.
    let mut producer = client.producer().transactional(name).build().await?;
    // With an instance id, the group does not wait for the session of the last run to expire.
    let orders = client.consumer().group("billing").instance_id(name).topic("orders").start_from(StartFrom::Earliest);
    let mut consumer = orders.isolation(Isolation::ReadCommitted).commit(Commit::Manual).build().await?;

    producer
        .process(&mut consumer, ORDERS_PER_TRANSACTION, stop::signal()?, async |orders, transaction| {
            for order in orders {
                let invoice = [b"invoice for ", order.value.as_deref().unwrap_or_default()].concat();
                transaction.enqueue(Record::new("invoices").value(invoice)).await?;
            }
            highwater_client::Result::Ok(())
        })
        .await?;
    producer.close().await?;
    Ok(consumer.close().await?)
}
