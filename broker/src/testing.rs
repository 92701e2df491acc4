//! A broker inside the process of a test, for programs that use Kafka. `broker/tests/broker/in_process.rs` has examples.

use std::sync::mpsc;
use std::thread::JoinHandle;

use highwater_services::config::{Config, ConfigError, RawConfig};
use highwater_services::events::NodeRuntime;
use tokio::sync::oneshot;

use crate::start::{StartError, start};

/// What differs from `highwater serve`: free ports, and no waiting for the disk or for more members of a group.
const SETTINGS: [(&str, &str); 4] = [
    ("node.kafka", "127.0.0.1:0"),
    ("node.http", "127.0.0.1:0"),
    ("log.flush.mode", "os"),
    ("group.initial.rebalance.delay.ms", "0"),
];

/// A single node with a temporary directory and free ports of the loopback interface.
///
/// It runs on threads of its own, so a test may use any runtime, or none. Dropping it stops the node and deletes its
/// data. Its bucket is a folder in its directory. It reads no environment variables, except those of AWS for another
/// `remote.bucket`. It raises the process's limit of open files.
#[derive(Debug)]
pub struct Broker {
    address: String,
    http_address: String,
    /// The node stops when the sender is dropped.
    running: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
}

/// Why a [`Broker`] did not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A setting is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The node failed to start.
    #[error(transparent)]
    Start(#[from] StartError),
    /// The system has no directory or thread for the node.
    #[error("cannot start a broker: {0}")]
    System(#[from] std::io::Error),
}

impl Broker {
    /// Starts a broker. Clients can connect when this returns.
    pub fn start() -> Result<Self, Error> {
        Self::start_with(&[])
    }

    /// Starts a broker with settings, as `highwater serve -D KEY=VALUE` takes them.
    pub fn start_with(settings: &[(&str, &str)]) -> Result<Self, Error> {
        let dir = tempfile::tempdir()?;
        let mut defaults = RawConfig::default();
        let mut given = RawConfig::default();
        defaults.define("node.dir", &dir.path().display().to_string());
        SETTINGS.iter().for_each(|(key, value)| defaults.define(key, value));
        settings.iter().for_each(|(key, value)| given.define(key.trim(), value));
        let mut config = Config::resolve(defaults.overridden_by(given))?;
        config.use_own_bucket(false);
        let (stop, stopped) = oneshot::channel();
        let (tell, started) = mpsc::channel();
        let thread = std::thread::Builder::new().name("highwater".to_owned()).spawn(move || {
            let failure = run(config, stopped, |addresses| drop(tell.send(Ok(addresses)))).err();
            drop(dir);
            failure.into_iter().for_each(|error| drop(tell.send(Err(error))));
        })?;
        let (address, http_address) = started.recv().map_err(|_| std::io::Error::other("its thread panicked"))??;
        Ok(Self { address, http_address, running: Some((stop, thread)) })
    }

    /// Returns `host:port` for Kafka's clients: their `bootstrap.servers`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns `host:port` of the HTTP port.
    pub fn http_address(&self) -> &str {
        &self.http_address
    }
}

impl Drop for Broker {
    fn drop(&mut self) {
        if let Some((stop, thread)) = self.running.take() {
            drop(stop);
            // The thread has printed its panic, if it had one.
            drop(thread.join());
        }
    }
}

/// Runs a node until `stopped` ends. Once it has started, `ready` gets its Kafka and HTTP addresses.
fn run(config: Config, stopped: oneshot::Receiver<()>, ready: impl FnOnce((String, String))) -> Result<(), Error> {
    NodeRuntime::new(1)?.block_on(async {
        let running = Box::pin(start(config)).await?;
        ready((running.banner().kafka.clone(), running.banner().http.clone()));
        let _dropped = stopped.await;
        if let Err(error) = running.stop().await {
            tracing::warn!(%error, "failed to stop the node");
        }
        Ok(())
    })
}
