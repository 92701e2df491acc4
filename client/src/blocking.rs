//! Connections for load generators, which encode their requests themselves and work without a runtime.

use std::io::{IoSlice, Read, Result as IoResult, Write};
use std::net::TcpStream;

use rustls::{ClientConnection, StreamOwned};
use tokio::net::lookup_host;

use crate::cluster::Client;
use crate::connection::connect_error;
use crate::connection::opening::{self, Stream};
use crate::error::Result;

/// A blocking connection to a broker that has accepted this client.
#[derive(Debug)]
pub struct BlockingStream(Transport);

#[derive(Debug)]
enum Transport {
    Plain(TcpStream),
    Tls(Box<StreamOwned<ClientConnection, TcpStream>>),
}

/// Internal methods of [`Client`] that open blocking connections.
#[expect(async_fn_in_trait, reason = "callers use the one implementation, whose futures are `Send`")]
pub trait ClientExt {
    /// Opens a connection of its own to an address, with the TLS and the login of this client.
    async fn open_blocking(&self, address: &str) -> Result<BlockingStream>;
}

impl ClientExt for Client {
    async fn open_blocking(&self, address: &str) -> Result<BlockingStream> {
        let cannot_connect = |error: std::io::Error| connect_error(address, &error).with_source(error);
        let mut failure = connect_error(address, "the name has no address");
        for candidate in lookup_host(address).await.map_err(cannot_connect)? {
            match opening::open(address, candidate, self.settings()).await {
                Ok(opened) => return BlockingStream::new(opened.stream).map_err(cannot_connect),
                Err(error) => failure = error,
            }
        }
        Err(failure)
    }
}

impl BlockingStream {
    fn new(stream: Stream) -> IoResult<Self> {
        Ok(Self(match stream {
            Stream::Plain(socket) => Transport::Plain(into_blocking(socket)?),
            Stream::Tls(stream) => {
                let (socket, session) = stream.into_inner();
                Transport::Tls(Box::new(StreamOwned::new(session, into_blocking(socket)?)))
            }
        }))
    }

    /// Returns the socket, to set its options and to wait for it.
    pub fn socket(&self) -> &TcpStream {
        match &self.0 {
            Transport::Plain(socket) => socket,
            Transport::Tls(stream) => &stream.sock,
        }
    }

    /// Returns whether bytes were received from the socket into a buffer, but have not been read yet.
    pub fn has_buffered(&mut self) -> bool {
        match &mut self.0 {
            Transport::Plain(_) => false,
            Transport::Tls(stream) => {
                stream.conn.process_new_packets().is_ok_and(|state| state.plaintext_bytes_to_read() > 0)
            }
        }
    }
}

impl Read for BlockingStream {
    fn read(&mut self, bytes: &mut [u8]) -> IoResult<usize> {
        match &mut self.0 {
            Transport::Plain(socket) => socket.read(bytes),
            Transport::Tls(stream) => stream.read(bytes),
        }
    }
}

impl Write for BlockingStream {
    fn write(&mut self, bytes: &[u8]) -> IoResult<usize> {
        self.write_vectored(&[IoSlice::new(bytes)])
    }

    fn write_vectored(&mut self, parts: &[IoSlice<'_>]) -> IoResult<usize> {
        match &mut self.0 {
            Transport::Plain(socket) => socket.write_vectored(parts),
            Transport::Tls(stream) => stream.write_vectored(parts),
        }
    }

    fn flush(&mut self) -> IoResult<()> {
        match &mut self.0 {
            Transport::Plain(socket) => socket.flush(),
            Transport::Tls(stream) => stream.flush(),
        }
    }
}

fn into_blocking(socket: tokio::net::TcpStream) -> IoResult<TcpStream> {
    let socket = socket.into_std()?;
    socket.set_nonblocking(false)?;
    Ok(socket)
}
