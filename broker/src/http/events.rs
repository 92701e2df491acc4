//! Responses that are streams of Server-Sent Events.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::http::HeaderName;
use axum::http::header::CONTENT_TYPE;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use serde_json::Value;
use tokio::sync::mpsc;

use super::caller::Caller;
use super::error::HttpError;
use crate::limits::{EVENT_BYTES, EVENT_KEEPALIVE};
use crate::server::memory::{MemoryBudget, Permit};

/// Events that are sent together.
#[derive(Default)]
pub(super) struct Events(Vec<u8>);

impl Events {
    /// Adds an event without a name.
    pub(super) fn data(&mut self, json: &[u8]) {
        self.0.extend(b"data: ");
        // In JSON, a line break can only be white space. Here it would end the data.
        self.0.extend(json.iter().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { *byte }));
        self.0.extend(b"\n\n");
    }

    pub(super) fn named(&mut self, name: &str, data: &Value) {
        self.0.extend(format!("event: {name}\ndata: {data}\n\n").bytes());
    }

    /// Adds a block without data. It fires no event, but a browser sends its id when it reconnects.
    pub(super) fn id(&mut self, id: &str) {
        self.0.extend(format!("id: {id}\n\n").bytes());
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

/// Writes to a stream. The response ends when this is dropped.
pub(super) struct EventStream {
    /// Limited by `room`.
    queue: mpsc::UnboundedSender<(Bytes, Option<Permit>)>,
    room: Arc<MemoryBudget>,
}

impl EventStream {
    pub(super) fn open() -> (Self, Response) {
        let (queue, queued) = mpsc::unbounded_channel::<(Bytes, _)>();
        let body = futures_util::stream::unfold(queued, async |mut queued| {
            let bytes = match tokio::time::timeout(EVENT_KEEPALIVE, queued.recv()).await {
                Ok(next) => next?.0,
                Err(_) => Bytes::from_static(b":\n\n"),
            };
            Some((Ok::<_, Infallible>(bytes), queued))
        });
        // Without the second header, nginx holds events back.
        let headers = [(CONTENT_TYPE, "text/event-stream"), (HeaderName::from_static("x-accel-buffering"), "no")];
        (Self { queue, room: MemoryBudget::new(EVENT_BYTES) }, (headers, Body::from_stream(body)).into_response())
    }

    /// Takes the events, and queues them as soon as the reader has left room for them. Returns how long that took.
    pub(super) async fn send(&self, events: &mut Events) -> Duration {
        if events.len() == 0 {
            return Duration::ZERO;
        }
        let started = Instant::now();
        let room = self.room.take(events.len()).await;
        // `run` notices if the reader has left.
        drop(self.queue.send((std::mem::take(&mut events.0).into(), room)));
        started.elapsed()
    }

    /// Runs the work that writes to this stream, until the reader leaves or its login ends. An error is the last event.
    pub(super) async fn run(&self, caller: &Caller, work: impl Future<Output = Result<(), HttpError>>) {
        let outcome = tokio::select! {
            biased;
            () = self.queue.closed() => Ok(()),
            () = caller.ended() => Err(caller.why_ended()),
            outcome = work => outcome,
        };
        if let Err(error) = outcome {
            let mut last = Events::default();
            last.named("failure", &serde_json::json!(error));
            drop(self.queue.send((last.0.into(), None)));
        }
    }
}
