//! A client that writes while its cluster changes, and must not notice.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use highwater_client::{Client, Record, Tls};
use tokio::runtime::Runtime;
use tokio::task::JoinHandle;

use crate::process::pause;
use crate::programs::binary;

/// The topic, which must exist.
pub const TOPIC: &str = "t";
/// Records that a client writes between two steps.
const RECORDS: u64 = 25;
/// How often it writes, at most.
const PACE: Duration = Duration::from_millis(20);
const DEADLINE: Duration = Duration::from_secs(20);

/// A client that writes one record after the other.
pub struct Load {
    name: &'static str,
    written: Arc<AtomicU64>,
    is_stopping: Arc<AtomicBool>,
    task: JoinHandle<Result<(), String>>,
}

impl Load {
    /// Starts a client.
    pub fn start(runtime: &Runtime, bootstrap: &str, name: &'static str, tls: Option<Tls>) -> Self {
        let (written, is_stopping) = (Arc::<AtomicU64>::default(), Arc::<AtomicBool>::default());
        let (count, stop) = (Arc::clone(&written), Arc::clone(&is_stopping));
        let mut builder = Client::builder(bootstrap);
        if let Some(tls) = tls {
            builder = builder.tls(tls);
        }
        let task = runtime.spawn(async move {
            let client = builder.connect().await.map_err(|error| error.to_string())?;
            let producer = client.producer().delivery_timeout(DEADLINE).build();
            let mut pace = tokio::time::interval(PACE);
            pace.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
            while !stop.load(Ordering::Relaxed) {
                pace.tick().await;
                let value = format!("{name}-{}", count.load(Ordering::Relaxed));
                // The key spreads the records, so the client is connected to every leader.
                let record = Record::new(TOPIC).key(value.clone()).value(value);
                producer.send(record).await.map_err(|error| error.to_string())?;
                count.fetch_add(1, Ordering::Relaxed);
            }
            Ok(())
        });
        Self { name, written, is_stopping, task }
    }

    /// Waits until more records are acknowledged.
    pub fn continues(&self) {
        let (goal, deadline) = (self.written.load(Ordering::Relaxed) + RECORDS, Instant::now() + DEADLINE);
        while self.written.load(Ordering::Relaxed) < goal {
            assert!(Instant::now() < deadline && !self.task.is_finished(), "{} writes on", self.name);
            pause();
        }
    }

    /// Stops the client, and returns its records or its error.
    pub fn stop(self, runtime: &Runtime) -> Result<Vec<String>, String> {
        self.is_stopping.store(true, Ordering::Relaxed);
        runtime.block_on(self.task).expect("no panic")?;
        Ok((0..self.written.load(Ordering::Relaxed)).map(|number| format!("{}-{number}", self.name)).collect())
    }
}

/// Checks that the topic has each of these records once. `tls` is a directory with certificates.
pub fn check_records(bootstrap: &str, tls: &str, written: &[String]) {
    let mut command = Command::new(binary());
    command.args(["consume", TOPIC, "-e", "-f", "%v\\n", "-b", bootstrap, "--tls", tls]);
    let read = String::from_utf8(command.output().expect("runs").stdout).expect("text");
    let found: BTreeSet<&str> = read.lines().collect();
    assert_eq!(found.len(), read.lines().count(), "no record is there twice");
    written.iter().for_each(|value| assert!(found.contains(value.as_str()), "{value} is lost"));
}
