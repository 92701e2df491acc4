//! What the load programs in `bin` share. `compare/run` uses them and `highwater bench` to compare brokers.

pub mod platform;

use std::net::SocketAddr;
use std::process::ExitCode;
use std::time::Duration;

use bytes::{Buf, Bytes, BytesMut};
use highwater_protocol::frame::{self, LENGTH_BYTES, concatenated};
use highwater_protocol::message::{Message, Request};
use highwater_protocol::wire::Reader;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

/// Room for a small response in one read.
const READ_BYTES: usize = 1024;

/// Why a load has ended early.
pub type Failure = Box<dyn std::error::Error + Send + Sync>;

/// Prints the figures of a load, or its failure.
pub fn report(result: Result<impl std::fmt::Display, Failure>) -> ExitCode {
    match result {
        Ok(line) => {
            println!("{line}");
            ExitCode::SUCCESS
        }
        Err(error) => {
            eprintln!("{error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs a future on this thread, with as many open files as the system allows.
pub fn block_on<T>(future: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    let mut limit = rustix::process::getrlimit(rustix::process::Resource::Nofile);
    limit.current = limit.maximum;
    rustix::process::setrlimit(rustix::process::Resource::Nofile, limit)?;
    tokio::runtime::Builder::new_current_thread().enable_all().build()?.block_on(future)
}

/// Returns the user and system time of a process, or zero without one.
pub fn processor_time(pid: Option<u32>) -> Result<Duration, Failure> {
    let Some(pid) = pid else { return Ok(Duration::ZERO) };
    let stat = std::fs::read_to_string(format!("/proc/{pid}/stat"))?;
    let (_, fields) = stat.rsplit_once(')').ok_or("no process status")?;
    let ticks: Vec<u64> = fields.split_whitespace().skip(11).take(2).map(str::parse).collect::<Result<_, _>>()?;
    Ok(Duration::from_secs_f64(ticks.iter().sum::<u64>() as f64 / rustix::param::clock_ticks_per_second() as f64))
}

/// Returns a request as it is sent.
pub fn encode(body: &impl Request, version: i16) -> Result<Bytes, Failure> {
    Ok(concatenated(&frame::request(0, "bench", body, version)?))
}

/// Decodes a response.
pub fn decode<M: Message>(response: BytesMut, version: i16) -> Result<M, Failure> {
    let mut reader = Reader::new(response);
    frame::response_header(&mut reader, M::KEY, version)?;
    Ok(M::decode(&mut reader, version)?)
}

/// A connection with one request at a time.
pub struct Connection {
    stream: TcpStream,
    buffer: BytesMut,
}

impl Connection {
    /// Connects, and first sends these bytes.
    pub async fn open(address: SocketAddr, greeting: &[u8]) -> Result<Self, Failure> {
        let mut stream = TcpStream::connect(address).await?;
        stream.set_nodelay(true)?;
        stream.write_all(greeting).await?;
        Ok(Self { stream, buffer: BytesMut::new() })
    }

    /// Sends a request and waits for its response.
    pub async fn call<R: Request>(&mut self, body: &R, version: i16) -> Result<R::Response, Failure> {
        decode(self.exchange(&encode(body, version)?).await?, version)
    }

    /// Sends bytes, and returns the next frame without its length.
    pub async fn exchange(&mut self, request: &[u8]) -> Result<BytesMut, Failure> {
        self.stream.write_all(request).await?;
        loop {
            if let Some(prefix) = self.buffer.first_chunk() {
                let length = frame::checked_length(i32::from_be_bytes(*prefix), i32::MAX as usize)?;
                if self.buffer.len() >= LENGTH_BYTES + length {
                    self.buffer.advance(LENGTH_BYTES);
                    return Ok(self.buffer.split_to(length));
                }
            }
            self.buffer.reserve(READ_BYTES);
            if self.stream.read_buf(&mut self.buffer).await? == 0 {
                return Err("the server closed the connection".into());
            }
        }
    }
}

/// The first bytes of a connection to the `ceiling` server. All its requests and responses have the same lengths.
#[derive(Clone, Copy)]
pub struct Greeting {
    /// Whether requests read the file. Otherwise they are appended to it.
    pub reads: bool,
    /// The length of each request.
    pub request_bytes: usize,
    /// The length of each response.
    pub response_bytes: usize,
}

impl Greeting {
    /// Its encoded length.
    pub const BYTES: usize = 24;
    /// About the length of a response to Produce.
    pub const ACK_BYTES: usize = 64;

    /// Announces requests that are appended.
    pub fn appends(request_bytes: usize) -> Self {
        Self { reads: false, request_bytes, response_bytes: Self::ACK_BYTES }
    }

    /// Encodes it.
    pub fn to_bytes(self) -> Vec<u8> {
        [self.reads.into(), self.request_bytes as u64, self.response_bytes as u64].map(u64::to_be_bytes).concat()
    }

    /// Decodes it.
    pub fn from_bytes(bytes: [u8; Self::BYTES]) -> Self {
        let mut bytes = &bytes[..];
        let (reads, request_bytes, response_bytes) = (bytes.get_u64(), bytes.get_u64(), bytes.get_u64());
        Self { reads: reads != 0, request_bytes: request_bytes as usize, response_bytes: response_bytes as usize }
    }
}
