//! The signals that ask a long command to commit its work and end.

use futures_util::FutureExt;
use tokio::signal::unix::{Signal, SignalKind, signal};

use crate::failure::Failure;
use crate::platform::is_hangup_ignored;

/// SIGINT, SIGTERM and SIGHUP. Once this exists, they no longer end the process by themselves.
pub(crate) struct StopSignals(Vec<(SignalKind, Signal)>);

impl StopSignals {
    pub(crate) fn new() -> Result<Self, Failure> {
        let mut kinds = vec![SignalKind::interrupt(), SignalKind::terminate()];
        if !is_hangup_ignored() {
            kinds.push(SignalKind::hangup());
        }
        let signals = kinds.into_iter().map(|kind| Ok((kind, signal(kind)?)));
        signals.collect::<Result<_, _>>().map(Self)
    }

    /// Whether a stop signal has arrived.
    pub(crate) fn have_arrived(&mut self) -> bool {
        self.0.iter_mut().any(|(_, signal)| signal.recv().now_or_never().is_some())
    }

    /// Waits for the next stop signal, and returns its number.
    pub(crate) async fn arrival(&mut self) -> u8 {
        let arrivals =
            self.0.iter_mut().map(|(kind, signal)| Box::pin(signal.recv().map(|_| kind.as_raw_value() as u8)));
        futures_util::future::select_all(arrivals).await.0
    }
}
