//! The code flow for a command: the browser of this host comes back to a port on loopback (RFC 8252).

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use highwater_common::sso::{CodeError, CodeSecrets, DeviceClient, IssuedTokens, ProviderClient, Url, code_in};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::tokens::claims_of;
use crate::output;

/// The default local port for the browser's OAuth redirect. It is fixed because some providers accept only the exact
/// registered address, including its port.
pub(crate) const CALLBACK_PORT: u16 = 8250;
/// How long to wait for the user to log in at the identity provider.
const LOGIN_TIME: Duration = Duration::from_secs(600);
/// The timeout for handling one HTTP request to the callback port. `REQUEST_BYTES` limits the size of its head, and
/// `REQUESTS` how many are read concurrently.
const REQUEST_TIME: Duration = Duration::from_secs(10);
const REQUEST_BYTES: u64 = 64 << 10;
const REQUESTS: usize = 16;

type Parameters = BTreeMap<String, String>;

/// The local listeners that receive the browser's OAuth redirect. There are two, because a browser may resolve
/// `localhost` to IPv4 or IPv6.
struct Callback {
    ipv4: TcpListener,
    ipv6: Option<TcpListener>,
    url: Url,
}

/// Prints an address, and waits until a person has logged in there.
pub(super) async fn log_in(at: &ProviderClient<'_>, client: &DeviceClient, port: u16) -> Result<IssuedTokens, String> {
    let callback = Callback::open(port).await?;
    let mut is_renewable = true;
    loop {
        let secrets = CodeSecrets::random();
        let address = at.authorization_url(
            &client.scopes,
            is_renewable,
            client.prompt.as_deref(),
            callback.url.clone(),
            &secrets,
        );
        eprintln!("open {} in a browser on this host", output::escaped(address.as_str()));
        eprintln!("the identity provider has to allow the redirect URI {}", callback.url);

        let answer = timeout(LOGIN_TIME, callback.wait_for(&secrets.state)).await;
        let parameters = answer.map_err(|_| "no browser has come back within ten minutes")??;
        let code = match code_in(|name| parameters.get(name).map(String::as_str), &client.issuer) {
            Ok(code) => code,
            Err(CodeError::Scope(why)) if is_renewable => {
                eprintln!("{why}; trying without a refresh token");
                is_renewable = false;
                continue;
            }
            Err(CodeError::Scope(why) | CodeError::Other(why)) => return Err(why),
        };

        let tokens = at.exchange_code(code, callback.url.clone(), &secrets).await?;
        let claims = tokens.id_token.as_deref().and_then(claims_of);
        if claims.is_some_and(|claims| claims.get("nonce").is_none_or(|nonce| *nonce != secrets.nonce)) {
            return Err("nonce of the ID token is not that of this login".to_owned());
        }
        return Ok(tokens);
    }
}

impl Callback {
    async fn open(port: u16) -> Result<Self, String> {
        let failed = |error| {
            format!("cannot listen on port {port} for the browser: {error}; choose another with --callback-port")
        };
        let ipv4 = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await.map_err(failed)?;
        let port = ipv4.local_addr().map_err(failed)?.port();
        let ipv6 = TcpListener::bind((Ipv6Addr::LOCALHOST, port)).await.ok();
        let url = Url::parse(&format!("http://localhost:{port}/callback")).expect("it is a URL");
        Ok(Self { ipv4, ipv6, url })
    }

    /// Waits for the browser's redirect with this OAuth `state`, and returns its parameters. Other requests are
    /// ignored, as are the idle connections that browsers open.
    async fn wait_for(&self, state: &str) -> Result<Parameters, String> {
        let mut requests = JoinSet::new();
        loop {
            let accepted = tokio::select! {
                accepted = self.ipv4.accept(), if requests.len() < REQUESTS => accepted,
                Some(accepted) = async { Some(self.ipv6.as_ref()?.accept().await) }, if requests.len() < REQUESTS => accepted,
                Some(request) = requests.join_next() => match request {
                    Ok(Ok(Some(parameters))) => return Ok(parameters),
                    _ => continue,
                },
            };
            let (socket, _) = accepted.map_err(|error| format!("cannot accept the browser: {error}"))?;
            requests.spawn(timeout(REQUEST_TIME, answer(socket, self.url.clone(), state.to_owned())));
        }
    }
}

/// Answers one request. Returns its parameters if it belongs to this login.
async fn answer(mut socket: TcpStream, base: Url, state: String) -> Option<Parameters> {
    let mut lines = BufReader::new((&mut socket).take(REQUEST_BYTES)).lines();
    let request = lines.next_line().await.ok()??;
    // Closing a socket with unread bytes would show the person an error.
    while !lines.next_line().await.ok()??.is_empty() {}

    let url = base.join(request.split(' ').nth(1)?).ok()?;
    let parameters: Parameters = url.query_pairs().into_owned().collect();
    let is_own = parameters.get("state") == Some(&state);
    let (status, text) = if is_own {
        ("200 OK", "Return to the terminal. You can close this page.\n")
    } else {
        ("404 Not Found", "This is not the login that the command waits for.\n")
    };
    let length = text.len();
    let response = format!(
        "HTTP/1.1 {status}\r\nContent-Type: text/plain\r\nContent-Length: {length}\r\nConnection: close\r\n\r\n{text}"
    );
    // The login does not depend on the page.
    drop(socket.write_all(response.as_bytes()).await);
    is_own.then_some(parameters)
}
