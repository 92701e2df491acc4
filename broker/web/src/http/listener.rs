//! Accepts connections on the HTTP port, within the node's budget.

use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use highwater_services::base::budget::PortKind;
use highwater_services::tls::certificate::Certificate;
use tokio::net::TcpListener;

use super::{Port, connection};

/// Accepts connections until the node stops.
pub(super) async fn accept(socket: TcpListener, certificate: Option<Arc<Certificate>>, router: Router, port: Port) {
    let mut stopping = port.stopping.clone();
    loop {
        let accepted = tokio::select! {
            accepted = socket.accept() => accepted,
            // A dropped sender means that the node has stopped, too.
            _ = stopping.changed() => return,
        };
        match accepted {
            Ok((stream, address)) => {
                // Events of a stream are small. A failure does no harm.
                drop(stream.set_nodelay(true));
                let counted = port.budget.socket(PortKind::Http).await;
                let certificate = certificate.clone();
                let router = router.clone();
                let port = port.clone();
                tokio::spawn(connection::serve(stream, address, counted, certificate, router, port));
            }
            Err(error) => {
                tracing::warn!(%error, "failed to accept an HTTP connection");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
}
