//! Single sign-on for the console: the code flow of OpenID Connect, with PKCE. It only starts a session, like a login with a token.
//!
//! Invariant: no node remembers a browser between its two requests, so each may reach another node, and strangers can fill nothing.

mod attempt;
mod callback;

use std::sync::Arc;

use axum::Router;
use axum::extract::State;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use highwater_common::sso::{DeviceClient, Provider, SignOnOffer, TokenKind, Url};
use highwater_http::{HttpClient, Proxy};
use highwater_protocol::error_code::ErrorCode;
use tokio::time::Instant;

use self::attempt::SignOnAttempt;
use super::Port;
use super::caller::check_for_login;
use super::cookie::Cookie;
use super::error::HttpError;
use super::extract::{Json, Query};
use super::limits::{DISCOVERY_RETRY, DISCOVERY_TIME, SIGN_ON_TIME};
use crate::config::{SsoClient, SsoSettings};
use crate::outgoing;
use crate::shell::Shell;

const LOGIN: &str = "/console/sso/login";
const CALLBACK: &str = "/console/sso/callback";

/// The last answer of the provider about itself. Strangers begin logins, so they must not cause a request each.
#[derive(Default)]
pub(super) struct KeptDiscovery(tokio::sync::Mutex<Option<Discovery>>);

struct Discovery {
    provider: Result<Arc<Provider>, String>,
    ends: Instant,
}

/// The settings of a node whose console has single sign-on.
#[derive(Clone, Copy)]
struct ConsoleSignOn<'a> {
    settings: &'a SsoSettings,
    client: &'a SsoClient,
    url: &'a Url,
}

pub(super) fn router() -> Router<Port> {
    Router::new()
        .route(
            LOGIN,
            get(async |State(port): State<Port>, request: Parts| begin(&port, &request).await.map_err(as_text)),
        )
        .route(
            CALLBACK,
            get(async |State(port): State<Port>, request: Parts| {
                callback::finish(&port, &request).await.map_err(as_text)
            }),
        )
}

/// `GET /v1/sso`. It needs no login, and says nothing that the address of the provider's login page would not.
pub(super) async fn describe(State(port): State<Port>) -> Result<Json<SignOnOffer>, HttpError> {
    let shell = port.shell()?;
    let login_url = ConsoleSignOn::of(shell).ok().map(|console| console.address(LOGIN).into());
    Ok(Json(SignOnOffer { login_url, device: shell.config.sso.as_ref().and_then(device_client) }))
}

fn device_client(settings: &SsoSettings) -> Option<DeviceClient> {
    let client = settings.client.as_ref()?;
    let audiences = &settings.tokens.audiences;
    let accepts_id_tokens = audiences.is_empty() || audiences.contains(&client.device_id);
    Some(DeviceClient {
        issuer: settings.issuer().to_owned(),
        client_id: client.device_id.clone(),
        scopes: client.scopes.clone(),
        token: if accepts_id_tokens { TokenKind::IdToken } else { TokenKind::AccessToken },
    })
}

/// Sends the browser to the provider.
async fn begin(port: &Port, request: &Parts) -> Result<Response, HttpError> {
    let shell = port.shell()?;
    let console = ConsoleSignOn::of(shell)?;
    check_for_login(shell, request)?;
    let query = Query::of(request)?;
    query.allow(&[&["to"]])?;

    let attempt = SignOnAttempt::new(shell, query.get("to").unwrap_or_default())?;
    let provider = port.discovery.get(console.settings, &shell.config.https_proxy).await?;
    let client = provider.client(&console.client.id, None);
    let address = client.authorization_url(&console.client.scopes, console.address(CALLBACK), &attempt.secrets);
    let cookie = Cookie::SignOn.set(shell, &request.headers, &attempt.sign(shell)?, SIGN_ON_TIME);
    Ok(([cookie], Redirect::to(address.as_str())).into_response())
}

/// A person reads these errors, not a script.
fn as_text(error: HttpError) -> impl IntoResponse {
    (error.status, format!("Single sign-on failed: {error}\n"))
}

impl<'a> ConsoleSignOn<'a> {
    fn of(shell: &'a Shell) -> Result<Self, HttpError> {
        match &shell.config.sso {
            Some(settings @ SsoSettings { client: Some(client @ SsoClient { url: Some(url), .. }), .. }) => {
                Ok(Self { settings, client, url })
            }
            _ => Err(HttpError::new(
                ErrorCode::ResourceNotFound,
                "it is off on this node: set sso.client.id and sso.url",
            )),
        }
    }

    /// Returns where browsers reach a path. That never depends on a request, whose sender chooses its `Host`.
    fn address(self, path: &str) -> Url {
        let mut address = self.url.clone();
        address.set_path(&format!("{}{path}", self.url.path().trim_end_matches('/')));
        address
    }
}

impl KeptDiscovery {
    async fn get(&self, settings: &SsoSettings, proxy: &Proxy) -> Result<Arc<Provider>, HttpError> {
        let mut kept = self.0.lock().await;
        let discovery = match &mut *kept {
            Some(discovery) if Instant::now() < discovery.ends => discovery,
            outdated => outdated.insert(Discovery::fetch(settings, proxy).await),
        };
        discovery.provider.clone().map_err(|why| HttpError::new(ErrorCode::NetworkException, why))
    }
}

impl Discovery {
    async fn fetch(settings: &SsoSettings, proxy: &Proxy) -> Self {
        let tokens = &settings.tokens;
        let authorities = outgoing::authorities(tokens.authorities.clone(), tokens.trust_passwords.clone());
        let provider =
            Provider::discover(settings.issuer(), HttpClient::through(proxy.clone(), authorities)).await.map(Arc::new);
        let time = if provider.is_ok() { DISCOVERY_TIME } else { DISCOVERY_RETRY };
        Self { provider, ends: Instant::now() + time }
    }
}
