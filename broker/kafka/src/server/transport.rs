//! What a connection reads from and writes to: a socket, TLS on one, or the stream of a caller of the HTTP port. On a plain
//! socket, ranges of files go out by `sendfile`.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use highwater_client::internal::Duplex;
use highwater_protocol::wire::Chunk;
use highwater_services::base::limits::{WRITE_STALL, WRITE_YIELD_BYTES};
use highwater_services::base::sockets::ClientSocket;
use highwater_storage::reader::Slice;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader, ReadBuf};
use tokio_rustls::server::TlsStream;

use super::handshake::BoundedStream;
use super::limits::TLS_WRITE_BYTES;
use crate::api::request::response::{self, Response};

/// The broker's stream to a client: a plain socket, TLS, or an internal connection on behalf of an HTTP caller.
pub(crate) enum Transport {
    Plain(ClientSocket),
    Tls(Box<TlsTransport>),
    Delegated(Box<BufReader<Box<dyn Duplex>>>),
}

/// A connection after its handshake.
pub(crate) struct TlsTransport {
    stream: TlsStream<BoundedStream>,
    /// Whether the last read may have left decrypted bytes in the TLS buffer, which socket readiness does not show.
    may_have_more: bool,
}

impl Transport {
    pub(super) fn tls(stream: TlsStream<BoundedStream>) -> Self {
        Self::Tls(Box::new(TlsTransport { stream, may_have_more: true }))
    }

    pub(super) fn delegated(stream: Box<dyn Duplex>) -> Self {
        Self::Delegated(Box::new(BufReader::new(stream)))
    }

    pub(super) fn is_tls(&self) -> bool {
        matches!(self, Self::Tls(_))
    }

    /// Waits until a read may find something.
    pub(super) async fn readable(&mut self) -> io::Result<()> {
        match self {
            Self::Plain(stream) => stream.tcp().readable().await,
            Self::Tls(tls) if tls.may_have_more => Ok(()),
            Self::Tls(tls) => tls.stream.get_ref().0.socket().readable().await,
            Self::Delegated(stream) => stream.fill_buf().await.map(drop).map_err(caller_left),
        }
    }

    /// Writes responses. A client that takes nothing for too long is an error.
    pub(super) async fn write_all(&mut self, responses: Vec<Response>) -> io::Result<usize> {
        match self {
            Self::Plain(stream) => response::write_all(stream, responses).await,
            Self::Tls(tls) => CopyingWriter { stream: &mut tls.stream }.write_all(responses).await,
            // Boxed, so that the tasks of other connections are no larger.
            Self::Delegated(stream) => {
                Box::pin(CopyingWriter { stream }.write_all(responses)).await.map_err(caller_left)
            }
        }
    }

    /// Sends TLS's close notification, if the socket accepts it without waiting.
    pub(super) fn close(&mut self) {
        if let Self::Tls(tls) = self {
            let shutdown = std::pin::pin!(tls.stream.shutdown());
            // The connection ends either way.
            let _sent = shutdown.poll(&mut Context::from_waker(std::task::Waker::noop()));
        }
    }
}

impl AsyncRead for Transport {
    fn poll_read(self: Pin<&mut Self>, context: &mut Context<'_>, into: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) => Pin::new(stream).poll_read(context, into),
            Self::Delegated(stream) => Pin::new(stream).poll_read(context, into).map_err(caller_left),
            Self::Tls(tls) => {
                let read = Pin::new(&mut tls.stream).poll_read(context, into);
                tls.may_have_more = read.is_ready();
                match read {
                    // Many clients close the socket without a word.
                    Poll::Ready(Err(error)) if error.kind() == io::ErrorKind::UnexpectedEof => Poll::Ready(Ok(())),
                    read => read,
                }
            }
        }
    }
}

/// Maps the errors of a disconnected HTTP caller to a connection reset, which causes no warning.
fn caller_left(error: io::Error) -> io::Error {
    match error.kind() {
        io::ErrorKind::UnexpectedEof | io::ErrorKind::BrokenPipe => io::ErrorKind::ConnectionReset.into(),
        _ => error,
    }
}

/// Writes responses to a stream that `sendfile` cannot write to.
struct CopyingWriter<'a, S> {
    stream: &'a mut S,
}

impl<S: AsyncWrite + Unpin> CopyingWriter<'_, S> {
    /// Writes responses. Coalesces small pieces, so that each does not become a TLS record of its own.
    async fn write_all(mut self, responses: Vec<Response>) -> io::Result<usize> {
        let mut written = 0;
        let mut collected: Vec<u8> = Vec::new();
        for Response { chunks, slices, .. } in responses {
            for chunk in chunks {
                written += chunk.len();
                if collected.len() + chunk.len() > TLS_WRITE_BYTES {
                    self.write_bytes(&collected).await?;
                    collected.clear();
                }
                match chunk {
                    Chunk::Bytes(bytes) if bytes.len() > TLS_WRITE_BYTES => self.write_bytes(&bytes).await?,
                    Chunk::Bytes(bytes) => collected.extend_from_slice(&bytes),
                    Chunk::Hole { id, .. } => {
                        let slice = usize::try_from(id).ok().and_then(|id| slices.get(id));
                        let slice = slice.ok_or_else(|| io::Error::other("a hole in a response that nothing fills"))?;
                        self.write_slice(slice, &mut collected).await?;
                    }
                }
            }
        }
        self.write_bytes(&collected).await?;
        in_time(self.stream.flush()).await?;
        Ok(written)
    }

    /// Copies a range of a file to the stream. Only ranges in the page cache come here, so this does not wait for the
    /// disk.
    async fn write_slice(&mut self, slice: &Slice, collected: &mut Vec<u8>) -> io::Result<()> {
        let mut at = slice.position;
        while at < slice.end {
            at = slice.copy(at, TLS_WRITE_BYTES, collected)?;
            self.write_bytes(collected).await?;
            collected.clear();
        }
        Ok(())
    }

    async fn write_bytes(&mut self, mut bytes: &[u8]) -> io::Result<()> {
        while !bytes.is_empty() {
            let next = &bytes[..bytes.len().min(WRITE_YIELD_BYTES)];
            let written = in_time(self.stream.write(next)).await?;
            if written == 0 {
                return Err(io::ErrorKind::WriteZero.into());
            }
            bytes = &bytes[written..];
        }
        tokio::task::consume_budget().await;
        Ok(())
    }
}

async fn in_time<T>(write: impl Future<Output = io::Result<T>>) -> io::Result<T> {
    match tokio::time::timeout(WRITE_STALL, write).await {
        Ok(done) => done,
        Err(_) => Err(response::write_stall()),
    }
}
