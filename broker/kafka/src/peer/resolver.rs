//! Resolves the host name of another node, for all connections to it.
//!
//! One lookup runs at a time, for as long as the name servers need. While they are slow or fail, the last addresses serve.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::time::Duration;

use highwater_services::config::PeerAddress;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

/// Minimum time between two DNS lookups of a node.
const LOOKUP_INTERVAL: Duration = Duration::from_secs(1);
/// How long a connection attempt waits for a DNS lookup before it uses the result of an earlier one.
const LOOKUP_WAIT: Duration = Duration::from_millis(100);

type AddressLookup = Pin<Box<dyn Future<Output = io::Result<Vec<SocketAddr>>> + Send>>;

/// The addresses of one node.
pub(super) struct Resolver {
    known: watch::Sender<Known>,
    look_up: Box<dyn Fn() -> AddressLookup + Send + Sync>,
}

#[derive(Default)]
struct Known {
    /// The newest result with addresses, or else the newest error. `None` before the first lookup has ended.
    result: Option<Result<Vec<SocketAddr>, String>>,
    ended_at: Option<Instant>,
    is_running: bool,
}

impl Resolver {
    /// Creates the resolver for a node's host, and starts the first DNS lookup.
    pub(super) fn of(node: &PeerAddress) -> Self {
        let host = node.host.clone();
        let port = node.port;
        Self::new(Box::new(move || Box::pin(Self::addresses_of(host.clone(), port))))
    }

    async fn addresses_of(host: String, port: u16) -> io::Result<Vec<SocketAddr>> {
        if let Ok(address) = host.parse::<IpAddr>() {
            return Ok(vec![SocketAddr::new(address, port)]);
        }
        match tokio::net::lookup_host((host.as_str(), port)).await {
            Ok(addresses) => Ok(addresses.collect()),
            Err(error) => Err(io::Error::other(format!("cannot resolve {host}: {error}"))),
        }
    }

    fn new(look_up: Box<dyn Fn() -> AddressLookup + Send + Sync>) -> Self {
        let resolver = Self { known: watch::Sender::default(), look_up };
        resolver.start_lookup_if_due();
        resolver
    }

    /// Returns the addresses. The lookup continues if the caller stops waiting.
    pub(super) async fn addresses(&self) -> io::Result<Vec<SocketAddr>> {
        self.start_lookup_if_due();
        let mut known = self.known.subscribe();
        let longest_wait = if known.borrow().result.is_some() { LOOKUP_WAIT } else { Duration::MAX };
        drop(timeout(longest_wait, known.wait_for(|known| !known.is_running)).await);
        let result = known.borrow().result.clone();
        result.unwrap_or_else(|| Ok(Vec::new())).map_err(io::Error::other)
    }

    fn start_lookup_if_due(&self) {
        let is_due = self.known.send_if_modified(|known| {
            let is_due = !known.is_running && known.ended_at.is_none_or(|at| at.elapsed() >= LOOKUP_INTERVAL);
            known.is_running |= is_due;
            is_due
        });
        if is_due {
            let lookup = (self.look_up)();
            let known = self.known.clone();
            tokio::spawn(async move {
                let found = lookup.await;
                known.send_modify(|known| known.end_lookup(found));
            });
        }
    }
}

impl Known {
    fn end_lookup(&mut self, found: io::Result<Vec<SocketAddr>>) {
        self.is_running = false;
        self.ended_at = Some(Instant::now());
        match found {
            Err(error) if matches!(self.result, Some(Ok(_))) => {
                tracing::debug!(%error, "using the last known addresses of another node");
            }
            found => self.result = Some(found.map_err(|error| error.to_string())),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::{mpsc, oneshot};

    use super::*;

    type LookupSender = oneshot::Sender<io::Result<Vec<SocketAddr>>>;

    /// Returns a resolver, and its lookups, which the test answers.
    fn resolver() -> (Resolver, mpsc::UnboundedReceiver<LookupSender>) {
        let (sender, lookups) = mpsc::unbounded_channel();
        let look_up = move || -> AddressLookup {
            let (answer, found) = oneshot::channel();
            sender.send(answer).expect("the test runs");
            Box::pin(async { found.await.map_err(io::Error::other)? })
        };
        (Resolver::new(Box::new(look_up)), lookups)
    }

    fn host(number: u8) -> Vec<SocketAddr> {
        vec![SocketAddr::from(([127, 0, 0, number], 9093))]
    }

    fn age(resolver: &Resolver) {
        resolver.known.send_modify(|known| known.ended_at = None);
    }

    /// Lookups shared the 2 s of a connection attempt, so with answers that took 2.5 s, no cluster formed.
    #[tokio::test]
    async fn a_lookup_outlasts_the_attempts_that_wait_for_it() {
        let (resolver, mut lookups) = resolver();
        for _ in 0..3 {
            assert!(timeout(Duration::from_millis(1), resolver.addresses()).await.is_err());
        }
        lookups.try_recv().expect("a lookup").send(Ok(host(1))).expect("still runs");
        assert_eq!(resolver.addresses().await.expect("resolves"), host(1));
        assert!(lookups.is_empty());
    }

    /// Each connection asked for a missing name 20 times a second.
    #[tokio::test]
    async fn attempts_share_the_lookup_of_a_missing_name() {
        let (resolver, mut lookups) = resolver();
        lookups.try_recv().expect("a lookup").send(Err(io::Error::other("no such name"))).expect("runs");
        for _ in 0..10 {
            assert_eq!(resolver.addresses().await.expect_err("fails").to_string(), "no such name");
        }
        assert!(lookups.len() <= 1);
    }

    #[tokio::test]
    async fn the_last_addresses_serve_until_there_are_new_ones() {
        let (resolver, mut lookups) = resolver();
        lookups.try_recv().expect("a lookup").send(Ok(host(1))).expect("runs");
        assert_eq!(resolver.addresses().await.expect("resolves"), host(1));
        for (answer, expected) in [(Err(io::Error::other("no answer")), host(1)), (Ok(host(2)), host(2))] {
            age(&resolver);
            assert_eq!(resolver.addresses().await.expect("does not wait for the lookup"), host(1));
            lookups.try_recv().expect("a lookup").send(answer).expect("runs");
            assert_eq!(resolver.addresses().await.expect("resolves"), expected);
        }
    }
}
