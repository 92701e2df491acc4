//! A single node with a directory of its own, which is what most tests need.

use std::path::Path;

use tempfile::TempDir;

use crate::caller::Caller;
use crate::process::{Process, Start, any_port};
use crate::wire::Wire;

/// A running node. Dropping it kills the node, and then deletes its directory.
pub struct TestNode {
    /// The node's process.
    pub process: Process,
    /// The data directory.
    pub dir: TempDir,
}

impl TestNode {
    /// Starts a node with an empty directory and these settings, and waits until it is ready.
    pub fn start(settings: &[(&str, &str)]) -> Self {
        Self::start_under(&[], settings)
    }

    /// As [`TestNode::start`], but through a wrapper command.
    pub fn start_under(wrapper: &[&str], settings: &[(&str, &str)]) -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        let process = Process::start_under(wrapper, &Start { dir: dir.path(), settings, kafka: any_port() });
        Self { process, dir }
    }

    /// Opens a connection for single Kafka requests.
    pub fn connect(&self) -> Wire {
        Wire::connect(self.process.kafka()).expect("connects")
    }

    /// Returns a caller of the HTTP port.
    pub fn caller(&self) -> Caller {
        Caller::new(self.process.http())
    }
}

/// Starts a node in a directory that outlives it, and connects to it. For tests that restart their node.
pub fn start_and_connect(dir: &Path, settings: &[(&str, &str)]) -> (Process, Wire) {
    let process = Process::start(&Start { dir, settings, kafka: any_port() });
    let wire = Wire::connect(process.kafka()).expect("connects");
    (process, wire)
}
