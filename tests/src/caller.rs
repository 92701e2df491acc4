//! A caller of the HTTP port: requests with headers and bodies, with or without TLS, and streams of events.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use serde_json::Value;

use crate::certificates::crypto_provider;

const DEADLINE: Duration = Duration::from_secs(30);

/// Sends each request on a new connection.
#[derive(Clone)]
pub struct Caller {
    address: SocketAddr,
    tls: Option<Arc<ClientConfig>>,
    headers: Vec<(String, String)>,
}

trait Socket: Read + Write + Send {}

impl<T: Read + Write + Send> Socket for T {}

impl Caller {
    /// A caller without TLS and without a login.
    pub fn new(address: SocketAddr) -> Self {
        Self { address, tls: None, headers: vec![("Host".to_owned(), address.to_string())] }
    }

    /// Returns this caller with TLS. It trusts the CA in a file.
    pub fn with_tls(&self, ca: &Path) -> Self {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(ca).expect("a certificate")).expect("a CA");
        let config = ClientConfig::builder_with_provider(crypto_provider()).with_safe_default_protocol_versions();
        let config = config.expect("versions").with_root_certificates(roots).with_no_client_auth();
        Self { tls: Some(Arc::new(config)), ..self.clone() }
    }

    /// Returns this caller with another value of a header.
    pub fn with(&self, name: &str, value: &str) -> Self {
        let mut changed = self.clone();
        changed.headers.retain(|(other, _)| other != name);
        changed.headers.push((name.to_owned(), value.to_owned()));
        changed
    }

    /// Returns this caller with a password.
    pub fn with_password(&self, user: &str, password: &str) -> Self {
        self.with("Authorization", &format!("Basic {}", STANDARD.encode(format!("{user}:{password}"))))
    }

    /// Sends a GET. Spaces and signs in the query are encoded here.
    pub fn get(&self, path: &str) -> Answer {
        self.begin("GET", path).answer()
    }

    /// Sends JSON.
    pub fn post(&self, path: &str, json: &str) -> Answer {
        self.post_as("application/json", path, json.as_bytes())
    }

    /// Sends a body of any type.
    pub fn post_as(&self, content_type: &str, path: &str, body: &[u8]) -> Answer {
        let caller = self.with("Content-Type", content_type).with("Content-Length", &body.len().to_string());
        let mut request = caller.begin("POST", path);
        request.write(body);
        request.answer()
    }

    /// Sends the head of a request.
    pub fn begin(&self, method: &str, path: &str) -> Request {
        let socket = TcpStream::connect_timeout(&self.address, DEADLINE).expect("connects");
        socket.set_read_timeout(Some(DEADLINE)).expect("a deadline");
        socket.set_nodelay(true).expect("no delay");
        let mut request = Request(match &self.tls {
            Some(tls) => {
                let session = ClientConnection::new(Arc::clone(tls), ServerName::from(self.address.ip()));
                Box::new(StreamOwned::new(session.expect("a session"), socket))
            }
            None => Box::new(socket),
        });
        let is_plain = |byte: u8| byte.is_ascii_graphic() && !b"\"<>".contains(&byte);
        let encode = |byte| if is_plain(byte) { char::from(byte).to_string() } else { format!("%{byte:02X}") };
        let path: String = path.bytes().map(encode).collect();
        let headers: String = self.headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect();
        request.write(format!("{method} {path} HTTP/1.1\r\n{headers}\r\n").as_bytes());
        request
    }
}

/// A request whose body may not be complete yet.
pub struct Request(Box<dyn Socket>);

impl Request {
    /// Sends a part of the body. A server that has rejected the request may not take it.
    pub fn write(&mut self, bytes: &[u8]) {
        drop(self.0.write_all(bytes).and_then(|()| self.0.flush()));
    }

    /// Waits for the head of the answer.
    pub fn answer(self) -> Answer {
        let mut socket = BufReader::new(self.0);
        let lines = (&mut socket).lines().map(|line| line.expect("an answer in time"));
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let status = head.first().and_then(|line| line.split(' ').nth(1)?.parse().ok()).expect("a status");
        let mut answer = Answer { status, head, body: Box::new(io::empty()), last_id: None };
        if let Some(length) = answer.header("content-length") {
            answer.body = Box::new(socket.take(length.parse().expect("a length")));
        } else if answer.header("transfer-encoding").is_some() {
            answer.body = Box::new(BufReader::new(Chunks { socket, left: 0, is_ended: false }));
        }
        answer
    }
}

/// An answer whose body is read on demand. Dropping it disconnects.
pub struct Answer {
    /// The status.
    pub status: u16,
    /// The id that a browser would send when it reconnects.
    pub last_id: Option<String>,
    head: Vec<String>,
    body: Box<dyn BufRead + Send>,
}

impl Answer {
    /// Returns a header, whose name is given in lower case.
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.iter().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    /// Checks the status, and returns the body.
    #[track_caller]
    pub fn bytes(mut self, status: u16) -> Vec<u8> {
        let mut bytes = Vec::new();
        self.body.read_to_end(&mut bytes).expect("a body in time");
        assert_eq!(self.status, status, "{}", String::from_utf8_lossy(&bytes));
        bytes
    }

    /// Checks the status, and returns the body as JSON.
    #[track_caller]
    pub fn json(self, status: u16) -> Value {
        serde_json::from_slice(&self.bytes(status)).expect("JSON")
    }

    /// Whether the node has closed the connection before the end of the body.
    pub fn is_cut_short(mut self) -> bool {
        let length: u64 = self.header("content-length").and_then(|text| text.parse().ok()).expect("a length");
        io::copy(&mut self.body, &mut io::sink()).ok() != Some(length)
    }

    /// Checks that this is an error whose name or message contains a text.
    #[track_caller]
    pub fn fails(self, status: u16, text: &str) {
        let error = self.json(status);
        let said = ["error", "message"].map(|field| error[field].as_str().expect("a text")).join(": ");
        assert!(said.contains(text), "{said:?} lacks {text:?}");
    }

    /// Returns name and data of the next event, or nothing at the end of the stream. A record has the name `message`.
    pub fn event(&mut self) -> Option<(String, Value)> {
        let mut name = "message".to_owned();
        // A search has the lowest priority. On a busy host, it may send only keep-alive lines for minutes.
        let deadline = Instant::now() + 10 * DEADLINE;
        for line in (&mut self.body).lines().map(|line| line.expect("an event in time")) {
            assert!(self.status == 200 && Instant::now() < deadline, "status {}: {line}", self.status);
            match line.split_once(": ") {
                Some(("event", given)) => given.clone_into(&mut name),
                Some(("id", id)) => self.last_id = Some(id.to_owned()),
                Some(("data", data)) => return Some((name, serde_json::from_str(data).expect("JSON"))),
                Some(("retry", _)) => {}
                _ => assert!(["", ":"].contains(&line.as_str()), "{line}"),
            }
        }
        None
    }

    /// Returns the lines of the next block of a stream.
    pub fn block(&mut self) -> Vec<String> {
        let lines = (&mut self.body).lines().map(|line| line.expect("a block in time"));
        lines.take_while(|line| !line.is_empty()).collect()
    }

    /// Returns the data of the next event, which must have this name.
    #[track_caller]
    pub fn next(&mut self, name: &str) -> Value {
        let (found, data) = self.event().expect("another event");
        assert_eq!(found, name, "{data}");
        data
    }

    /// Reads a search to its end.
    pub fn found(mut self) -> Found {
        let mut found = Found { records: Vec::new(), failures: Vec::new(), end: Value::Null };
        while let Some((name, data)) = self.event() {
            match name.as_str() {
                "message" => found.records.push(data),
                "failure" => found.failures.push(data),
                "end" => found.end = data,
                other => assert_eq!(other, "progress"),
            }
        }
        found
    }
}

/// The events of a search.
#[derive(Debug)]
pub struct Found {
    /// The matches.
    pub records: Vec<Value>,
    /// The errors.
    pub failures: Vec<Value>,
    /// The last event.
    pub end: Value,
}

impl Found {
    /// Checks that nothing failed, and returns the keys of the matches, separated by spaces.
    #[track_caller]
    pub fn keys(&self) -> String {
        assert!(
            self.failures.is_empty() && self.end["matched"] == self.records.len(),
            "{:?} {}",
            self.failures,
            self.end
        );
        self.records.iter().map(|record| record["key"].as_str().unwrap_or("-")).collect::<Vec<_>>().join(" ")
    }
}

/// A body in chunks.
struct Chunks {
    socket: BufReader<Box<dyn Socket>>,
    left: u64,
    is_ended: bool,
}

impl Read for Chunks {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        if self.left == 0 && !self.is_ended {
            let size = (&mut self.socket).lines().find(|line| !line.as_ref().is_ok_and(String::is_empty));
            let size = size.ok_or(io::ErrorKind::UnexpectedEof)??;
            self.left = u64::from_str_radix(&size, 16).map_err(io::Error::other)?;
            self.is_ended = self.left == 0;
        }
        let read = (&mut self.socket).take(self.left).read(into)?;
        self.left -= read as u64;
        Ok(read)
    }
}
