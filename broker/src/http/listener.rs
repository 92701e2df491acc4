//! Accepts HTTP with and without TLS on one port. The first byte of a connection tells which it is: probes and Prometheus need no
//! certificate of the CA.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::extract::connect_info::Connected;
use axum::serve::{IncomingStream, Listener};
use highwater_client::embedded::Duplex;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::limits::{HANDSHAKE_TIME, HANDSHAKES};
use crate::server::certificate::Certificate;
use crate::server::handshake::TLS_HANDSHAKE;

/// A port for HTTP, and for HTTPS if there is a certificate.
pub(super) struct HttpListener {
    socket: TcpListener,
    certificate: Option<Arc<Certificate>>,
    /// Connections whose first bytes have not arrived yet.
    unfinished: JoinSet<io::Result<(Box<dyn Duplex>, Remote)>>,
}

/// The other end of a connection.
#[derive(Clone, Copy, Debug)]
pub(super) struct Remote {
    pub(super) address: SocketAddr,
    pub(super) is_tls: bool,
}

impl Connected<IncomingStream<'_, HttpListener>> for Remote {
    fn connect_info(stream: IncomingStream<'_, HttpListener>) -> Self {
        *stream.remote_addr()
    }
}

impl HttpListener {
    pub(super) fn new(socket: TcpListener, certificate: Option<Arc<Certificate>>) -> Self {
        Self { socket, certificate, unfinished: JoinSet::new() }
    }
}

impl Listener for HttpListener {
    type Io = Box<dyn Duplex>;
    type Addr = Remote;

    async fn accept(&mut self) -> (Self::Io, Remote) {
        loop {
            let accepted = tokio::select! {
                accepted = self.socket.accept() => accepted,
                Some(finished) = self.unfinished.join_next() => match finished {
                    Ok(Ok(connection)) => return connection,
                    // The client has gone, or does not trust the certificate.
                    _ => continue,
                },
            };
            // Events of a stream are small. A failure does no harm.
            let accepted = accepted.inspect(|(stream, _)| drop(stream.set_nodelay(true)));
            match (accepted, &self.certificate) {
                (Ok((stream, address)), None) => return (Box::new(stream), Remote { address, is_tls: false }),
                (Ok((stream, address)), Some(certificate)) if self.unfinished.len() < HANDSHAKES => {
                    self.unfinished.spawn(prepare(stream, address, Arc::clone(certificate)));
                }
                (Ok(_), Some(_)) => {
                    tracing::warn!("too many unfinished connections on the HTTP port; closed a new one")
                }
                (Err(error), _) => {
                    tracing::warn!(%error, "failed to accept an HTTP connection");
                    tokio::time::sleep(Duration::from_millis(50)).await;
                }
            }
        }
    }

    fn local_addr(&self) -> io::Result<Remote> {
        Ok(Remote { address: self.socket.local_addr()?, is_tls: false })
    }
}

/// Waits for the first byte, and makes the TLS handshake if the client starts one.
async fn prepare(
    stream: TcpStream,
    address: SocketAddr,
    certificate: Arc<Certificate>,
) -> io::Result<(Box<dyn Duplex>, Remote)> {
    let prepared = async {
        let mut first = [0];
        stream.peek(&mut first).await?;
        if first != [TLS_HANDSHAKE] {
            return Ok((Box::new(stream) as Box<dyn Duplex>, Remote { address, is_tls: false }));
        }
        let stream = TlsAcceptor::from(certificate.current()).accept(stream).await?;
        Ok((Box::new(stream) as Box<dyn Duplex>, Remote { address, is_tls: true }))
    };
    tokio::time::timeout(HANDSHAKE_TIME, prepared).await?
}
