//! One client connection. Each request runs in order, until it only has to wait, and responses are sent in order.

mod read_buffer;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::io;
use std::net::SocketAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::BytesMut;
use futures_util::FutureExt;
use highwater_core::controller::security::quotas::QuotaKey;
use highwater_features::server::Server;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error::DecodeError;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::frame::LENGTH_BYTES;
use highwater_services::base::actions::Actions;
use highwater_services::base::admission::Share;
use highwater_services::base::counters::CountedClient;
use highwater_services::base::limits::READ_BYTES;
use highwater_services::base::memory::Reservation;
use highwater_services::base::sharing::{CallerId, Permit};
use highwater_services::security::{PasswordConnection, PasswordUse, Session, SessionEnd};
use tokio::sync::watch;
use tokio::time::{Instant, Sleep};

use self::read_buffer::RequestProgress;
use super::limits::{
    FAILED_LOGIN_DELAY, IDLE_BUFFER, ISOLATED_LOOKUPS, LOGIN_GRACE, PENDING_REQUESTS, READ_STALL, READ_STALL_BYTES,
    STOP_GRACE, UNSENT_RESPONSE_BYTES, WRITE_BATCH_BYTES,
};
use super::login::{Reply, StartedLogin, report_success};
use super::proxy::ProxyError;
use super::transport::Transport;
use crate::api::request::Answer;
use crate::api::request::mute::Mute;
use crate::api::request::remote_client::RemoteClient;
use crate::api::request::response::Response;
use crate::api::request::throttling::longest_mute;
use crate::api::request::tracking::TrackedClient;
use crate::api::{self, RequestError};

/// The requests that return records.
const FETCHES: [ApiKey; 3] = [ApiKey::Fetch, ApiKey::ShareFetch, ApiKey::ReceiveRecords];
/// The requests that act on records produced before them. They reach a partition by another path, and could overtake
/// those records.
const AFTER_RECORDS: [ApiKey; 2] = [ApiKey::EndTxn, ApiKey::DeleteRecords];
/// The requests that look up leaders or coordinators.
const LOOKUPS: [ApiKey; 2] = [ApiKey::Metadata, ApiKey::FindCoordinator];

/// Why a connection was closed.
#[derive(Debug, thiserror::Error)]
enum CloseReason {
    #[error("closed by the client")]
    ByClient,
    #[error("the node is stopping")]
    Stopping,
    #[error("idle for {0} s")]
    Idle(u64),
    #[error("request arrived slower than {} bytes per second for {} s", READ_STALL_BYTES as u64 / READ_STALL.as_secs(), READ_STALL.as_secs())]
    Slow,
    #[error("no memory for the request; other requests use up queued.max.request.bytes or the node's free memory")]
    NoMemory,
    #[error("{0}")]
    Request(#[from] RequestError),
    #[error("the client sends or reads slowly, and others wait for the memory that it holds")]
    HoldsMemory,
    #[error("{0}")]
    Malformed(#[from] DecodeError),
    #[error("{}", ProxyError::Unexpected)]
    ProxyHeader,
    #[error("the client started TLS on a port without TLS; set security.protocol=PLAINTEXT in the client")]
    Tls,
    #[error("a produce with acks=0 failed: {0}")]
    Refused(ErrorCode),
    #[error("the client has to repeat its request on a new connection")]
    Outdated,
    #[error("the session has ended: {0}")]
    SessionEnded(SessionEnd),
    #[error("the login failed")]
    Login,
    #[error("a request handler panicked")]
    Handler,
    #[error("{0}")]
    Io(#[from] io::Error),
}

struct PendingRequest {
    answer: Answer,
    is_fetch: bool,
    is_produce: bool,
    _memory: Option<Permit>,
}

struct Connection {
    stream: Transport,
    client: RemoteClient,
    session: Arc<Session>,
    _counted: Option<CountedClient>,
    _password_use: Option<PasswordConnection>,
    /// The re-authentication in progress, if there is one.
    login: Option<StartedLogin>,
    mute: Arc<Mute>,
    tracked: TrackedClient,
    /// Whether any request has arrived.
    has_asked: bool,
    /// Whether a produce request has arrived.
    has_produced: bool,
    server: Arc<Server>,
    read: BytesMut,
    /// Request memory that the read buffer uses, once it is large.
    buffer_memory: Option<Permit>,
    /// Memory for the bytes that have yet to arrive of a request that is larger than a permit can be, and its length.
    reservation: Option<(Reservation, usize)>,
    /// Since when the buffer has been large.
    large_since: Instant,
    /// The identity under which the connection gets its fair share of request memory.
    caller_id: CallerId,
    /// The permit for a read buffer of `WIDE_READ_BYTES`, held from a large read until the buffer is freed.
    wide_reads: Option<Permit>,
    pending: VecDeque<PendingRequest>,
    /// Whether the next request found no memory. It waits until a response has been sent, which frees memory.
    lacks_memory: bool,
    /// The connection's token bucket for produced bytes while the disk applies backpressure.
    share: Share,
    /// The number of consecutive leader and coordinator lookups while this node was isolated from the cluster.
    isolated_lookups: u32,
    actions: Actions,
    /// Progress of the incomplete request in the buffer.
    progress: Option<RequestProgress>,
    last_input: Instant,
    is_stopping: bool,
    /// Whether the client has missed its re-authentication. Only earlier requests are still answered.
    is_expired: bool,
    /// The extended deadline for re-authentication, if the session expired while the node was not reading requests.
    /// Until then, only a login is accepted.
    login_due: Option<Instant>,
}

/// Serves a connection until it is closed. `first_bytes` were read from it already.
pub(crate) async fn serve(
    stream: Transport,
    first_bytes: BytesMut,
    server: Arc<Server>,
    client: RemoteClient,
    session: Arc<Session>,
    stopping: watch::Receiver<bool>,
) {
    let counted = match stream {
        Transport::Delegated(_) => None,
        Transport::Plain(_) | Transport::Tls(_) => {
            Some(CountedClient::new(server.telemetry().metrics(), (stream.is_tls(), session.proven_by())))
        }
    };
    let mut connection = Connection {
        caller_id: CallerId::new(session.user(), &session.host, client.connection.number),
        large_since: Instant::now(),
        _password_use: count_password_use(&server, &session),
        stream,
        client,
        session,
        _counted: counted,
        login: None,
        mute: Arc::default(),
        tracked: TrackedClient::default(),
        has_asked: false,
        has_produced: false,
        server,
        read: first_bytes,
        buffer_memory: None,
        reservation: None,
        wide_reads: None,
        pending: VecDeque::new(),
        lacks_memory: false,
        share: Share::default(),
        isolated_lookups: 0,
        actions: Actions::default(),
        progress: None,
        last_input: Instant::now(),
        is_stopping: false,
        is_expired: false,
        login_due: None,
    };

    let guarded = std::panic::AssertUnwindSafe(connection.run(stopping)).catch_unwind();
    let ended = guarded.await.unwrap_or(CloseReason::Handler);

    connection.stream.close();
    connection.actions.run(connection.server.cluster().notifiers());
    connection
        .server
        .data()
        .queues()
        .sessions
        .close_connection(connection.server.data().queues(), client.connection.number);
    report_close(&connection.server, client.address, ended);
}

/// Counts a connection for the password with which its client has logged in, until the result is dropped.
fn count_password_use(server: &Server, session: &Session) -> Option<PasswordConnection> {
    PasswordUse::of(session).map(|used| server.security().password_uses().open(used))
}

/// Logs why a connection was closed. Only an unusual reason is counted, and gets a warning.
fn report_close(server: &Server, client: SocketAddr, ended: CloseReason) {
    if matches!(ended, CloseReason::NoMemory | CloseReason::HoldsMemory) {
        server.limits().budget().note_close_for_memory();
    }

    match ended {
        CloseReason::ByClient | CloseReason::Stopping => tracing::debug!(%client, reason = %ended, "connection closed"),
        CloseReason::Io(error) if error.kind() == io::ErrorKind::ConnectionReset => {
            tracing::debug!(%client, %error, "connection closed");
        }
        // Normal: clients keep idle connections, and reconnect when they need one.
        CloseReason::Idle(_) | CloseReason::Outdated | CloseReason::SessionEnded(SessionEnd::Expired) => {
            tracing::debug!(%client, reason = %ended, "connection closed")
        }
        ended => {
            server.telemetry().metrics().connections_closed.fetch_add(1, Ordering::Relaxed);
            tracing::warn!(%client, reason = %ended, "connection closed");
        }
    }
}

impl Connection {
    async fn run(&mut self, mut stopping: watch::Receiver<bool>) -> CloseReason {
        // Created once and reused by every wait, because each request costs two waits.
        let mut stop = pin!(async move { drop(stopping.wait_for(|is_stopping| *is_stopping).await) });
        let mut alarm = pin!(tokio::time::sleep_until(self.last_input));
        let mut session = Arc::clone(&self.session);
        let mut login_due = None;
        let node = Arc::clone(self.server.node());
        let notifiers = Arc::clone(self.server.cluster().notifiers());
        let ended =
            |session: &Arc<Session>, due| Arc::clone(session).ended(Arc::clone(&node), Arc::clone(&notifiers), due);
        let mut session_end = pin!(ended(&session, login_due));

        loop {
            if let Err(ended) = self.take_frames().await {
                return ended;
            }

            // The client has logged in again, or has got more time for that.
            if !Arc::ptr_eq(&session, &self.session) || login_due != self.login_due {
                session = Arc::clone(&self.session);
                login_due = self.login_due;
                session_end.set(ended(&session, login_due));
            }

            let mut ready = match self.take_responses() {
                Ok(ready) => ready,
                Err(ended) => return ended,
            };
            if !ready.is_empty() {
                let memory: Vec<Box<Permit>> = ready.iter_mut().filter_map(|response| response.memory.take()).collect();
                let overstayed = async {
                    self.server.limits().budget().responses.overstayed(memory[0].caller_id(), Instant::now()).await
                };
                tokio::select! {
                    biased;
                    written = self.stream.write_all(ready) => match written {
                        Ok(bytes) => self.server.telemetry().metrics().bytes_out.fetch_add(bytes as u64, Ordering::Relaxed),
                        Err(error) => return error.into(),
                    },
                    () = session.deleted(&node, &notifiers) => return CloseReason::SessionEnded(SessionEnd::Deleted),
                    () = overstayed, if !memory.is_empty() => return CloseReason::HoldsMemory,
                };
                self.restart_progress();
                continue;
            }

            if let Err(ended) = self.wait(stop.as_mut(), session_end.as_mut(), alarm.as_mut()).await {
                return ended;
            }
        }
    }

    /// Handles all complete requests in the buffer.
    async fn take_frames(&mut self) -> Result<(), CloseReason> {
        let mut result = Ok(());
        while self.may_take() && self.delayed_produce().is_none() {
            if self.inherits_debt() {
                break;
            }
            let length = match self.frame_length() {
                Ok(Some(length)) => length,
                Ok(None) => break,
                Err(ended) => {
                    result = Err(ended);
                    break;
                }
            };
            if self.login_due.is_some() && !self.is_login() {
                self.expire();
                break;
            }

            self.reserve(length, READ_BYTES).await?;
            if self.lacks_memory {
                break;
            }

            // The request takes the buffer's memory with it. `is_login` looks at the frame while it is still in the buffer.
            let mut memory = self.buffer_memory.take();
            if let Some(permit) = &mut memory {
                permit.set_filled(permit.amount());
            }
            let is_login = self.is_login();
            let frame = self.split_frame(length);

            if is_login {
                let response = self.log_in_again(frame).await?;
                let answer = Answer::Ready(response);
                self.pending.push_back(PendingRequest { answer, is_fetch: false, is_produce: false, _memory: memory });
            } else if let Err(error) = self.start_request(frame, memory) {
                result = Err(error.into());
                break;
            }
        }

        self.actions.run_gathered(self.server.cluster().notifiers());
        result
    }

    /// Throttles a connection's first request and first produce if the client's other connections have used up its
    /// quota, and returns whether it did. Otherwise a client could escape throttling by reconnecting.
    fn inherits_debt(&mut self) -> bool {
        let is_first = !self.has_asked;
        let is_first_produce = !self.has_produced && self.next_has_key(ApiKey::Produce);
        if !is_first && !is_first_produce {
            return false;
        }
        let Some(client_id) = self.read.get(LENGTH_BYTES..).and_then(client_id) else { return false };
        self.has_asked = true;
        self.has_produced |= is_first_produce;

        let owes_time = is_first && self.mute_for_debt(&client_id, QuotaKey::RequestPercentage);
        let owes_bytes = is_first_produce && self.mute_for_debt(&client_id, QuotaKey::ProducerByteRate);
        owes_time || owes_bytes
    }

    /// Stops reading if the client is over a quota, and returns whether it is.
    fn mute_for_debt(&self, client_id: &str, key: QuotaKey) -> bool {
        let server = &self.server;
        let client = (self.session.user(), client_id);
        let debt = server.limits().charge_client(client, key, 0.0);
        let wait = debt.map_or(Duration::ZERO, |(wait, _)| wait.min(longest_mute(key)));
        if wait.is_zero() {
            return false;
        }
        self.mute.extend(wait);
        let entry = TrackedClient::default().entry(server, self.client, &self.session, client_id);
        server.telemetry().metrics().count_throttled(entry.as_deref(), key, wait);
        true
    }

    /// Passes a request to its handler, and queues the answer.
    fn start_request(&mut self, frame: BytesMut, memory: Option<Permit>) -> Result<(), RequestError> {
        let is_fetch = FETCHES.iter().any(|key| has_key(&frame, *key));
        let is_produce = has_key(&frame, ApiKey::Produce);
        if is_produce {
            self.share.spend(frame.len());
        }
        self.client.has_fetched |= is_fetch;
        self.actions.more_records_follow = self.next_is_produce();

        self.count_isolated_lookup(&frame);
        let answer = if self.isolated_lookups > ISOLATED_LOOKUPS {
            // Java's client asks no other node while it has a connection to this one.
            Answer::Reconnect
        } else {
            api::handle(
                &self.server,
                self.client,
                &self.session,
                &self.mute,
                &mut self.tracked,
                frame,
                &mut self.actions,
            )?
        };
        self.pending.push_back(PendingRequest { answer, is_fetch, is_produce, _memory: memory });
        Ok(())
    }

    fn count_isolated_lookup(&mut self, frame: &[u8]) {
        let is_lookup = LOOKUPS.iter().any(|key| has_key(frame, *key));
        if is_lookup && !self.client.is_delegated && self.server.node().is_cut_from_controller() {
            self.isolated_lookups += 1;
        } else {
            self.isolated_lookups = 0;
        }
    }

    /// Whether the next request may start. A re-authentication waits for all requests before it.
    fn may_take(&self) -> bool {
        self.is_below_limits()
            && !self.is_expired
            && !self.lacks_memory
            && !self.is_preparing()
            && (self.pending.is_empty() || !self.is_login())
            && !self.waits_for_records()
            && !self.waits_for_fetch()
            && self.mute.end().is_none()
    }

    /// Returns the length of the next request if that is a produce request which has to wait for the disk. It may be incomplete.
    fn delayed_produce(&mut self) -> Option<usize> {
        if !self.next_has_key(ApiKey::Produce) {
            return None;
        }
        let length = self.announced_length().ok()??;
        (!self.server.limits().admission().allows(&mut self.share, length)).then_some(length)
    }

    /// Whether the next request has to wait until the produce requests before it are answered.
    fn waits_for_records(&self) -> bool {
        AFTER_RECORDS.iter().any(|key| self.next_has_key(*key)) && self.pending.iter().any(|request| request.is_produce)
    }

    /// Whether the next request asks for metadata while a fetch is unanswered. Its response cannot overtake that of the
    /// fetch, and would be outdated by then: it could deny a topic that the client has seen on another connection.
    fn waits_for_fetch(&self) -> bool {
        self.next_has_key(ApiKey::Metadata) && self.pending.iter().any(|request| request.is_fetch)
    }

    /// Whether the next request is a produce request, and has arrived completely.
    fn next_is_produce(&self) -> bool {
        matches!(self.frame_length(), Ok(Some(_))) && self.next_has_key(ApiKey::Produce)
    }

    /// Whether the next request has this key. It may be incomplete.
    fn next_has_key(&self, key: ApiKey) -> bool {
        self.read.get(LENGTH_BYTES..).is_some_and(|frame| has_key(frame, key))
    }

    /// Whether the next request is part of a SASL login.
    fn is_login(&self) -> bool {
        if self.login.is_some() {
            return true;
        }
        self.next_has_key(ApiKey::SaslHandshake) && self.server.config().listeners[self.client.listener].login.is_some()
    }

    /// Handles a request of a client that logs in on a live connection.
    async fn log_in_again(&mut self, frame: BytesMut) -> Result<Response, CloseReason> {
        self.actions.run(self.server.cluster().notifiers());
        let server = Arc::clone(&self.server);
        let Some(settings) = &server.config().listeners[self.client.listener].login else {
            return Err(CloseReason::Login);
        };
        let reply = match self.login.take() {
            Some(started) => started.next(&server, self.client, settings, frame).await,
            None => StartedLogin::again(settings, self.session.login.as_ref(), frame),
        };
        match reply {
            Ok(Reply::Next(response, next)) => {
                self.login = next;
                Ok(response)
            }
            Ok(Reply::Done(response, session)) => {
                self._counted =
                    Some(CountedClient::new(server.telemetry().metrics(), (self.stream.is_tls(), session.proven_by())));
                report_success(&server, self.client, &session);
                self._password_use = count_password_use(&server, &session);
                self.session = Arc::from(session);
                self.login_due = None;
                Ok(response)
            }
            Err(failed) => {
                failed.report(&server, self.client);
                self.stream.write_all(vec![failed.response]).await?;
                tokio::time::sleep(FAILED_LOGIN_DELAY).await;
                Err(CloseReason::Login)
            }
        }
    }

    /// Whether the limits on pending requests and on unsent response bytes let another request start.
    fn is_below_limits(&self) -> bool {
        let answers = self.pending.iter().map(|pending| match &pending.answer {
            Answer::Ready(response) => response.len(),
            Answer::Preparing(_) | Answer::Pending(_) | Answer::ErrorOnly(_) => 0,
            Answer::Exclusive(_) | Answer::Reconnect => UNSENT_RESPONSE_BYTES,
        });
        self.pending.len() < PENDING_REQUESTS && answers.sum::<usize>() < UNSENT_RESPONSE_BYTES
    }

    /// Whether the newest request must finish its preparation before another may start.
    fn is_preparing(&self) -> bool {
        matches!(self.pending.back(), Some(PendingRequest { answer: Answer::Preparing(_), .. }))
    }

    /// Removes and returns the finished responses, in request order. An error that closes the connection is returned
    /// only after all responses before it have been sent.
    fn take_responses(&mut self) -> Result<Vec<Response>, CloseReason> {
        let mut ready = Vec::new();
        let mut bytes = 0;
        while bytes < WRITE_BATCH_BYTES
            && let Some(first) = self.pending.front_mut()
        {
            let response = match &mut first.answer {
                Answer::Ready(response) => Some(std::mem::take(response)),
                Answer::Reconnect if ready.is_empty() => return Err(CloseReason::Outdated),
                Answer::Preparing(_) | Answer::Reconnect => break,
                // Computing it would keep others waiting while this client reads none of its responses.
                Answer::Exclusive(_) if !ready.is_empty() => break,
                Answer::Pending(future) | Answer::Exclusive(future) => match future.as_mut().now_or_never() {
                    Some(response) => Some(response),
                    None => break,
                },
                Answer::ErrorOnly(future) => {
                    let Some(error) = future.as_mut().now_or_never() else { break };
                    match error {
                        None => None,
                        Some(code) if ready.is_empty() => return Err(CloseReason::Refused(code)),
                        // Send the finished responses first.
                        Some(code) => {
                            first.answer = Answer::ErrorOnly(Box::pin(std::future::ready(Some(code))));
                            break;
                        }
                    }
                }
            };

            self.pending.pop_front();
            self.lacks_memory = false;
            if let Some(response) = response {
                bytes += response.len();
                ready.push(response);
            }
        }
        Ok(ready)
    }

    /// Waits for new bytes, for the next response, or for the end of the connection. The timer may fire for a deadline
    /// that has moved since.
    async fn wait(
        &mut self,
        stop: Pin<&mut impl Future<Output = ()>>,
        session_end: Pin<&mut impl Future<Output = SessionEnd>>,
        mut alarm: Pin<&mut Sleep>,
    ) -> Result<(), CloseReason> {
        let delayed_bytes = self.delayed_produce();
        let is_congested = delayed_bytes.is_some();
        let may_take = self.may_take() && !is_congested;
        if may_take && self.frame_length()?.is_some() {
            // This request had to wait for the others. Perhaps no further bytes arrive that would wake this connection.
            return Ok(());
        }
        if self.is_closing() && self.pending.is_empty() {
            return Err(self.reason_to_close());
        }

        let may_read = may_take && !self.is_stopping;
        let muted = if self.is_closing() { None } else { self.mute.end() };
        let deadline = muted.unwrap_or_else(|| self.deadline(is_congested));
        if self.is_closing() || alarm.is_elapsed() || deadline < alarm.deadline() {
            alarm.as_mut().reset(deadline);
        }

        let is_preparing = self.is_preparing();
        let mut pending = self.pending.iter_mut();
        let newest = PrepareNewest(if is_preparing { pending.next_back() } else { None });
        let front = FirstResponse(pending.next());
        let has_front = front.0.is_some();
        let holds_memory = may_read && self.buffer_memory.is_some();
        let waited = tokio::select! {
            biased;
            () = stop, if !self.is_stopping => {
                self.is_stopping = true;
                Ok(())
            }
            // During a login, its result decides whether the session continues.
            end = session_end, if !self.is_expired && self.login.is_none() => match end {
                SessionEnd::Deleted => Err(CloseReason::SessionEnded(end)),
                SessionEnd::Expired if self.login_due.is_none() && (muted.is_some() || is_congested || self.is_login()) => {
                    self.login_due = Some(muted.unwrap_or_else(Instant::now) + LOGIN_GRACE);
                    Ok(())
                }
                SessionEnd::Expired => {
                    self.expire();
                    Ok(())
                }
            },
            () = newest, if is_preparing => Ok(()),
            response = front, if has_front => {
                if let Some(answer) = response && let Some(first) = self.pending.front_mut() {
                    first.answer = answer;
                }
                Ok(())
            }
            () = self.server.limits().admission().wait(&mut self.share, delayed_bytes.unwrap_or(0)), if is_congested => Ok(()),
            readable = self.stream.readable(), if may_read => {
                readable?;
                self.reserve_for_arriving().await?;
                if self.lacks_memory { Ok(()) } else { self.fill() }
            }
            () = self.server.limits().budget().memory.overstayed(self.caller_id, self.large_since), if holds_memory => {
                Err(CloseReason::HoldsMemory)
            }
            () = alarm => {
                let is_due = muted.is_none() && Instant::now() >= deadline;
                if is_due { self.handle_timeout(is_congested) } else { Ok(()) }
            }
        };

        if !may_read {
            self.restart_progress();
        }
        waited
    }

    /// Ends a session whose client has not re-authenticated in time. Its writes are still acknowledged, but it gets no
    /// more records.
    fn expire(&mut self) {
        self.is_expired = true;
        if let Some(first_fetch) = self.pending.iter().position(|request| request.is_fetch) {
            self.pending.truncate(first_fetch);
        }
    }

    /// Whether the connection closes after the pending responses.
    fn is_closing(&self) -> bool {
        self.is_stopping || self.is_expired
    }

    fn reason_to_close(&self) -> CloseReason {
        if self.is_expired { CloseReason::SessionEnded(SessionEnd::Expired) } else { CloseReason::Stopping }
    }

    fn deadline(&self, is_congested: bool) -> Instant {
        if self.is_closing() {
            return Instant::now() + STOP_GRACE;
        }
        if self.holds_empty_buffer() {
            return self.last_input + IDLE_BUFFER;
        }
        if is_congested || !self.pending.is_empty() {
            return Instant::now() + self.server.limits().budget().max_idle;
        }
        let idle = self.last_input + self.server.limits().budget().max_idle;
        self.progress.map_or(idle, |progress| idle.min(progress.since + READ_STALL))
    }

    fn handle_timeout(&mut self, is_congested: bool) -> Result<(), CloseReason> {
        if self.holds_empty_buffer() && !self.is_closing() && self.last_input.elapsed() >= IDLE_BUFFER {
            drop(self.take_buffer());
            return Ok(());
        }
        if (is_congested || !self.pending.is_empty()) && !self.is_closing() {
            return Ok(());
        }
        if self.is_closing() {
            return Err(self.reason_to_close());
        }
        if self.read.is_empty() {
            Err(CloseReason::Idle(self.server.limits().budget().max_idle.as_secs()))
        } else {
            Err(CloseReason::Slow)
        }
    }
}

/// Whether a request, without its length, has this key.
fn has_key(frame: &[u8], key: ApiKey) -> bool {
    frame.starts_with(&key.number().to_be_bytes())
}

/// Returns the client id of a request without its length, once that much has arrived.
fn client_id(frame: &[u8]) -> Option<Cow<'_, str>> {
    /// The bytes of a request header before the client id: API key, version and correlation id.
    const BYTES_BEFORE: usize = 8;

    let (length, rest) = frame.get(BYTES_BEFORE..)?.split_first_chunk()?;
    // Null has the length -1.
    let length = usize::try_from(i16::from_be_bytes(*length)).unwrap_or(0);
    rest.get(..length).map(String::from_utf8_lossy)
}

/// A future that completes when the connection's newest request has finished its preparation, so that further requests
/// may start. It is cancel-safe, because the request keeps its state.
struct PrepareNewest<'a>(Option<&'a mut PendingRequest>);

impl Future for PrepareNewest<'_> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if let Some(PendingRequest { answer, .. }) = self.0.as_mut()
            && let Answer::Preparing(first) = answer
        {
            *answer = std::task::ready!(first.as_mut().poll(context));
        }
        Poll::Ready(())
    }
}

/// A future that completes with the response to the connection's oldest pending request. It is cancel-safe, because the
/// request keeps its future.
struct FirstResponse<'a>(Option<&'a mut PendingRequest>);

impl Future for FirstResponse<'_> {
    type Output = Option<Answer>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        match self.0.as_mut().map(|first| &mut first.answer) {
            Some(Answer::Pending(future) | Answer::Exclusive(future)) => {
                future.as_mut().poll(context).map(|response| Some(Answer::Ready(response)))
            }
            Some(Answer::ErrorOnly(refusal)) => {
                refusal.as_mut().poll(context).map(|code| Some(Answer::ErrorOnly(Box::pin(std::future::ready(code)))))
            }
            _ => Poll::Ready(None),
        }
    }
}
