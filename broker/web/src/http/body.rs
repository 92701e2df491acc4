//! The body of a request, as every route gets it: decompressed, limited in size and time, and counted as memory of the node.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use axum::http::header::{CONTENT_ENCODING, TRANSFER_ENCODING};
use axum::http::{HeaderMap, HeaderName};
use bytes::Bytes;
use highwater_kafka::server::limits::{MEMORY_WAIT, READ_STALL, READ_STALL_BYTES};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::records::batch::RecordsError;
use highwater_protocol::records::compression::{Compression, decompress};
use highwater_services::base::limits::{READ_BYTES, SHORTAGE_CHECK, SHORTAGE_STALL, SMALL_BYTES};
use highwater_services::base::memory;
use highwater_services::base::sharing::Permit;
use http_body_util::BodyExt;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

use super::Port;
use super::error::HttpError;
use super::limits::HTTP_BODY_BYTES;
use super::memory::{MemoryShare, RequestMemory};

/// Tracks the reading of a request body. The body's memory is released when both this and the body are dropped.
pub(super) struct BodyIntake {
    /// The memory reserved for the body. It is set when the first bytes arrive, by which time the user is known.
    memory: Mutex<Option<MemoryShare>>,
    /// The body's permit among the limited number of bodies that the node reads concurrently while memory is short. A
    /// small body needs none.
    place: OnceLock<Permit>,
    is_complete: AtomicBool,
}

impl BodyIntake {
    /// Whether the whole body has arrived.
    pub(super) fn is_complete(&self) -> bool {
        self.is_complete.load(Ordering::Relaxed)
    }
}

/// Wraps the body of a request in one that decompresses it and enforces the limits on size, time and memory. Its errors
/// are [`HttpError`]s.
pub(super) fn limit(request: Request, port: &Port, memory: &Arc<RequestMemory>) -> (Request, Arc<BodyIntake>) {
    let is_empty = request.body().is_end_stream();
    let is_complete = AtomicBool::new(is_empty);
    let intake = Arc::new(BodyIntake { memory: Mutex::default(), place: OnceLock::new(), is_complete });
    if is_empty {
        return (request, intake);
    }
    let encoding = encoding(request.headers());
    let request = request.map(|body| {
        let arrival = Arrival {
            body,
            encoding,
            port: port.clone(),
            memory: Arc::clone(memory),
            intake: Arc::clone(&intake),
            bytes: 0,
            waited: Duration::ZERO,
            progress: Mark::default(),
            large_progress: Mark::default(),
        };
        Body::from_stream(futures_util::stream::try_unfold(arrival, async |mut arrival| {
            Ok::<_, HttpError>(arrival.next().await?.map(|piece| (piece, arrival)))
        }))
    });
    (request, intake)
}

/// Returns the error for a body above a limit.
pub(super) fn too_large(limit: usize) -> HttpError {
    HttpError::new(ErrorCode::MessageTooLarge, format!("the body exceeds the limit of {limit} bytes"))
}

/// Returns how a body is compressed.
pub(super) fn encoding(headers: &HeaderMap) -> Result<Compression, HttpError> {
    let transfer = codings(headers, TRANSFER_ENCODING, "chunked");
    if !transfer.is_empty() {
        return Err(HttpError::unsupported(format!(
            "Transfer-Encoding {transfer} is not supported: use Content-Encoding"
        )));
    }
    match codings(headers, CONTENT_ENCODING, "identity").as_str() {
        // Some programs name their charset here. That compresses nothing.
        "" | "utf-8" | "utf8" => Ok(Compression::None),
        "gzip" | "x-gzip" => Ok(Compression::Gzip),
        "zstd" => Ok(Compression::Zstd),
        other => {
            Err(HttpError::unsupported(format!("Content-Encoding {other} is not supported: use gzip, zstd or none")))
        }
    }
}

/// Returns the codings in all lines of a header as one lowercase list. It leaves out `plain`, the coding that needs no
/// decoding.
fn codings(headers: &HeaderMap, name: HeaderName, plain: &str) -> String {
    let mut codings = Vec::new();
    for line in headers.get_all(name) {
        let line = String::from_utf8_lossy(line.as_bytes()).to_lowercase();
        for coding in line.split(',').map(str::trim) {
            if !coding.is_empty() && coding != plain {
                codings.push(coding.to_owned());
            }
        }
    }
    codings.join(", ")
}

/// Decompresses a whole body.
pub(super) fn inflate(codec: Compression, packed: &Bytes, limit: usize) -> Result<Bytes, HttpError> {
    decompress(codec, packed, limit).map_err(|error| match error {
        RecordsError::TooLarge(_) => {
            let error = too_large(limit);
            HttpError { message: format!("{} after decompression", error.message), ..error }
        }
        RecordsError::NoMemory(message) => HttpError::busy(message),
        error => HttpError::invalid(format!("the body is not {}, as Content-Encoding says: {error}", codec.name())),
    })
}

/// The state of a request body that is still being received.
struct Arrival {
    body: Body,
    encoding: Result<Compression, HttpError>,
    port: Port,
    memory: Arc<RequestMemory>,
    intake: Arc<BodyIntake>,
    bytes: usize,
    /// How long the node has waited for the body's bytes. Time in which the route was busy does not count, because the
    /// caller cannot send then.
    waited: Duration,
    /// The last point at which the request body had grown fast enough. The timeout for a stalled upload counts from
    /// there.
    progress: Mark,
    /// When the body last grew by `READ_BYTES`. This checks the minimum speed while other requests wait for its memory.
    large_progress: Mark,
}

/// A snapshot of a body's progress: the time waited and the bytes received so far.
#[derive(Default)]
struct Mark {
    waited: Duration,
    bytes: usize,
}

impl Arrival {
    /// Returns the next piece of the body, or `None` at its end. A compressed body is returned as one decompressed
    /// piece.
    async fn next(&mut self) -> Result<Option<Bytes>, HttpError> {
        let codec = self.encoding.clone()?;
        if self.intake.is_complete() {
            return Ok(None);
        }
        if codec == Compression::None {
            return self.receive().await;
        }
        let mut packed = Vec::new();
        while let Some(piece) = self.receive().await? {
            packed.extend_from_slice(&piece);
        }
        self.inflate(codec, packed.into()).await.map(Some)
    }

    async fn inflate(&mut self, codec: Compression, packed: Bytes) -> Result<Bytes, HttpError> {
        match inflate(codec, &packed, READ_BYTES) {
            Err(error) if error.code == ErrorCode::MessageTooLarge => {}
            small => return small,
        }
        // A few bytes may stand for the largest body.
        self.reserve(self.bytes + HTTP_BODY_BYTES).await?;
        let heavy = self.port.server()?.limits().heavy();
        let inflated = heavy.run(self.memory.caller_id(), 0, move || inflate(codec, &packed, HTTP_BODY_BYTES)).await;
        let Some(inflated) = inflated else {
            return Err(HttpError::new(ErrorCode::UnknownServerError, "failed to decompress: see the node's log"));
        };
        let inflated = inflated?;

        if let Some(share) = self.intake.memory.lock().await.as_mut() {
            share.resize(inflated.len());
        }
        Ok(inflated)
    }

    /// Returns the next bytes of the body as the caller has sent them, without decompressing them.
    async fn receive(&mut self) -> Result<Option<Bytes>, HttpError> {
        self.check_size(self.announced_rest())?;
        // Before the read, which lets the buffer of the connection grow.
        self.take_place().await?;

        let mut waited_since = Instant::now();
        let frame = loop {
            let arrived = timeout(SHORTAGE_CHECK, self.body.frame()).await;
            self.waited += std::mem::replace(&mut waited_since, Instant::now()).elapsed();
            self.check_speed()?;
            if let Ok(frame) = arrived {
                break frame;
            }
        };
        let Some(frame) = frame else {
            self.intake.is_complete.store(true, Ordering::Relaxed);
            return Ok(None);
        };
        let frame = frame.map_err(|error| HttpError::invalid(format!("cannot read the body: {error}")))?;
        let piece = frame.into_data().unwrap_or_default();
        self.check_size(piece.len())?;

        self.bytes += piece.len();
        // A caller may write one short line at a time.
        if self.bytes >= self.progress.bytes + READ_STALL_BYTES || piece.contains(&b'\n') {
            self.progress = Mark { waited: self.waited, bytes: self.bytes };
        }
        if self.bytes >= self.large_progress.bytes + READ_BYTES {
            self.large_progress = Mark { waited: self.waited, bytes: self.bytes };
        }
        // Large bodies that each held a part of their memory would wait for each other.
        let takes_all = self.bytes > READ_BYTES && self.port.budget.memory.counts_announced_lengths();
        let rest = if takes_all { self.announced_rest() } else { 0 };
        self.reserve(self.bytes.saturating_add(rest)).await?;
        Ok(Some(piece))
    }

    async fn take_place(&mut self) -> Result<(), HttpError> {
        let is_small = self.bytes + self.announced_rest() <= SMALL_BYTES;
        if is_small || self.intake.place.get().is_some() || !memory::current().is_short() {
            return Ok(());
        }
        let taken = timeout(MEMORY_WAIT, self.port.budget.http_bodies.take(self.memory.caller_id(), 1)).await;
        let place = taken.map_err(|_| HttpError::busy("too many bodies arrive for this node's memory: try again"))?;
        self.intake.place.get_or_init(|| place);
        Ok(())
    }

    fn announced_rest(&self) -> usize {
        usize::try_from(self.body.size_hint().lower()).unwrap_or(usize::MAX)
    }

    async fn reserve(&mut self, bytes: usize) -> Result<(), HttpError> {
        let mut share = self.intake.memory.lock().await;
        let share = share.get_or_insert_with(|| self.memory.share());
        share.grow_to(bytes).await?;
        share.set_filled(self.bytes);
        Ok(())
    }

    fn check_size(&self, more: usize) -> Result<(), HttpError> {
        if self.bytes.saturating_add(more) <= HTTP_BODY_BYTES { Ok(()) } else { Err(too_large(HTTP_BODY_BYTES)) }
    }

    fn check_speed(&self) -> Result<(), HttpError> {
        if self.waited - self.progress.waited >= READ_STALL {
            return Err(HttpError::invalid(format!("the body stopped arriving for {} s", READ_STALL.as_secs())));
        }
        let is_slow = self.waited - self.large_progress.waited >= SHORTAGE_STALL;
        let has_wanted_memory = || self.bytes > READ_BYTES && self.port.memory.is_short();
        let has_wanted_place = || self.intake.place.get().is_some() && self.port.budget.http_bodies.has_waiters();
        if is_slow && (has_wanted_memory() || has_wanted_place()) {
            return Err(HttpError::busy("the body arrives slowly, and other requests need its memory: try again"));
        }
        Ok(())
    }
}
