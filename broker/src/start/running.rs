//! A node that runs, and how it stops.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use highwater_features::server::Server;
use highwater_kafka::server::limits::STOP_GRACE;
use highwater_node::Fatal;
use highwater_services::base::actions::Actions;
use highwater_services::cluster::OwnClients;
use highwater_storage::disk::os::DirectoryLock;
use tokio::sync::watch;

use super::Tasks;
use super::banner::Banner;
use super::limits::{AUDIT_GRACE, COMMIT_GRACE, READY_CHECK, REDIRECT_TIME, REMOVAL_CHECK};
use super::threads::NodeThreads;

/// A running node.
pub struct Running {
    pub(super) banner: Banner,
    pub(super) server: Arc<Server>,
    pub(super) node_threads: NodeThreads,
    /// The node's background threads, and the thread that writes events.
    pub(super) threads: Vec<std::thread::JoinHandle<()>>,
    pub(super) audit_thread: std::thread::JoinHandle<()>,
    pub(super) stopping: watch::Sender<bool>,
    pub(super) tasks: Tasks,
    pub(super) _own_clients: Arc<OwnClients>,
    pub(super) _lock: Vec<DirectoryLock>,
}

impl Running {
    /// Returns the node's addresses and identity.
    pub fn banner(&self) -> &Banner {
        &self.banner
    }

    /// Completes when the cluster has removed this node. It has to stop then, because it would give clients stale answers.
    pub async fn removed(&self) {
        while !self.server.node().is_removed() {
            tokio::time::sleep(REMOVAL_CHECK).await;
        }
        tracing::info!(
            node_id = self.banner.node_id,
            "the cluster has removed this node; its data directory is no longer needed"
        );
    }

    /// Transfers leadership, stops accepting requests, finishes pending ones, and makes everything durable.
    pub async fn stop(self) -> Result<(), Fatal> {
        let node_id = self.banner.node_id;
        tracing::info!(node_id, "node is stopping");
        self.transfer_leadership().await;

        self.stopping.send_replace(true);
        let deadline = tokio::time::Instant::now() + STOP_GRACE;
        while self.server.telemetry().metrics().connections.load(Ordering::Relaxed) > 0
            && tokio::time::Instant::now() < deadline
        {
            tokio::time::sleep(Duration::from_millis(2)).await;
        }
        for task in &self.tasks {
            task.abort();
        }

        self.node_threads.stop();
        self.server.security().audit().stop();
        self.server.telemetry().events().stop();
        for thread in self.threads {
            if thread.join().is_err() {
                tracing::error!("a thread panicked while the node was stopping");
            }
        }

        let mut actions = Actions::default();
        let stopped = self.server.node().stop(&mut actions);
        wait_for_audit(&self.audit_thread).await;
        if let Err(error) = stopped {
            self.server.telemetry().events().write_last();
            return Err(error);
        }
        actions.run(self.server.cluster().notifiers());
        tracing::info!(node_id, "node stopped");
        self.server.telemetry().events().write_last();
        Ok(())
    }

    /// Transfers leadership to other nodes, as far as they accept it. Then keeps running for a moment, to redirect
    /// clients to the new leaders.
    async fn transfer_leadership(&self) {
        let started = tokio::time::Instant::now();
        let mut deadline = started + STOP_GRACE;
        let mut actions = Actions::default();
        let mut has_led = false;
        while self.server.node().transfer_all_leaderships(&mut actions) && tokio::time::Instant::now() < deadline {
            has_led = true;
            // The time for the transfers begins once all that was acknowledged is committed.
            if started.elapsed() < COMMIT_GRACE && self.server.node().has_records_at_risk() {
                deadline = tokio::time::Instant::now() + STOP_GRACE;
            }
            actions.run(self.server.cluster().notifiers());
            tokio::time::sleep(READY_CHECK).await;
        }
        actions.run(self.server.cluster().notifiers());
        if has_led {
            tokio::time::sleep(REDIRECT_TIME).await;
        }
    }
}

/// Waits until the audit log is written. Its reader may have stopped, and must not keep the process alive.
async fn wait_for_audit(thread: &std::thread::JoinHandle<()>) {
    let deadline = tokio::time::Instant::now() + AUDIT_GRACE;
    while !thread.is_finished() {
        if tokio::time::Instant::now() >= deadline {
            tracing::error!("the last lines of the audit log are lost, because its output does not take them");
            return;
        }
        tokio::time::sleep(READY_CHECK).await;
    }
}
