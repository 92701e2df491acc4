//! Fetch (key 1), versions 4 to 18: returns committed batches, and waits for more if there are too few bytes.
//!
//! Version 7 added fetch sessions (KIP-227), version 11 reading from followers (KIP-392), version 13 topic ids. The
//! first batch is always returned whole, however large, so that a consumer never gets stuck.

mod compacted_end;
mod follower;
mod lookup;
mod options;
mod result;

use std::pin::pin;

use futures_util::future::select;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::fetch_response::NodeEndpoint;
use highwater_protocol::message::{FetchRequest, FetchResponse, Message};
use highwater_protocol::wire::Reader;
use highwater_services::base::limits::SMALL_BYTES;
use highwater_services::read::fetched::FetchedPartitions;
use highwater_services::read::sessions::{self, SessionRequest};
use highwater_services::read::wait_until_readable;
use tokio::time::{Instant, sleep_until, timeout_at};

use self::options::FetchOptions;
use self::result::FetchResult;
use crate::api::leaders::changing::endpoints;
use crate::api::limits::{FETCH_MEMORY_FACTOR, POLLING_PAUSE, WIDE_FETCH_TIME};
use crate::api::request::response::Response;
use crate::api::request::{Answer, RequestContext};

/// First version with fetch sessions.
const WITH_SESSIONS: i16 = 7;
/// First version with topic ids instead of names.
const BY_ID: i16 = 13;
/// First version whose response names the current leader of a partition that is led elsewhere (KIP-951).
const NAMES_LEADERS: i16 = 16;

pub(crate) fn handle(context: &RequestContext, mut reader: Reader) -> Result<Answer, DecodeError> {
    let context = context.clone();
    if reader.remaining() > SMALL_BYTES {
        return Ok(Answer::Pending(Box::pin(run_wide(context, reader))));
    }
    let request = FetchRequest::decode(&mut reader, context.version)?;
    Ok(Answer::Pending(Box::pin(run_timed(context, request))))
}

/// Handles a fetch of many partitions. It reserves the working memory before it decodes the request, so that a waiting
/// fetch holds only its raw bytes.
async fn run_wide(context: RequestContext, mut reader: Reader) -> Response {
    context.reserve_response(reader.remaining().saturating_mul(FETCH_MEMORY_FACTOR)).await;
    let decoded = FetchRequest::decode(&mut reader, context.version);
    drop(reader);

    match decoded {
        Ok(request) => run_timed(context, request).await,
        Err(error) => {
            tracing::warn!(client = %context.client.address, %error, "rejected a malformed fetch");
            context.rights(&context.server.image());
            let body = FetchResponse { error_code: ErrorCode::InvalidRequest.number(), ..FetchResponse::default() };
            context.encode(&body, Vec::new())
        }
    }
}

async fn run_timed(context: RequestContext, request: FetchRequest) -> Response {
    let started = std::time::Instant::now();
    let response = run(&context, request).await;
    context.server.telemetry().metrics().record_response(highwater_protocol::api::ApiKey::Fetch, started.elapsed());
    response
}

async fn run(context: &RequestContext, request: FetchRequest) -> Response {
    let server = &context.server;
    // The answers that come before the first read reveal nothing.
    context.rights(&server.image());
    let allowance = context.fetch_allowance();

    // No session starts with an empty response.
    let has_session = context.version >= WITH_SESSIONS && (allowance.is_ok() || sessions::continues(&request));
    let session_request = if has_session {
        server.data().sessions().begin(
            &request,
            context.version >= BY_ID,
            context.limited_client(),
            std::time::Instant::now(),
        )
    } else {
        Ok(SessionRequest::without_session(&request))
    };
    let mut session_request = match session_request {
        Ok(session_request) => session_request,
        Err(code) => {
            let body = FetchResponse { error_code: code.number(), ..FetchResponse::default() };
            return context.encode(&body, Vec::new());
        }
    };

    let session_id = session_request.session_id;
    let max_bytes = match allowance {
        Ok(bytes) => bytes,
        // The client has used more than its quota. It asks again for the same records.
        Err(throttle_time_ms) => {
            session_request.finish();
            let body = FetchResponse { session_id, throttle_time_ms, ..FetchResponse::default() };
            return context.encode(&body, Vec::new());
        }
    };
    let mut options = FetchOptions::of(context, &request, session_id != 0);
    options.max_bytes = options.max_bytes.min(max_bytes);
    options.min_bytes = options.min_bytes.min(options.max_bytes);
    // No budget would count it during the wait.
    drop(request);

    let partitions = &mut session_request.partitions;
    let mut result = read_and_wait(context, partitions, &options).await;
    // This error resets a consumer, so it needs a confirmed leader.
    if !result.out_of_range.is_empty() {
        server.data().reads().confirm_leadership(&result.out_of_range).await;
        result = FetchResult::read(context, partitions, &options);
    }

    let names_leaders = context.version >= NAMES_LEADERS && result.add_current_leaders(server, partitions).await;
    let node_endpoints = if names_leaders {
        endpoints(context, |node_id, host, port, rack| NodeEndpoint { node_id, host, port, rack })
    } else {
        Vec::new()
    };

    let copied_bytes = result.fit_to_memory(context).await;
    let uncopied_bytes = result.bytes - copied_bytes;
    let throttle_time_ms = context.charge(QuotaKey::ConsumerByteRate, result.bytes as f64);
    result.count_traffic(context);

    let answer_at = result.answer_at;
    let (results, slices) = result.into_payloads(context).await;
    let responses = partitions.respond(results, options.isolation);
    session_request.finish();
    let body = FetchResponse { throttle_time_ms, session_id, responses, node_endpoints, ..FetchResponse::default() };
    let mut response = context.encode(&body, slices);
    drop(body);
    context.recount_response(&mut response, uncopied_bytes);

    if let Some(answer_at) = answer_at {
        sleep_until(answer_at).await;
    }
    response
}

/// Reads the partitions of a fetch, and waits for more records until there are enough bytes or the maximum wait time is
/// over. The final read happens after the last wait, so it checks the client's current permissions.
async fn read_and_wait(
    context: &RequestContext,
    partitions: &mut FetchedPartitions,
    options: &FetchOptions,
) -> FetchResult {
    let started = Instant::now();
    let mut read_started = started;
    let mut result = FetchResult::read(context, partitions, options);
    if !result.unflushed.is_empty() {
        wait_until_readable(&result.unflushed).await;
        read_started = Instant::now();
        result = FetchResult::read(context, partitions, options);
    }

    loop {
        let deadline = started + result.max_wait(&context.server, options);
        if result.is_sufficient(options) || partitions.is_empty() || Instant::now() >= deadline {
            return result;
        }
        if !context.server.data().reads().waiting.admit(context.caller_id(""), partitions) {
            // After an empty response, the consumer asks again at once.
            result.answer_at = (result.requested_bytes() == 0).then(|| deadline.min(started + POLLING_PAUSE));
            return result;
        }

        // The memory for waiting fetches counts it from now on.
        context.count_response(0);
        partitions.waiter.count_found(result.requested_bytes());
        let arrived = partitions.waiter.arrived();
        match result.download {
            Some(download) => {
                // A fetch of thousands of partitions does not read them all again for each block that arrives.
                if read_started.elapsed() > WIDE_FETCH_TIME {
                    sleep_until(deadline.min(read_started + 10 * read_started.elapsed())).await;
                }
                drop(timeout_at(deadline, select(arrived, pin!(download.wait()))).await)
            }
            None => drop(timeout_at(deadline, arrived).await),
        }

        read_started = Instant::now();
        result = FetchResult::read(context, partitions, options);
    }
}
