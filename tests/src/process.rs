//! Starts a broker as a process, and stops, pauses or kills it.

use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read};
use std::net::{SocketAddr, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::str::FromStr;
use std::sync::mpsc;
use std::time::{Duration, Instant};

use rustix::process::{Pid, Resource, Signal, WaitOptions, getrlimit, kill_process, setrlimit, waitpid};

use crate::programs::binary;
use crate::task_stat::TaskStat;

/// How long a start or a stop may take.
const START_DEADLINE: Duration = Duration::from_secs(60);

/// A running broker. Killed when dropped.
pub struct Process {
    child: Child,
    log: mpsc::Receiver<String>,
    kafka: SocketAddr,
    listeners: BTreeMap<String, SocketAddr>,
    http: SocketAddr,
    registry: Option<SocketAddr>,
    ready_after: Duration,
}

/// A broker that was started and may not be ready yet.
pub(crate) struct Starting {
    child: Child,
    log: mpsc::Receiver<String>,
    stdout: mpsc::Receiver<String>,
    begun: Instant,
}

/// How to start a broker.
pub struct Start<'a> {
    /// The data directory.
    pub dir: &'a Path,
    /// `-D` settings.
    pub settings: &'a [(&'a str, &'a str)],
    /// The address for clients; with port 0 the kernel picks one.
    pub kafka: SocketAddr,
}

impl Start<'_> {
    fn arguments(&self) -> Vec<String> {
        let mut arguments = arguments(self.dir, self.kafka, any_port());
        arguments.extend(defines(self.settings));
        arguments
    }
}

impl Starting {
    /// Starts `highwater serve` with these arguments. `wrapper` is a command that runs it.
    pub(crate) fn begin(wrapper: &[&str], arguments: &[String]) -> Self {
        Self::begin_program(&binary(), wrapper, arguments)
    }

    /// Starts another program in the same way: that of an older release.
    pub(crate) fn begin_program(program: &Path, wrapper: &[&str], arguments: &[String]) -> Self {
        let begun = Instant::now();
        let mut child = spawn(program, wrapper, arguments);
        let log = lines(child.stderr.take().expect("stderr is piped"));
        let stdout = lines(child.stdout.take().expect("stdout is piped"));
        Self { child, log, stdout, begun }
    }

    /// Waits until the broker is ready.
    pub(crate) fn ready(mut self) -> Process {
        let Ok(line) = self.stdout.recv_timeout(START_DEADLINE) else {
            let said: Vec<String> = self.log.try_iter().collect();
            drop(self.child.kill());
            panic!("the broker did not become ready within {START_DEADLINE:?}; its log: {said:#?}");
        };
        let ready_after = self.begun.elapsed();
        let banner: serde_json::Value = serde_json::from_str(&line).expect("the ready line is JSON");
        // Listeners may advertise a host name.
        let resolve = |name: &str| name.to_socket_addrs().ok()?.find(SocketAddr::is_ipv4);
        let address =
            |value: &serde_json::Value| value.as_str().and_then(|text| text.parse().ok().or_else(|| resolve(text)));
        let listener = |one: &serde_json::Value| Some((one["name"].as_str()?.to_owned(), address(&one["address"])?));
        let listeners = banner["listeners"].as_array().into_iter().flatten().filter_map(listener).collect();
        let (kafka, http) = (address(&banner["kafka"]), address(&banner["http"]));
        let (kafka, http) = (kafka.expect("an address"), http.expect("an address"));
        let registry = banner["schema_registry_url"].as_str().and_then(|url| resolve(url.split_once("://")?.1));
        Process { child: self.child, log: self.log, kafka, listeners, http, registry, ready_after }
    }

    /// Kills the broker, whatever it is doing.
    pub(crate) fn kill(mut self) {
        self.child.kill().expect("kills");
        self.child.wait().expect("waits");
    }

    /// Waits for a log line with this text, and kills the broker. Returns whether it logged that without becoming ready.
    pub(crate) fn wait_for_rejection(self, text: &str) -> bool {
        let left = || START_DEADLINE.saturating_sub(self.begun.elapsed());
        let is_logged = std::iter::from_fn(|| self.log.recv_timeout(left()).ok()).any(|line| line.contains(text));
        let is_ready = self.stdout.try_recv().is_ok();
        self.kill();
        is_logged && !is_ready
    }

    /// Waits until a start fails. Returns the exit status and the log.
    pub(crate) fn ended(mut self) -> (ExitStatus, Vec<String>) {
        let deadline = self.begun + START_DEADLINE;
        while Instant::now() < deadline {
            if let Some(status) = self.child.try_wait().expect("waits") {
                return (status, self.log.iter().collect());
            }
            pause();
        }
        drop(self.child.kill());
        let said: Vec<String> = self.log.iter().collect();
        panic!("the broker neither serves nor ends within {START_DEADLINE:?}; its log: {said:#?}");
    }
}

impl Process {
    /// Starts a broker and waits until it is ready.
    pub fn start(start: &Start<'_>) -> Self {
        Self::start_under(&[], start)
    }

    /// Starts a broker whose listeners are among its settings, and waits until it is ready. The first one is its address.
    pub fn start_on_listeners(dir: &Path, settings: &[(&str, &str)]) -> Self {
        Self::start_on_listeners_under(&[], dir, settings)
    }

    /// As [`Process::start_on_listeners`], but through a wrapper command, which may set them as variables.
    pub fn start_on_listeners_under(wrapper: &[&str], dir: &Path, settings: &[(&str, &str)]) -> Self {
        let mut arguments = arguments(dir, any_port(), any_port());
        let kafka = arguments.iter().position(|argument| argument == "--kafka").expect("a flag");
        arguments.drain(kafka..kafka + 2);
        arguments.extend(defines(settings));
        Starting::begin(wrapper, &arguments).ready()
    }

    /// Starts a broker through a wrapper command, and waits until it is ready.
    pub fn start_under(wrapper: &[&str], start: &Start<'_>) -> Self {
        Starting::begin(wrapper, &start.arguments()).ready()
    }

    /// Starts a broker that must log this reason instead of becoming ready. It keeps waiting, so it is killed then.
    pub fn start_rejected(start: &Start<'_>, reason: &str) {
        let starting = Starting::begin(&[], &start.arguments());
        assert!(starting.wait_for_rejection(reason), "the broker does not become ready, and logs: {reason}");
    }

    /// Starts a broker and kills it after this time, most likely during recovery.
    pub fn start_to_be_killed(start: &Start<'_>, after: Duration) {
        Self::start_to_be_stopped(start, after, || {});
    }

    /// As [`Process::start_to_be_killed`], but first calls `stop`.
    pub fn start_to_be_stopped(start: &Start<'_>, after: Duration, stop: impl FnOnce()) {
        let mut child = spawn(&binary(), &[], &start.arguments());
        let deadline = Instant::now() + after;
        while Instant::now() < deadline && child.try_wait().expect("waits").is_none() {
            std::thread::yield_now();
        }
        stop();
        child.kill().expect("kills");
        child.wait().expect("waits");
    }

    /// The address for clients.
    pub fn kafka(&self) -> SocketAddr {
        self.kafka
    }

    /// The address of the listener with this name.
    pub fn listener(&self, name: &str) -> SocketAddr {
        self.listeners[name]
    }

    /// The address of the HTTP port.
    pub fn http(&self) -> SocketAddr {
        self.http
    }

    /// The address of the schema registry, as the node prints it.
    pub fn registry(&self) -> SocketAddr {
        self.registry.expect("the release has a schema registry")
    }

    /// The time from exec to ready.
    pub fn ready_after(&self) -> Duration {
        self.ready_after
    }

    /// The process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// The processor time that it has used. Unlike the time on the clock, other work on the host adds little to it.
    pub fn processor_time(&self) -> Duration {
        let stat = TaskStat::read(Path::new(&format!("/proc/{}/stat", self.pid()))).expect("it runs");
        stat.processor_time
    }

    /// Returns the niceness of each thread with this name.
    pub fn niceness_of(&self, thread: &str) -> Vec<i32> {
        let tasks = std::fs::read_dir(format!("/proc/{}/task", self.pid())).expect("it runs");
        // A thread may end meanwhile.
        let stats = tasks.flatten().filter_map(|task| TaskStat::read(&task.path().join("stat")));
        stats.filter(|stat| stat.name == thread).map(|stat| stat.niceness).collect()
    }

    /// Resident memory, in bytes.
    pub fn resident(&self) -> u64 {
        self.memory("VmRSS:")
    }

    /// The highest resident memory so far, in bytes.
    pub fn peak(&self) -> u64 {
        self.memory("VmHWM:")
    }

    /// The part of the resident memory that files back, in bytes.
    pub fn resident_files(&self) -> u64 {
        self.memory("RssFile:")
    }

    /// Returns the sum of the metrics whose lines begin with a text.
    pub fn metric(&self, start: &str) -> f64 {
        let page = crate::http::get(self.http(), "/metrics").expect("answers").1;
        let samples = page.lines().filter(|line| line.starts_with(start));
        samples.filter_map(|line| line.rsplit(' ').next()?.parse::<f64>().ok()).sum()
    }

    /// Returns the value of the first metric whose line begins with a text. A space at its end makes it a whole name.
    pub fn first_metric<T: FromStr>(&self, start: &str) -> Option<T> {
        let (_, page) = crate::http::get(self.http(), "/metrics").expect("answers");
        let line = page.lines().find(|line| line.starts_with(start))?;
        line.rsplit(' ').next()?.parse().ok()
    }

    /// Returns by how many bytes the resident memory grew at its peak while `act` ran.
    pub fn growth_while(&self, act: impl FnOnce()) -> u64 {
        // Resets the peak.
        std::fs::write(format!("/proc/{}/clear_refs", self.pid()), "5").expect("it runs, and is ours");
        let before = self.resident();
        act();
        self.memory("VmHWM:").saturating_sub(before)
    }

    fn memory(&self, name: &str) -> u64 {
        let status = std::fs::read_to_string(format!("/proc/{}/status", self.pid())).expect("it runs");
        let line = status.lines().find(|line| line.starts_with(name)).expect("a line of that name");
        let kib: u64 = line.split_whitespace().nth(1).and_then(|text| text.parse().ok()).expect("a number");
        kib * 1024
    }

    /// Returns the log lines since the last call.
    pub fn log(&self) -> Vec<String> {
        self.log.try_iter().collect()
    }

    /// Returns the remaining log lines of a process that has ended.
    pub(crate) fn last_words(&self) -> impl Iterator<Item = String> {
        self.log.iter()
    }

    /// Waits for a log line that contains `text`.
    pub fn wait_for_log(&self, text: &str, within: Duration) -> Option<String> {
        let deadline = Instant::now() + within;
        while let Ok(line) = self.log.recv_timeout(deadline.saturating_duration_since(Instant::now())) {
            if line.contains(text) {
                return Some(line);
            }
        }
        None
    }

    /// Kills the broker with SIGKILL.
    pub fn kill(&mut self) {
        self.child.kill().expect("kills");
        self.child.wait().expect("waits");
    }

    /// Pauses the broker with SIGSTOP. Its connections stay open.
    pub fn pause(&self) {
        self.signal(Signal::STOP);
        // Other threads run until one of them has handled the signal.
        let stopped = waitpid(Some(Pid::from_child(&self.child)), WaitOptions::UNTRACED).expect("it is a child");
        assert!(stopped.is_some_and(|(_, status)| status.stopped()), "the broker is paused");
    }

    /// Continues a paused broker with SIGCONT.
    pub fn resume(&self) {
        self.signal(Signal::CONT);
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).expect("the broker runs");
    }

    /// Stops the broker with SIGTERM and returns its exit status.
    pub fn stop(mut self) -> ExitStatus {
        self.end()
    }

    /// As [`Process::stop`], but the log can still be read.
    pub(crate) fn end(&mut self) -> ExitStatus {
        self.signal(Signal::TERM);
        self.wait(START_DEADLINE).unwrap_or_else(|| panic!("the broker stops within {START_DEADLINE:?}"))
    }

    /// Waits until the broker ends by itself.
    pub fn wait(&mut self, within: Duration) -> Option<ExitStatus> {
        let deadline = Instant::now() + within;
        while Instant::now() < deadline {
            if let Some(status) = self.child.try_wait().expect("waits") {
                return Some(status);
            }
            pause();
        }
        None
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // The process may have ended already.
        drop(self.child.kill());
        drop(self.child.wait());
    }
}

/// Waits a moment before a condition is checked again, and leaves the processors to the broker.
pub fn pause() {
    std::thread::sleep(Duration::from_millis(1));
}

/// Lets this test open as many files as the host allows, which must be enough for so many connections.
pub fn raise_open_files(connections: usize) {
    let allowed = allow_all_open_files();
    assert!(allowed > connections as u64 + 1000, "the maximum of open files is {allowed}: raise it (ulimit -Hn)");
}

/// Raises the limit of open files to its maximum, and returns that. Linux starts with 1,024, and macOS with 256.
fn allow_all_open_files() -> u64 {
    /// macOS calls its maximum infinite, but may reject more than this.
    const OPEN_MAX: u64 = 10_240;

    let mut limit = getrlimit(Resource::Nofile);
    let allowed = limit.maximum.unwrap_or(OPEN_MAX).max(limit.current.unwrap_or(0));
    limit.current = Some(allowed);
    setrlimit(Resource::Nofile, limit).expect("the limit of open files goes up to its maximum");
    allowed
}

/// An address on the loopback whose port the kernel picks.
pub fn any_port() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 0))
}

/// Returns the arguments that every test broker needs.
pub(crate) fn arguments(dir: &Path, kafka: SocketAddr, http: SocketAddr) -> Vec<String> {
    let dir = dir.display().to_string();
    let (kafka, http) = (kafka.to_string(), http.to_string());
    ["--json", "--dir", &dir, "--kafka", &kafka, "--http", &http].map(str::to_owned).into()
}

/// Returns `-D` arguments.
pub(crate) fn defines(settings: &[(&str, &str)]) -> impl Iterator<Item = String> {
    settings.iter().flat_map(|(key, value)| ["-D".to_owned(), format!("{key}={value}")])
}

fn spawn(program: &Path, wrapper: &[&str], arguments: &[String]) -> Child {
    // All tests that run at the same time share the limit.
    allow_all_open_files();

    let mut command = match wrapper {
        [] => Command::new(program),
        [first, arguments @ ..] => {
            let mut command = Command::new(first);
            command.args(arguments).arg(program);
            command
        }
    };
    command.arg("serve");
    // Other programs fill the disk of the tests. A test can override these settings, which older releases lack.
    if program == binary() {
        command.args(defines(&[("disk.warning.percent", "100"), ("disk.warning.ms", "0")]));
    }
    command.args(arguments);
    // A node has keys only for a server of the test, so that it never turns to a cloud.
    for (name, _) in std::env::vars_os().filter(|(name, _)| name.as_encoded_bytes().starts_with(b"AWS_")) {
        command.env_remove(name);
    }
    if arguments.iter().any(|argument| argument.starts_with("remote.endpoint=")) {
        command.envs(crate::s3::KEYS);
    }
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command.spawn().unwrap_or_else(|error| panic!("{command:?} does not start: {error}"))
}

/// Returns the lines of a pipe. A thread reads them, so that the process never blocks.
pub fn lines(pipe: impl Read + Send + 'static) -> mpsc::Receiver<String> {
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        for line in BufReader::new(pipe).lines() {
            let Ok(line) = line else { break };
            if sender.send(line).is_err() {
                break;
            }
        }
    });
    receiver
}

/// Returns the active segment file of a partition.
pub fn segment_of(dir: &Path, partition: &str) -> PathBuf {
    let output =
        Command::new(binary()).arg("inspect").arg(dir).args(["--json", "--log", partition]).output().expect("runs");
    let text = String::from_utf8(output.stdout).expect("text");
    let mut lines = text.lines().map(|line| serde_json::from_str::<serde_json::Value>(line).expect("JSON"));
    let segment = lines.rfind(|line| line["kind"] == "segment").expect("a segment");
    PathBuf::from(segment["path"].as_str().expect("a path"))
}
