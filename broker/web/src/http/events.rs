//! Responses that are streams of Server-Sent Events.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::{Duration, Instant};

use axum::body::Body;
use axum::extract::Request;
use axum::http::header::{ACCEPT, CONNECTION, CONTENT_TYPE};
use axum::http::{HeaderMap, HeaderName, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use highwater_common::json::sorted;
use highwater_services::base::sharing::Permit;
use serde::Serialize;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::caller::Caller;
use super::error::HttpError;
use super::extract::header;
use super::limits::{EVENT_BYTES, EVENT_KEEPALIVE};
use super::memory::{MemoryShare, RequestMemory};

pub(super) const TAIL: &str = "/v1/tail";
pub(super) const LAST_EVENT_ID: HeaderName = HeaderName::from_static("last-event-id");
const EVENT_STREAM: &str = "text/event-stream";
/// How long an `EventSource` should wait before it tries again.
const RETRY_MS: u32 = 1000;

/// Whether a request comes from an `EventSource`, or from a library like it.
pub(super) fn is_event_source(headers: &HeaderMap) -> bool {
    header(headers, &ACCEPT).is_some_and(|types| types.to_lowercase().contains(EVENT_STREAM))
}

/// Middleware that turns a temporary error of `/v1/tail` into a stream with one `failure` event, so that an
/// `EventSource` reconnects. Any status but 200 would end it permanently.
pub(super) async fn let_tails_reconnect(request: Request, next: Next) -> Response {
    if request.uri().path() != TAIL || !is_event_source(request.headers()) {
        return next.run(request).await;
    }
    let last_id = header(request.headers(), &LAST_EVENT_ID).map(str::to_owned);
    let response = next.run(request).await;
    let Some(error) = response.extensions().get::<HttpError>() else { return response };
    let may_pass = error.status.is_server_error() || error.status == StatusCode::TOO_MANY_REQUESTS;
    if !may_pass {
        return response;
    }

    let mut events = EventBuffer(format!("retry: {RETRY_MS}\n").into_bytes());
    events.named("failure", &error.end_of_stream());
    // By the standard, an event without an id on a new connection makes the reader forget its id.
    if let Some(id) = &last_id {
        events.id(id);
    }
    ([(CONTENT_TYPE, EVENT_STREAM), (CONNECTION, "close")], events.0).into_response()
}

/// A buffer of Server-Sent Events that are sent together.
#[derive(Default)]
pub(super) struct EventBuffer(Vec<u8>);

impl EventBuffer {
    /// Adds an event without a name.
    pub(super) fn data(&mut self, json: &[u8]) {
        self.0.extend(b"data: ");
        // In JSON, a line break can only be white space. Here it would end the data.
        self.0.extend(json.iter().map(|byte| if matches!(byte, b'\r' | b'\n') { b' ' } else { *byte }));
        self.0.extend(b"\n\n");
    }

    pub(super) fn named(&mut self, name: &str, data: &impl Serialize) {
        self.0.extend(format!("event: {name}\ndata: {}\n\n", sorted(data)).bytes());
    }

    /// Gives the last event an id, which a reader sends when it reconnects. Without an event, the id is a block of its own, which
    /// some libraries ignore.
    pub(super) fn id(&mut self, id: &str) {
        // The empty line that ends the last event.
        self.0.pop();
        self.0.extend(format!("id: {id}\n\n").bytes());
    }

    pub(super) fn len(&self) -> usize {
        self.0.len()
    }
}

/// The writing end of a response of Server-Sent Events. The response ends when this is dropped.
pub(super) struct EventStream {
    /// The events that wait to be written. The channel is unbounded, but each entry holds permits of a semaphore that
    /// limits the queued bytes.
    queue: mpsc::UnboundedSender<(Bytes, Option<OwnedSemaphorePermit>)>,
    capacity: Arc<Semaphore>,
    memory: Arc<RequestMemory>,
}

/// Events that count as memory of the node until they are written.
struct CountedEvents {
    events: EventBuffer,
    _memory: MemoryShare,
}

impl AsRef<[u8]> for CountedEvents {
    fn as_ref(&self) -> &[u8] {
        &self.events.0
    }
}

impl EventStream {
    pub(super) fn open(caller: &Caller) -> (Self, Response) {
        let (queue, queued) = mpsc::unbounded_channel::<(Bytes, _)>();
        let body = futures_util::stream::unfold(queued, async |mut queued| {
            let bytes = match tokio::time::timeout(EVENT_KEEPALIVE, queued.recv()).await {
                Ok(next) => next?.0,
                Err(_) => Bytes::from_static(b":\n\n"),
            };
            Some((Ok::<_, Infallible>(bytes), queued))
        });
        // Without the second header, nginx holds events back.
        let headers = [(CONTENT_TYPE, EVENT_STREAM), (HeaderName::from_static("x-accel-buffering"), "no")];
        let stream =
            Self { queue, capacity: Arc::new(Semaphore::new(EVENT_BYTES)), memory: Arc::clone(&caller.memory) };
        (stream, (headers, Body::from_stream(body)).into_response())
    }

    /// Drains `events` into the stream, as soon as the node has memory for them and the reader has caught up enough.
    /// Returns how long it waited for the reader. Events whose memory is already `reserved` do not wait for it again.
    pub(super) async fn send(
        &self,
        events: &mut EventBuffer,
        reserved: Option<MemoryShare>,
    ) -> Result<Duration, HttpError> {
        let mut events = std::mem::take(events);
        if events.len() == 0 {
            return Ok(Duration::ZERO);
        }
        events.0.shrink_to_fit();
        let memory = reserved.map(|mut reserved| {
            reserved.resize(events.len());
            reserved
        });
        let mut memory = memory.unwrap_or_else(|| self.memory.share());
        memory.grow_to(events.len()).await?;
        // A few events may have got no memory. Nothing else waits in the queue with them.
        let needed = if memory.try_grow_to(events.len()) { events.len() } else { EVENT_BYTES };
        memory.set_filled(events.len());

        let started = Instant::now();
        let capacity = Arc::clone(&self.capacity).acquire_many_owned(needed.clamp(1024, EVENT_BYTES) as u32).await.ok();
        // `run` notices if the reader has left.
        drop(self.queue.send((Bytes::from_owner(CountedEvents { events, _memory: memory }), capacity)));
        Ok(started.elapsed())
    }

    /// Runs the work that writes to this stream, until the reader disconnects, its login ends, or its permit is
    /// reclaimed for another caller. An error is sent as the last event.
    pub(super) async fn run(
        &self,
        caller: &Caller,
        mut place: Permit,
        work: impl Future<Output = Result<(), HttpError>>,
    ) {
        let outcome = tokio::select! {
            biased;
            () = self.queue.closed() => Ok(()),
            () = caller.ended() => Err(caller.why_ended()),
            () = place.reclaimed() => Err(HttpError::busy("a caller with fewer streams needs this place: try again")),
            outcome = work => outcome,
        };
        if let Err(error) = outcome {
            let mut last = EventBuffer::default();
            last.named("failure", &error.end_of_stream());
            drop(self.queue.send((last.0.into(), None)));
        }
    }
}
