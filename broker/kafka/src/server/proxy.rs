//! The PROXY protocol, by which a load balancer names the client of a connection before its first byte.

use std::io;
use std::net::SocketAddr;

use ppp::{v1, v2};
use tokio::io::AsyncReadExt;
use tokio::net::TcpStream;
use tokio::time::timeout;

use super::handshake::Entrance;
use super::limits::{FIRST_BYTE_TIME, PROXY_HEADER_BYTES};

/// Number of bytes needed to tell a PROXY header from TLS, HTTP and Kafka requests.
pub const START_BYTES: usize = 6;
const TEXT_START: &[u8; START_BYTES] = b"PROXY ";
const BINARY_START: &[u8; START_BYTES] = b"\r\n\r\n\0\r";
/// The signature of a PROXY protocol version 2 header, followed by the command LOCAL.
const BINARY_LOCAL: &[u8] = b"\r\n\r\n\0\r\nQUIT\n\x20";
/// Maximum length of a PROXY protocol version 1 header.
const TEXT_BYTES: usize = 107;
/// Number of bytes before the length field in a PROXY protocol version 2 header.
const BYTES_BEFORE_LENGTH: usize = 14;

/// Why a connection's PROXY protocol header is rejected.
#[derive(Debug, thiserror::Error)]
pub enum ProxyError {
    #[error(
        "it began with a PROXY header; if that is from your load balancer, set proxy.listeners and proxy.addresses"
    )]
    Unexpected,
    #[error("an address in proxy.addresses sent no PROXY header; turn the PROXY protocol on in the load balancer")]
    Missing,
    #[error("it sent no complete PROXY header within {FIRST_BYTE_TIME:?}; its client may have been idle")]
    Late,
    #[error("its PROXY header is longer than {PROXY_HEADER_BYTES} bytes; let the load balancer send fewer extensions")]
    TooLong,
    #[error("its PROXY header of version 1 is wrong: {0}")]
    Text(#[from] v1::BinaryParseError),
    #[error("its PROXY header of version 2 is wrong: {0}")]
    Binary(#[from] v2::ParseError),
    #[error("{0}")]
    Closed(#[from] io::Error),
}

/// Whether the first bytes of a connection begin a PROXY protocol header.
pub fn is_header(bytes: &[u8]) -> bool {
    bytes.starts_with(TEXT_START) || bytes.starts_with(BINARY_START)
}

/// Returns the address of the client, or that of the load balancer for its own health check. Logs why there is none.
pub async fn client_address(stream: &mut TcpStream, balancer: SocketAddr, entrance: &Entrance) -> Option<SocketAddr> {
    // Some load balancers send the header only with the first byte of the client, so silence proves no wrong setting.
    match timeout(FIRST_BYTE_TIME, read_header(stream)).await.unwrap_or(Err(ProxyError::Late)) {
        Ok(client) => Some(client.unwrap_or(balancer)),
        // Some health checks only connect.
        Err(ProxyError::Closed(_)) => None,
        Err(reason) => {
            entrance.report_closed(balancer, &reason);
            None
        }
    }
}

/// Reads the PROXY header, and no byte beyond it, since those belong to TLS or to a request.
async fn read_header(stream: &mut TcpStream) -> Result<Option<SocketAddr>, ProxyError> {
    let mut start = [0; START_BYTES];
    stream.read_exact(&mut start).await?;
    match &start {
        TEXT_START => read_text(stream).await,
        BINARY_START => read_binary(stream).await,
        _ => Err(ProxyError::Missing),
    }
}

async fn read_text(stream: &mut TcpStream) -> Result<Option<SocketAddr>, ProxyError> {
    let mut header = TEXT_START.to_vec();
    while header.len() < TEXT_BYTES && !header.ends_with(b"\n") {
        header.push(stream.read_u8().await?);
    }

    Ok(match v1::Header::try_from(&header[..])?.addresses {
        v1::Addresses::Tcp4(ends) => Some((ends.source_address, ends.source_port).into()),
        v1::Addresses::Tcp6(ends) => Some((ends.source_address.to_canonical(), ends.source_port).into()),
        v1::Addresses::Unknown => None,
    })
}

async fn read_binary(stream: &mut TcpStream) -> Result<Option<SocketAddr>, ProxyError> {
    let mut header = BINARY_START.to_vec();
    read_more(stream, &mut header, BYTES_BEFORE_LENGTH - START_BYTES).await?;
    let length = stream.read_u16().await?;
    header.extend(length.to_be_bytes());
    read_more(stream, &mut header, length.into()).await?;

    // A health check may name a family and still have no addresses, which the parser rejects.
    if header.starts_with(BINARY_LOCAL) {
        return Ok(None);
    }
    let header = v2::Header::try_from(&header[..])?;
    Ok(match header.addresses {
        v2::Addresses::IPv4(ends) => Some((ends.source_address, ends.source_port).into()),
        v2::Addresses::IPv6(ends) => Some((ends.source_address.to_canonical(), ends.source_port).into()),
        v2::Addresses::Unspecified | v2::Addresses::Unix(_) => None,
    })
}

async fn read_more(stream: &mut TcpStream, header: &mut Vec<u8>, bytes: usize) -> Result<(), ProxyError> {
    let start = header.len();
    if start + bytes > PROXY_HEADER_BYTES {
        return Err(ProxyError::TooLong);
    }
    header.resize(start + bytes, 0);
    stream.read_exact(&mut header[start..]).await?;
    Ok(())
}
