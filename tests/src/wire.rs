//! A blocking connection for single requests: no retries, no metadata, no batching.

use std::io::{self, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::os::fd::AsFd;
use std::time::Duration;

use bytes::BytesMut;
use highwater_protocol::frame::{self, concatenated};
use highwater_protocol::message::{Message, Request};
use highwater_protocol::wire::Reader;
use rustix::net::{bind, connect};

/// How long a test waits for an answer.
const DEADLINE: Duration = Duration::from_secs(30);

/// One connection.
pub struct Wire {
    stream: TcpStream,
    correlation_id: i32,
    client_id: String,
}

impl Wire {
    /// Connects to a broker.
    pub fn connect(address: SocketAddr) -> io::Result<Self> {
        Self::over(TcpStream::connect_timeout(&address, DEADLINE)?)
    }

    /// Connects to a broker from one of this host's addresses.
    pub fn connect_from(host: IpAddr, address: SocketAddr) -> io::Result<Self> {
        // Tokio closes it in child processes on every system.
        let socket = tokio::net::TcpSocket::new_v4()?.as_fd().try_clone_to_owned()?;
        rustix::io::ioctl_fionbio(&socket, false)?;
        bind(&socket, &SocketAddr::new(host, 0))?;
        connect(&socket, &address)?;
        Self::over(TcpStream::from(socket))
    }

    fn over(stream: TcpStream) -> io::Result<Self> {
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(DEADLINE))?;
        stream.set_write_timeout(Some(DEADLINE))?;
        Ok(Self { stream, correlation_id: 0, client_id: "test".to_owned() })
    }

    /// Changes the client id of all further requests.
    pub fn set_client_id(&mut self, client_id: &str) {
        self.client_id = client_id.to_owned();
    }

    /// Returns the socket.
    pub fn stream(&mut self) -> &mut TcpStream {
        &mut self.stream
    }

    /// Sends a request without waiting for the answer.
    pub fn send<R: Request>(&mut self, body: &R, version: i16) -> io::Result<i32> {
        self.correlation_id += 1;
        let chunks = frame::request(self.correlation_id, &self.client_id, body, version).map_err(io::Error::other)?;
        self.stream.write_all(&concatenated(&chunks))?;
        Ok(self.correlation_id)
    }

    /// Sends raw bytes.
    pub fn send_bytes(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.stream.write_all(bytes)
    }

    /// Receives the next answer, which must have this type.
    pub fn receive<R: Request>(&mut self, version: i16) -> io::Result<(i32, R::Response)> {
        let mut reader = Reader::new(self.receive_frame()?);
        let correlation_id = frame::response_header(&mut reader, R::KEY, version).map_err(io::Error::other)?;
        let body = R::Response::decode(&mut reader, version).map_err(io::Error::other)?;
        reader.finish().map_err(io::Error::other)?;
        Ok((correlation_id, body))
    }

    /// Receives the bytes of the next answer, without the length.
    pub fn receive_frame(&mut self) -> io::Result<BytesMut> {
        let mut length = [0; frame::LENGTH_BYTES];
        self.stream.read_exact(&mut length)?;
        let length = frame::checked_length(i32::from_be_bytes(length), i32::MAX as usize).map_err(io::Error::other)?;
        let mut bytes = BytesMut::zeroed(length);
        self.stream.read_exact(&mut bytes)?;
        Ok(bytes)
    }

    /// Sends a request and waits for its answer.
    pub fn call<R: Request>(&mut self, body: &R, version: i16) -> io::Result<R::Response> {
        let sent = self.send(body, version)?;
        let (answered, response) = self.receive::<R>(version)?;
        assert_eq!(answered, sent, "answers come in the order of their requests");
        Ok(response)
    }
}
