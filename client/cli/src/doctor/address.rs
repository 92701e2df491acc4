//! The way to one address: its name, its port, the protocol, the certificate, and the login.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::time::{Duration, SystemTime};

use futures_util::future::select_ok;
use highwater_client::internal::{Probe, Prober};
use highwater_client::{Error, Kind};
use highwater_common::health::EXPIRY_NOTICE;
use highwater_protocol::message::{MetadataRequest, MetadataResponse};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, lookup_host};
use tokio::time::timeout;

use super::finding::{Check, Finding};

/// An address at which a broker accepts this client.
pub(super) struct Reached {
    pub(super) address: String,
    /// Whether the address is one of this host's loopback.
    pub(super) is_local: bool,
    pub(super) probe: Probe,
    /// The brokers and the cluster's id, without topics.
    pub(super) metadata: MetadataResponse,
}

/// Runs the connection checks for an address, and stops at the first failure, which is then the last finding. Also
/// returns the connection if all checks pass.
pub(super) async fn reach(prober: &Prober, address: &str, time_limit: Duration) -> (Vec<Finding>, Option<Reached>) {
    let mut findings = Vec::new();
    match steps(prober, address, time_limit, &mut findings).await {
        Ok(reached) => (findings, Some(reached)),
        Err(problem) => {
            findings.push(problem);
            (findings, None)
        }
    }
}

async fn steps(
    prober: &Prober,
    address: &str,
    time_limit: Duration,
    findings: &mut Vec<Finding>,
) -> Result<Reached, Finding> {
    let candidates = resolve(address, time_limit, findings).await?;
    let open = connect(&candidates, time_limit).await?;
    findings.push(Finding::ok(Check::Port, format!("{open} accepts connections")));
    let probe = match prober.open(address).await {
        Ok(probe) => probe,
        Err(error) => return Err(explain(&error, open, time_limit).await),
    };
    let tls = if prober.has_tls() { "with" } else { "without" };
    findings.push(Finding::ok(Check::Protocol, format!("{address} speaks Kafka's protocol, {tls} TLS")));
    findings.extend(probe.certificate_expiry().map(|expiry| certificate(address, expiry)));
    let request = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
    let metadata = match probe.call(&request, i16::MAX).await {
        Ok(metadata) => metadata,
        Err(error) => {
            if let Some(missing) = prober.missing_login(address).await {
                return Err(Finding::problem(Check::Login, missing.to_string()));
            }
            return Err(Finding::problem(Check::Protocol, error.to_string()).advice("See the node's log"));
        }
    };
    let login = match prober.user() {
        Some("") => "accepts the token".to_owned(),
        Some(user) => format!("accepts the user {user}"),
        None => "accepts this client without a password".to_owned(),
    };
    findings.push(Finding::ok(Check::Login, format!("{address} {login}")));
    Ok(Reached { address: address.to_owned(), is_local: open.ip().is_loopback(), probe, metadata })
}

async fn resolve(address: &str, time_limit: Duration, findings: &mut Vec<Finding>) -> Result<Vec<SocketAddr>, Finding> {
    if let Ok(numeric) = address.parse() {
        return Ok(vec![numeric]);
    }
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let candidates = look_up(address, time_limit).await.map_err(|error| {
        Finding::problem(Check::Name, format!("this host cannot resolve {host}: {error}"))
            .advice("Check the spelling. The name of a container or a pod resolves only inside its network")
    })?;
    let ips: Vec<String> = candidates.iter().map(|candidate| candidate.ip().to_string()).collect();
    findings.push(Finding::ok(Check::Name, format!("{host} is {}", ips.join(", "))));
    Ok(candidates)
}

/// Resolves a host and port to socket addresses. Fails if there are none.
async fn look_up(address: &str, time_limit: Duration) -> std::io::Result<Vec<SocketAddr>> {
    let candidates: Vec<SocketAddr> = timeout(time_limit, lookup_host(address)).await??.collect();
    if candidates.is_empty() {
        return Err(ErrorKind::NotFound.into());
    }
    Ok(candidates)
}

/// Returns the first of the addresses that accepts a connection.
async fn connect(candidates: &[SocketAddr], time_limit: Duration) -> Result<SocketAddr, Finding> {
    let all = candidates.iter().map(ToString::to_string).collect::<Vec<_>>().join(" or ");
    let attempts = candidates
        .iter()
        .map(|&candidate| Box::pin(async move { TcpStream::connect(candidate).await.map(|_| candidate) }));

    let problem = match timeout(time_limit, select_ok(attempts)).await {
        Ok(Ok((open, _))) => return Ok(open),
        Ok(Err(error)) if error.kind() == ErrorKind::ConnectionRefused => {
            let advice = "Check the port, and that the node runs. For other hosts it needs --kafka 0.0.0.0:9092, \
                          in a container a published port";
            Finding::problem(Check::Port, format!("nothing listens at {all}")).advice(advice)
        }
        Ok(Err(error)) => Finding::problem(Check::Port, format!("cannot reach {all}: {error}"))
            .advice("Check the address, routes and firewalls"),
        Err(_) => Finding::problem(Check::Port, format!("no answer from {all} within {time_limit:?}"))
            .advice("Check that the host is up, and that no firewall drops the packets"),
    };
    Err(problem)
}

/// Explains why an open port does not accept this client. The client's errors about TLS say what to do.
async fn explain(error: &Error, address: SocketAddr, time_limit: Duration) -> Finding {
    let problem = Finding::problem(Check::Protocol, error.to_string());
    match error.kind() {
        Kind::Login => Finding { step: Check::Login, ..problem }
            .advice("If a password or a token was rejected, the audit log of the node has the reason"),
        Kind::TimedOut => {
            problem.advice("The node is paused or overloaded, or this is a proxy without a node behind it")
        }
        _ => match timeout(time_limit, other_protocol(address)).await {
            Ok(Some(other)) => Finding::problem(Check::Protocol, format!("{address} speaks {other}"))
                .advice("Use the port for Kafka's clients, usually 9092"),
            _ => problem,
        },
    }
}

/// Recognises the other ports of a node. A server answers the preface of HTTP/2 with its settings (RFC 9113, 3.4).
async fn other_protocol(address: SocketAddr) -> Option<&'static str> {
    let start = start_of_answer(address, b"HEAD /healthz HTTP/1.0\r\n\r\n").await;
    if start.is_some_and(|start| start.starts_with(b"HTTP/")) {
        return Some("HTTP, as the port for metrics and the console does");
    }
    let settings = start_of_answer(address, b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").await?;
    matches!(settings, [0, _, _, 4, 0, 0, 0, 0, 0]).then_some("HTTP/2, as the port between nodes does")
}

/// Sends a request on a new connection, and returns as many bytes of the answer as the header of an HTTP/2 frame has.
async fn start_of_answer(address: SocketAddr, request: &[u8]) -> Option<[u8; 9]> {
    let mut stream = TcpStream::connect(address).await.ok()?;
    stream.write_all(request).await.ok()?;

    let mut start = [0; 9];
    stream.read_exact(&mut start).await.ok()?;
    Some(start)
}

fn certificate(address: &str, expiry: SystemTime) -> Finding {
    let date = jiff::Timestamp::try_from(expiry).unwrap_or(jiff::Timestamp::MAX).strftime("%Y-%m-%d");
    let text = format!("the certificate of {address} is trusted, and valid until {date}");
    if expiry >= SystemTime::now() + EXPIRY_NOTICE {
        return Finding::ok(Check::Certificate, text);
    }
    Finding::warning(Check::Certificate, text).advice("Renew it soon: see `highwater certificates --help`")
}
