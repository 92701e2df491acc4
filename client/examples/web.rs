//! A web service that answers only once its record is stored:
//!
//! ```text
//! cargo run -p highwater-client --features json --example web -- localhost:9092 127.0.0.1:3000
//! curl -X POST localhost:3000/orders/ann/1200
//! ```

mod stop;

use std::time::Duration;

use axum::Router;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::post;
use highwater_client::{Client, Producer, Record, RecordMeta};
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

/// A caller gets an error after this time, instead of waiting for the cluster.
const TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Serialize, Deserialize)]
struct Order {
    customer: String,
    cents: u32,
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [bootstrap, address] = arguments.as_slice() else { return Err("usage: web BOOTSTRAP ADDRESS".into()) };
    let client = Client::builder(bootstrap).connect().await?;
    let producer = client.producer().delivery_timeout(TIMEOUT).max_block(TIMEOUT).build();

    let routes = Router::new().route("/orders/{customer}/{cents}", post(take_order)).with_state(producer.clone());
    let listener = TcpListener::bind(address).await?;
    println!("{}", listener.local_addr()?);
    axum::serve(listener, routes).with_graceful_shutdown(stop::signal()?).await?;
    Ok(producer.close_checked(TIMEOUT).await?)
}

async fn take_order(State(producer): State<Producer>, Path(order): Path<Order>) -> (StatusCode, String) {
    match store(&producer, &order).await {
        Ok(stored) => (StatusCode::CREATED, format!("partition {}, offset {}\n", stored.partition, stored.offset)),
        Err(error) if error.possibly_written() => (StatusCode::GATEWAY_TIMEOUT, format!("perhaps stored: {error}\n")),
        Err(error) => (StatusCode::SERVICE_UNAVAILABLE, format!("not stored: {error}\n")),
    }
}

async fn store(producer: &Producer, order: &Order) -> highwater_client::Result<RecordMeta> {
    // The key keeps the orders of a customer in their order.
    producer.send(Record::new("orders").key(order.customer.clone()).json(order)?).await
}
