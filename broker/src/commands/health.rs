//! `highwater health`: checks the node on this host over HTTP, for containers without an HTTP client.

use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

/// Time limit for an answer.
const DEADLINE: Duration = Duration::from_secs(5);

const STOP_CHECK: Duration = Duration::from_millis(500);

/// What to check.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Probe {
    /// The process is running.
    Alive,
    /// The node is ready for clients.
    Ready,
}

/// Why a check failed.
#[derive(Debug, thiserror::Error)]
pub enum HealthError {
    /// The node did not answer.
    #[error("no answer from http://{address}: {source}")]
    NoAnswer {
        /// The address.
        address: String,
        /// The cause.
        source: io::Error,
    },
    /// The node reported a problem.
    #[error("{0}")]
    Unhealthy(String),
}

/// Checks the node at HOST:PORT. Returns its answer.
pub fn check(address: &str, probe: Probe) -> Result<String, HealthError> {
    let path = match probe {
        Probe::Alive => "/healthz",
        Probe::Ready => "/readyz",
    };
    ask(address, path)
}

/// Waits until the node can be stopped without any Raft group losing its quorum. Fails with the reason if that takes
/// longer than `within`, and at once if the node does not answer.
pub fn wait_until_may_stop(address: &str, within: Duration) -> Result<String, HealthError> {
    let started = Instant::now();
    loop {
        match ask(address, "/may-stop") {
            Err(HealthError::Unhealthy(_)) if started.elapsed() < within => std::thread::sleep(STOP_CHECK),
            answer => return answer,
        }
    }
}

fn ask(address: &str, path: &str) -> Result<String, HealthError> {
    let answer = get(address, path).map_err(|source| HealthError::NoAnswer { address: address.to_owned(), source })?;
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or((&answer, ""));
    if head.split(' ').nth(1) == Some("200") {
        Ok(body.to_owned())
    } else {
        Err(HealthError::Unhealthy(body.trim().to_owned()))
    }
}

fn get(address: &str, path: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(DEADLINE))?;
    write!(stream, "GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}
