//! The HTTP/1.1 server below the test doubles. It reads requests and writes responses; each double decides what to answer,
//! and when to close a connection.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;

use rustls::{ServerConfig, ServerConnection, StreamOwned};

/// Runs `converse` for each connection, on a thread of its own, until this process ends. Returns the server's address.
///
/// The connection is closed when `converse` returns. Its error is ignored, since a client may leave at any time.
pub fn serve(
    listener: TcpListener,
    tls: Option<Arc<ServerConfig>>,
    converse: impl Fn(Connection) -> io::Result<()> + Send + Sync + 'static,
) -> SocketAddr {
    let address = listener.local_addr().expect("is bound");
    let converse = Arc::new(converse);

    std::thread::spawn(move || {
        for stream in listener.incoming().flatten() {
            let converse = Arc::clone(&converse);
            let tls = tls.clone();
            std::thread::spawn(move || converse(Connection::new(stream, tls)?));
        }
    });
    address
}

trait Socket: Read + Write {}

impl<T: Read + Write> Socket for T {}

/// The server's side of a connection. With TLS, the first read makes the handshake.
pub struct Connection(BufReader<Box<dyn Socket>>);

impl Connection {
    fn new(stream: TcpStream, tls: Option<Arc<ServerConfig>>) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        let socket: Box<dyn Socket> = match tls {
            Some(config) => Box::new(StreamOwned::new(ServerConnection::new(config).expect("TLS"), stream)),
            None => Box::new(stream),
        };
        Ok(Self(BufReader::new(socket)))
    }

    /// Reads the next request. Only a request with `Content-Length` has a body.
    pub fn read_request(&mut self) -> io::Result<Request> {
        let line = self.read_line()?;

        let mut headers = BTreeMap::new();
        while let Some((name, value)) = self.read_line()?.split_once(':') {
            headers.insert(name.to_ascii_lowercase(), value.trim().to_owned());
        }

        let length = headers.get("content-length").map_or(0, |length| length.parse().expect("a number"));
        let mut body = vec![0; length];
        self.0.read_exact(&mut body)?;
        Ok(Request { line, headers, body })
    }

    fn read_line(&mut self) -> io::Result<String> {
        self.0.by_ref().lines().next().unwrap_or_else(|| Err(io::ErrorKind::UnexpectedEof.into()))
    }

    /// Sends a response.
    pub fn send(&mut self, response: &Response) -> io::Result<()> {
        self.send_bytes(&response.encode())
    }

    /// Sends bytes as they are.
    pub fn send_bytes(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.0.get_mut().write_all(bytes)?;
        self.0.get_mut().flush()
    }

    /// Sends nothing, and waits until the client closes the connection.
    pub fn wait_for_close(mut self) -> io::Result<()> {
        io::copy(&mut self.0, &mut io::sink())?;
        Ok(())
    }
}

/// A request as it has arrived.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// The first line, as in `GET /logs/key HTTP/1.1`.
    pub line: String,
    /// The headers, with names in lower case.
    pub headers: BTreeMap<String, String>,
    /// The body.
    pub body: Vec<u8>,
}

impl Request {
    /// Returns the method.
    pub fn method(&self) -> &str {
        self.line.split_once(' ').expect("a method").0
    }

    /// Returns the path with the query.
    pub fn target(&self) -> &str {
        let (_, rest) = self.line.split_once(' ').expect("a method");
        rest.strip_suffix(" HTTP/1.1").expect("HTTP/1.1")
    }
}

/// A response whose length is known.
pub struct Response {
    /// The status.
    pub status: u16,
    /// The lines of all headers but `Content-Length`, each with its end.
    headers: String,
    /// The body.
    pub body: Vec<u8>,
}

impl Response {
    /// Creates a response.
    pub fn new(status: u16, body: impl Into<Vec<u8>>) -> Self {
        Self { status, headers: String::new(), body: body.into() }
    }

    /// Adds a header such as `location: /moved`.
    pub fn with_header(mut self, line: &str) -> Self {
        self.headers += line;
        self.headers += "\r\n";
        self
    }

    /// Returns its bytes.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = self.encode_head();
        bytes.extend_from_slice(&self.body);
        bytes
    }

    /// Returns the bytes before its body, which answer a `HEAD`.
    pub fn encode_head(&self) -> Vec<u8> {
        format!("HTTP/1.1 {} X\r\n{}content-length: {}\r\n\r\n", self.status, self.headers, self.body.len()).into()
    }
}
