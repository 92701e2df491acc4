//! Reads the keys of an identity provider, from a file or over HTTPS. What the provider answers is limited in size and time.

use std::path::Path;

use highwater_http::{Authorities, HttpClient, Proxy, RequestError};
use highwater_keystore::tokens::KEY_SET_BYTES;
use hyper::body::Bytes;
use hyper::header::ACCEPT;
use hyper::{Request, StatusCode, Uri};
use tokio::task::spawn_blocking;

use crate::config::{KeySource, TokenSettings};
use crate::outgoing;
use crate::security::limits::KEY_FILE_TIME;

/// Reads the identity provider's signing keys, as text.
pub(super) async fn read(settings: &TokenSettings, proxy: &Proxy) -> Result<Bytes, String> {
    match &settings.keys {
        KeySource::File(path) => {
            let path = path.clone();
            spawn_blocking(move || read_file(&path)).await.unwrap_or_else(|error| Err(error.to_string()))
        }
        KeySource::Https(url) => fetch(url, settings, proxy).await,
    }
}

pub(super) fn read_file(path: &Path) -> Result<Bytes, String> {
    highwater_text::file::read(path).map(Bytes::from).map_err(|error| error.to_string())
}

pub(super) fn authorities(settings: &TokenSettings) -> Authorities {
    outgoing::authorities(settings.authorities.clone(), settings.trust_passwords.clone())
}

async fn fetch(url: &Uri, settings: &TokenSettings, proxy: &Proxy) -> Result<Bytes, String> {
    // A new client reads the CAs again, so that new ones count at once.
    let client = HttpClient::through(proxy.clone(), authorities(settings));
    let request = Request::get(url).header(ACCEPT, "application/json").body(Bytes::new());
    let request = request.map_err(|error| error.to_string())?;
    let response = client.send(request, KEY_FILE_TIME, KEY_SET_BYTES).await.map_err(reason)?;
    match response.status {
        StatusCode::OK => response.body.map_err(reason),
        status if status.is_redirection() => Err(format!("it redirects ({status}): set the URL that it leads to")),
        status => Err(format!("the answer is {status}")),
    }
}

fn reason(error: RequestError) -> String {
    match error {
        RequestError::TimedOut => format!("no complete answer within {} s", KEY_FILE_TIME.as_secs()),
        error => error.to_string(),
    }
}
