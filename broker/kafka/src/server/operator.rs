//! Lets the command line in while a node rejects new connections, so that its operator can find and end the cause.
//!
//! Applications may run on the same hosts, and would take any reserved slot. So only the first request decides, by its
//! client id.

use std::net::{IpAddr, SocketAddr};

use bytes::BytesMut;
use highwater_common::CLI_CLIENT_ID;
use highwater_protocol::node_fault::HEALTH_CLIENT_ID;
use highwater_services::base::budget::Budget;
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::limits::OPERATOR_WAIT;
use super::neighbour;
use super::transport::Transport;

/// The number of bytes in a request frame before the client id: length, API key, version and correlation id.
const BYTES_BEFORE_CLIENT_ID: usize = 12;

/// Whether a client runs on the host of this node or of another one. The host of a container connects from its gateway.
pub fn is_on_node_host(budget: &Budget, stream: &TcpStream, client: SocketAddr) -> bool {
    let address: IpAddr = client.ip().to_canonical();
    let is_own = stream.local_addr().is_ok_and(|local| local.ip().to_canonical() == address);
    address.is_loopback() || is_own || budget.is_node_host(address) || neighbour::is_gateway(address)
}

/// Reads the start of the first request. Returns it if the request comes from the command line.
pub(super) async fn identify(stream: &mut Transport) -> Option<BytesMut> {
    let expected = [CLI_CLIENT_ID, HEALTH_CLIENT_ID].map(encoded);

    let mut start = BytesMut::new();
    let read = async {
        loop {
            let client_id = start.get(BYTES_BEFORE_CLIENT_ID..).unwrap_or_default();
            if expected.iter().any(|id| client_id.starts_with(id)) {
                return true;
            }
            let may_match = expected.iter().any(|id| id.starts_with(client_id));
            if !may_match || !matches!(stream.read_buf(&mut start).await, Ok(1..)) {
                return false;
            }
        }
    };
    let is_command_line = timeout(OPERATOR_WAIT, read).await.unwrap_or(false);
    is_command_line.then_some(start)
}

/// Returns a client id encoded as in a request header.
fn encoded(client_id: &str) -> Vec<u8> {
    let length = i16::try_from(client_id.len()).expect("the id is short");
    [&length.to_be_bytes(), client_id.as_bytes()].concat()
}
