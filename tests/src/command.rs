//! Runs the command line against a node.

use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc;
use std::time::{Duration, Instant};

use serde_json::Value;

use crate::node::TestNode;
use crate::process::pause;
use crate::programs::binary;

/// How long a command may take.
pub const DEADLINE: Duration = Duration::from_secs(60);

// The exit statuses.
pub const OK: i32 = 0;
pub const ERROR: i32 = 1;
pub const USAGE: i32 = 2;
pub const UNHEALTHY: i32 = 4;
pub const NOT_FOUND: i32 = 3;
pub const DRIFT: i32 = 5;
pub const TIMED_OUT: i32 = 124;

/// The result of a command.
pub struct CommandOutput {
    pub code: i32,
    pub stdout: Vec<u8>,
    pub stderr: String,
}

impl CommandOutput {
    /// Returns the standard output.
    pub fn text(&self) -> &str {
        std::str::from_utf8(&self.stdout).expect("the output is text")
    }

    /// Returns the standard output, followed by the standard error.
    pub fn all_text(&self) -> String {
        [self.text(), &self.stderr].concat()
    }

    /// Returns the standard output as one JSON object per line.
    pub fn objects(&self) -> Vec<Value> {
        self.text().lines().map(|line| serde_json::from_str(line).expect("an object a line")).collect()
    }
}

impl TestNode {
    /// Starts a command against this node.
    pub fn spawn(&self, arguments: &[&str]) -> Child {
        spawn(arguments, &self.bootstrap())
    }

    /// Runs a command with this standard input.
    pub fn run(&self, arguments: &[&str], input: impl AsRef<[u8]>) -> CommandOutput {
        finish(self.spawn(arguments), input.as_ref())
    }

    /// Runs a command that must succeed.
    pub fn ok(&self, arguments: &[&str], input: impl AsRef<[u8]>) -> CommandOutput {
        let done = self.run(arguments, input);
        assert_eq!(done.code, OK, "{arguments:?} says {}", done.stderr);
        done
    }

    /// Runs a command that must fail with `code`, and returns its messages.
    pub fn fails(&self, code: i32, arguments: &[&str]) -> String {
        let done = self.run(arguments, "");
        assert_eq!(done.code, code, "{arguments:?} says {}", done.stderr);
        assert_eq!(done.text(), "", "{arguments:?} prints no errors to standard output");
        done.stderr
    }

    /// Returns what `consume` prints up to the end of the log.
    pub fn consumed(&self, arguments: &[&str]) -> String {
        let arguments = [&["consume", "-e"], arguments].concat();
        self.ok(&arguments, "").text().to_owned()
    }
}

/// Starts a command against this address.
pub fn spawn(arguments: &[&str], bootstrap: &str) -> Child {
    spawn_with(arguments, &[("HIGHWATER_BOOTSTRAP", bootstrap)])
}

/// Starts a command with these variables.
pub fn spawn_with(arguments: &[&str], variables: &[(&str, &str)]) -> Child {
    let mut command = Command::new(binary());
    command.args(arguments).envs(variables.iter().copied());
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command.spawn().expect("the binary starts")
}

/// Writes the input of a process, and waits until it has ended.
pub fn finish(mut child: Child, input: &[u8]) -> CommandOutput {
    let (mut stdin, input) = (child.stdin.take().expect("piped"), input.to_vec());
    let writer = std::thread::spawn(move || {
        // Fails if the command does not read its input.
        let _closed = stdin.write_all(&input);
    });
    let (out, stderr) = (collect(child.stdout.take()), collect(child.stderr.take()));
    let code = exit_code(&mut child);
    writer.join().expect("writes");
    let bytes = |pipe: mpsc::Receiver<Vec<u8>>| pipe.recv().expect("collected");
    CommandOutput { code, stdout: bytes(out), stderr: String::from_utf8(bytes(stderr)).expect("text") }
}

/// Reads a pipe to its end on another thread.
pub fn collect(pipe: Option<impl Read + Send + 'static>) -> mpsc::Receiver<Vec<u8>> {
    let (sender, receiver) = mpsc::channel();
    std::thread::spawn(move || {
        let mut bytes = Vec::new();
        pipe.expect("piped").read_to_end(&mut bytes).expect("reads");
        sender.send(bytes).expect("a receiver");
    });
    receiver
}

/// Waits until a command has ended.
pub fn exit_code(child: &mut Child) -> i32 {
    let deadline = Instant::now() + DEADLINE;
    loop {
        if let Some(status) = child.try_wait().expect("waits") {
            return status.code().expect("it exits by itself");
        }
        if Instant::now() > deadline {
            child.kill().expect("kills");
            panic!("a command did not end within {DEADLINE:?}");
        }
        pause();
    }
}

/// Kills a process when it is dropped, also if the test fails.
pub struct KillOnDrop(pub Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        // It may have ended already.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
