//! Logs in again on a connection that is in use, before the broker ends the session (KIP-368).

use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::frame;
use highwater_protocol::message::Request;
use tokio::io::AsyncWrite;
use tokio::sync::oneshot;
use tokio::time::Instant;

use super::opening::{Login, Versions};
use super::{Completion, InFlight, Outgoing, PendingResponse, Settings, broken, decode, disconnected, write_one};
use crate::error::{Error, Kind, Result};
use crate::sasl::{Exchange, Mechanism, Refusal, Sasl, log_in};

/// The range for the share of a session's lifetime after which a connection re-authenticates, in percent. It varies by
/// connection, as in Kafka's clients.
const PART: std::ops::Range<u32> = 85..95;
/// The correlation id of re-authentication requests. It is the largest possible id, so ordinary requests do not reach
/// it for a long time.
const CORRELATION_ID: i32 = i32::MAX;

/// The scheduled re-authentication of a connection.
pub(crate) struct Renewal {
    sasl: Arc<Sasl>,
    mechanism: Mechanism,
    at: Option<Instant>,
    address: String,
    client_id: String,
    versions: Versions,
}

impl Renewal {
    pub(crate) fn new(login: Login, address: &str, settings: &Settings, versions: &Versions) -> Self {
        Self {
            sasl: Arc::clone(&settings.sasl),
            mechanism: login.mechanism,
            at: login.lifetime.map(renew_at),
            address: address.to_owned(),
            client_id: settings.client_id.clone(),
            versions: versions.clone(),
        }
    }

    /// Re-authenticates the connection, and schedules the next re-authentication. It uses the mechanism of the first
    /// login, as the broker requires.
    pub(crate) async fn log_in<W: AsyncWrite + Unpin + Send>(
        &mut self,
        write: &mut W,
        in_flight: &InFlight,
    ) -> Result<()> {
        let mut wire = SharedWire { renewal: self, write, in_flight };
        let lifetime = log_in(&self.sasl, self.mechanism, &mut wire).await.map_err(|refusal| match refusal {
            Refusal::Final(error) => error,
            Refusal::Mechanism(_, rejected) => {
                let why = rejected.unwrap_or_else(|| format!("it does not offer {} any longer", self.mechanism));
                Error::new(Kind::Login, format!("cannot log in again: {why}"))
            }
        })?;
        self.at = lifetime.map(renew_at);
        Ok(())
    }
}

fn renew_at(lifetime: Duration) -> Instant {
    let percent = uuid::Uuid::new_v4().as_u64_pair().0 % u64::from(PART.end - PART.start);
    Instant::now() + lifetime.mul_f64((f64::from(PART.start) + percent as f64) / 100.0)
}

/// Completes when it is time to log in again.
pub(crate) async fn due(renewal: Option<&Renewal>) {
    match renewal.and_then(|renewal| renewal.at) {
        Some(at) => tokio::time::sleep_until(at).await,
        None => std::future::pending().await,
    }
}

/// A connection that re-authenticates while its earlier requests are still being answered.
struct SharedWire<'a, W> {
    renewal: &'a Renewal,
    write: &'a mut W,
    in_flight: &'a InFlight,
}

impl<W: AsyncWrite + Unpin + Send> Exchange for SharedWire<'_, W> {
    async fn call<R: Request + Sync>(&mut self, request: &R, highest: i16) -> Result<R::Response>
    where
        R::Response: Send,
    {
        let Renewal { address, client_id, versions, .. } = self.renewal;
        let protocol_error = |why: String| Error::new(Kind::Protocol, format!("{address}: {}: {why}", R::KEY.name()));
        let version = versions.highest(R::KEY).map_err(protocol_error)?.min(highest);
        let chunks = frame::request(CORRELATION_ID, client_id, request, version);
        let chunks = chunks.map_err(|error| protocol_error(error.to_string()).with_source(error))?;

        let (reply, response) = oneshot::channel();
        let completion = Completion::Response(PendingResponse { correlation_id: CORRELATION_ID, reply });
        let written = write_one(self.write, Outgoing { chunks, completion }, self.in_flight).await;
        written.map_err(|error| broken(address, error))?;

        let frame = response.await.map_err(|_| disconnected(address, "closed"))??;
        decode(frame, version, address)
    }
}
