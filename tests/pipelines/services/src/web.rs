//! `POST /orders`: accepts an order once it is durable.

use std::time::Duration;

use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, State};
use axum::http::StatusCode;
use axum::http::header::RETRY_AFTER;
use axum::response::{IntoResponse, Response};
use axum::routing::post;
use highwater_client::{Client, Producer, Record, TryEnqueue};
use serde_json::json;
use tokio::net::TcpListener;

use crate::ORDERS;
use crate::order::Order;

const MAX_ORDER_BYTES: usize = 16 << 10;
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);

/// Serves until `stop` is ready, and then answers the requests that have begun.
pub(crate) async fn run(
    client: &Client,
    listener: TcpListener,
    buffer_bytes: usize,
    stop: impl Future<Output = ()> + Send + 'static,
) -> std::io::Result<()> {
    let producer = client.producer().max_buffered_bytes(buffer_bytes).delivery_timeout(DELIVERY_TIMEOUT).build();
    let routes = Router::new().route("/orders", post(accept)).layer(DefaultBodyLimit::max(MAX_ORDER_BYTES));
    axum::serve(listener, routes.with_state(producer.clone())).with_graceful_shutdown(stop).await?;
    // Each request was answered with the result of its record.
    drop(producer.close().await);
    Ok(())
}

async fn accept(State(producer): State<Producer>, body: Bytes) -> Response {
    let record = match Order::parse(&body) {
        Ok(order) => Record::new(ORDERS).value(json!(order).to_string()).key(order.id),
        Err(reason) => return (StatusCode::BAD_REQUEST, reason).into_response(),
    };
    let written = match producer.try_enqueue(record) {
        Ok(delivery) => delivery.await,
        Err(TryEnqueue::Full(_)) => return try_later("too many orders are waiting".to_owned()),
        Err(TryEnqueue::Unknown(record)) => producer.send(*record).await,
        Err(TryEnqueue::Refused(error)) => Err(error),
    };
    match written {
        Ok(_) => StatusCode::ACCEPTED.into_response(),
        Err(error) if error.possibly_written() => (StatusCode::GATEWAY_TIMEOUT, error.to_string()).into_response(),
        Err(error) => try_later(error.to_string()),
    }
}

fn try_later(reason: String) -> Response {
    (StatusCode::SERVICE_UNAVAILABLE, [(RETRY_AFTER, "1")], reason).into_response()
}
