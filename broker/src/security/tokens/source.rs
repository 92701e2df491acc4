//! Reads the keys of an identity provider, from a file or over HTTPS. What the provider answers is limited in size and time.

use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;

use highwater_keystore::Flaw;
use highwater_keystore::tokens::KEY_SET_BYTES;
use http_body_util::{BodyExt, Empty, Limited};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper::header::{ACCEPT, HOST, USER_AGENT};
use hyper::{Request, StatusCode, Uri};
use hyper_util::rt::TokioIo;
use rustls::pki_types::ServerName;
use tokio::net::TcpStream;
use tokio::task::{JoinSet, spawn_blocking};
use tokio::time::timeout;
use tokio_rustls::TlsConnector;

use crate::base::limits::KEY_FILE_TIME;
use crate::config::{KeySource, TokenSettings};
use crate::tls::certificate::config_for_servers;

const HTTPS: u16 = 443;
/// Firewalls in front of identity providers reject requests that name no program.
const PROGRAM: &str = concat!("highwater/", env!("CARGO_PKG_VERSION"));

/// Returns the text that describes the keys.
pub(super) async fn read(settings: &TokenSettings) -> Result<Bytes, String> {
    match &settings.keys {
        KeySource::File(path) => {
            let path = path.clone();
            spawn_blocking(move || read_file(&path)).await.unwrap_or_else(|error| Err(error.to_string()))
        }
        KeySource::Https(url) => {
            let fetched = timeout(KEY_FILE_TIME, fetch(url, settings)).await;
            fetched.unwrap_or_else(|_| Err(format!("no complete answer within {} s", KEY_FILE_TIME.as_secs())))
        }
    }
}

pub(super) fn read_file(path: &Path) -> Result<Bytes, String> {
    highwater_text::file::read(path).map(Bytes::from).map_err(|error| error.to_string())
}

/// Prepares a connection. The CAs are read each time, so that new ones need no restart.
pub(super) fn tls(settings: &TokenSettings) -> Result<TlsConnector, String> {
    let config = config_for_servers(settings.authorities.as_ref(), &settings.trust_passwords)?;
    Ok(TlsConnector::from(Arc::new(config)))
}

async fn fetch(url: &Uri, settings: &TokenSettings) -> Result<Bytes, String> {
    let (authority, host) = url.authority().zip(url.host()).ok_or("the URL has no host")?;
    // An IPv6 address has brackets only in a URL.
    let host = host.trim_matches(['[', ']']);
    let name = ServerName::try_from(host.to_owned()).map_err(|error| error.to_string())?;
    let settings = settings.clone();
    let tls = spawn_blocking(move || tls(&settings)).await.map_err(|error| error.to_string())??;
    let unconnected =
        |error: std::io::Error| match error.get_ref().and_then(|inner| inner.downcast_ref()).and_then(Flaw::of) {
            Some(flaw) => format!("its certificate {flaw}"),
            None => format!("cannot connect: {error}"),
        };
    let socket = TcpStream::connect((host, url.port_u16().unwrap_or(HTTPS))).await.map_err(unconnected)?;
    let stream = tls.connect(name, socket).await.map_err(unconnected)?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(unreadable)?;
    // Ends with this function.
    let mut connected = JoinSet::new();
    connected.spawn(connection);
    let path = url.path_and_query().map_or("/", |path| path.as_str());
    let request = Request::get(path).header(HOST, authority.as_str()).header(ACCEPT, "application/json");
    let request = request.header(USER_AGENT, PROGRAM).body(Empty::<Bytes>::new()).map_err(|error| error.to_string())?;
    let response = sender.send_request(request).await.map_err(unreadable)?;
    match response.status() {
        StatusCode::OK => {}
        status if status.is_redirection() => {
            return Err(format!("it redirects ({status}): set the URL that it leads to"));
        }
        status => return Err(format!("the answer is {status}")),
    }
    Limited::new(response.into_body(), KEY_SET_BYTES).collect().await.map(|body| body.to_bytes()).map_err(unreadable)
}

fn unreadable(error: impl Display) -> String {
    format!("cannot read the answer: {error}")
}
