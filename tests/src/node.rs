//! A single node with a directory of its own, which is what most tests need.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use highwater_client::Client;
use tempfile::TempDir;

use crate::caller::Caller;
use crate::calls;
use crate::loopback::ReservedPort;
use crate::process::{Process, Start, any_port};
use crate::wire::Wire;

/// A node. Dropping it kills the process, and then deletes the directory.
pub struct TestNode {
    /// The process of the latest start: its addresses, log, metrics and signals.
    pub process: Process,
    /// The data directory.
    pub dir: TempDir,
    command: ServeCommand,
}

/// The rarer choices for the start of a node.
pub struct TestNodeBuilder {
    dir: Option<TempDir>,
    command: ServeCommand,
}

/// What a restart repeats.
struct ServeCommand {
    wrapper: Vec<String>,
    settings: Vec<(String, String)>,
    /// The address for clients, unless the node's configuration has listeners.
    kafka: Option<SocketAddr>,
    /// The port of the latest start, if the test has asked for any port.
    port: Option<ReservedPort>,
}

impl TestNode {
    /// Starts a node with an empty directory and these settings, and waits until it is ready.
    pub fn start(settings: &[(&str, &str)]) -> Self {
        Self::builder().start(settings)
    }

    /// As [`TestNode::start`], but through a wrapper command.
    pub fn start_under(wrapper: &[&str], settings: &[(&str, &str)]) -> Self {
        Self::builder().wrapper(wrapper).start(settings)
    }

    /// Returns a builder for a node with an empty directory and a free port.
    pub fn builder() -> TestNodeBuilder {
        let command = ServeCommand { wrapper: Vec::new(), settings: Vec::new(), kafka: Some(any_port()), port: None };
        TestNodeBuilder { dir: None, command }
    }

    /// Stops the node with SIGTERM, and checks that it exits with success.
    #[track_caller]
    pub fn stop(&mut self) {
        let status = self.process.end();
        assert!(status.success(), "a clean stop is a success, not {status}");
    }

    /// Kills the node with SIGKILL if it still runs, and starts it again with its directory and settings.
    pub fn restart(&mut self) {
        self.process.kill();
        self.process = self.command.start(self.dir.path());
    }

    /// As [`TestNode::restart`], but these settings replace all earlier ones.
    pub fn restart_with(&mut self, settings: &[(&str, &str)]) {
        self.command.settings = owned(settings);
        self.restart();
    }

    /// Makes restarts keep the address for clients. Otherwise each takes a new port.
    pub fn keep_address(&mut self) {
        assert!(self.command.kafka.is_some(), "the listeners of this node decide its address");
        self.command.kafka = Some(self.process.kafka());
    }

    /// Returns a copy of the data directory, which the node must not write meanwhile.
    pub fn copy_dir(&self) -> TempDir {
        let copy = tempfile::tempdir().expect("a directory");
        let copied = Command::new("cp").arg("-a").arg(self.dir.path().join(".")).arg(copy.path()).status();
        assert!(copied.expect("cp runs").success());
        copy
    }

    /// Returns the address for clients as text.
    pub fn bootstrap(&self) -> String {
        self.process.kafka().to_string()
    }

    /// Opens a connection for single Kafka requests.
    pub fn connect(&self) -> Wire {
        Wire::connect(self.process.kafka()).expect("connects")
    }

    /// Connects the client crate.
    pub async fn client(&self) -> Client {
        Client::builder(self.bootstrap()).connect().await.expect("connects")
    }

    /// Returns a caller of the HTTP port.
    pub fn caller(&self) -> Caller {
        Caller::new(self.process.http())
    }

    /// Creates a topic with these settings.
    pub fn create_topic(&self, name: &str, partitions: i32, settings: &[(&str, &str)]) {
        calls::create_topic(&mut self.connect(), name, partitions, settings).expect("answers").expect("creates");
    }
}

impl TestNodeBuilder {
    /// Uses a data directory that the test has prepared.
    pub fn dir(mut self, dir: TempDir) -> Self {
        self.dir = Some(dir);
        self
    }

    /// Listens for clients at this address.
    pub fn address(mut self, address: SocketAddr) -> Self {
        self.command.kafka = Some(address);
        self
    }

    /// Leaves the addresses for clients to the setting `listeners`. [`TestNode::connect`] uses the first one.
    pub fn configured_listeners(mut self) -> Self {
        self.command.kafka = None;
        self
    }

    /// Runs the node through a command, such as `env` or `prlimit`.
    pub fn wrapper(mut self, wrapper: &[&str]) -> Self {
        self.command.wrapper = wrapper.iter().map(ToString::to_string).collect();
        self
    }

    /// Starts the node with these settings, and waits until it is ready.
    pub fn start(mut self, settings: &[(&str, &str)]) -> TestNode {
        self.command.settings = owned(settings);
        let dir = self.dir.unwrap_or_else(|| tempfile::tempdir().expect("a directory"));
        TestNode { process: self.command.start(dir.path()), dir, command: self.command }
    }
}

/// Starts a node in a folder of an unpacked archive, and connects to it.
pub fn start_and_connect(dir: &Path, settings: &[(&str, &str)]) -> (Process, Wire) {
    let process = Process::start(&Start { dir, settings, kafka: any_port() });
    let wire = Wire::connect(process.kafka()).expect("connects");
    (process, wire)
}

impl ServeCommand {
    fn start(&mut self, dir: &Path) -> Process {
        let wrapper: Vec<_> = self.wrapper.iter().map(String::as_str).collect();
        let settings: Vec<_> = self.settings.iter().map(|(name, value)| (name.as_str(), value.as_str())).collect();
        match self.kafka {
            Some(kafka) if kafka == any_port() => {
                // The kernel could give a port of its own choice to another socket during a restart.
                let kafka = self.port.insert(ReservedPort::take()).address();
                Process::start_under(&wrapper, &Start { dir, settings: &settings, kafka })
            }
            Some(kafka) => Process::start_under(&wrapper, &Start { dir, settings: &settings, kafka }),
            None => Process::start_on_listeners_under(&wrapper, dir, &settings),
        }
    }
}

fn owned(settings: &[(&str, &str)]) -> Vec<(String, String)> {
    settings.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect()
}
