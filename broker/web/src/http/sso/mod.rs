//! Single sign-on for the console: the code flow of OpenID Connect, with PKCE. It only starts a session, like a login with a token.
//!
//! Invariant: no node remembers a browser between its two requests, so each may reach another node, and strangers can fill nothing.

mod attempt;
mod callback;
mod renewal;
mod superseded;

use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use highwater_common::sso::{DeviceClient, IssuedTokens, SignOnOffer, TokenKind, Url, UserInfoOffer};
use highwater_features::server::Server;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::config::{SsoClient, SsoSettings};
use highwater_services::security::AccessToken;

use self::attempt::SignOnAttempt;
pub(super) use self::renewal::renew;
use super::Port;
use super::caller::check_for_login;
use super::cookie::Cookie;
use super::error::HttpError;
use super::extract::{Json, Query};
use super::limits::SIGN_ON_TIME;
use super::login::{HttpLogin, password_stamp};

const LOGIN: &str = "/console/sso/login";
const CALLBACK: &str = "/console/sso/callback";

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

/// Handles `GET /v1/sso`: tells clients how to use single sign-on. It needs no login, and reveals nothing that the
/// address of the provider's login page would not.
pub(super) async fn describe(State(port): State<Port>) -> Result<Json<SignOnOffer>, HttpError> {
    let server = port.server()?;
    let login_url = ConsoleSignOn::of(server).ok().map(|console| console.address(LOGIN).into());
    Ok(Json(SignOnOffer { login_url, device: server.config().sso.as_ref().and_then(device_client) }))
}

fn device_client(settings: &SsoSettings) -> Option<DeviceClient> {
    let client = settings.client.as_ref()?;
    let audiences = &settings.tokens.audiences;
    let accepts_id_tokens = audiences.is_empty() || audiences.contains(&client.device_id);
    Some(DeviceClient {
        issuer: settings.issuer().to_owned(),
        client_id: client.device_id.clone(),
        scopes: client.scopes.clone(),
        prompt: client.prompt.clone(),
        token: if accepts_id_tokens { TokenKind::IdToken } else { TokenKind::AccessToken },
        user_info: Some(UserInfoOffer { groups_claim: settings.groups_claim.clone() }),
    })
}

/// Begins a single sign-on by redirecting the browser to the identity provider.
async fn begin(port: &Port, request: &Parts) -> Result<Response, HttpError> {
    let server = port.server()?;
    let console = ConsoleSignOn::of(server)?;
    check_for_login(server, request)?;
    let query = Query::of(request)?;
    query.allow(&[&["to"]])?;

    let is_renewable = console.client.renewal_time.is_some();
    let attempt = SignOnAttempt::new(server, query.get("to").unwrap_or_default(), is_renewable)?;
    console.redirect(server, request, &attempt).await
}

/// Formats a sign-on error as plain text, because a person reads it in the browser.
fn as_text(error: HttpError) -> impl IntoResponse {
    (error.status, format!("Single sign-on failed: {error}\n"))
}

impl<'a> ConsoleSignOn<'a> {
    fn of(server: &'a Server) -> Result<Self, HttpError> {
        match &server.config().sso {
            Some(settings @ SsoSettings { client: Some(client @ SsoClient { url: Some(url), .. }), .. }) => {
                Ok(Self { settings, client, url })
            }
            _ => Err(HttpError::new(
                ErrorCode::ResourceNotFound,
                "it is off on this node: set sso.client.id and sso.url",
            )),
        }
    }

    async fn redirect(self, server: &Server, request: &Parts, attempt: &SignOnAttempt) -> Result<Response, HttpError> {
        let provider = server.security().provider().discover(self.settings).await;
        let provider = provider.map_err(|why| HttpError::new(ErrorCode::NetworkException, why))?;
        let client = provider.client(&self.client.id, None);
        let address = client.authorization_url(
            &self.client.scopes,
            attempt.is_renewable,
            self.client.prompt.as_deref(),
            self.address(CALLBACK),
            &attempt.secrets,
        );
        let cookie = Cookie::SignOn.set(server, &request.headers, &attempt.sign(server)?, SIGN_ON_TIME);
        Ok(([cookie], Redirect::to(address.as_str())).into_response())
    }

    /// Checks the ID token. Returns a login without an expiry time, and the token's remaining lifetime.
    async fn login_of(
        self,
        server: &Server,
        tokens: &IssuedTokens,
        nonce: Option<&str>,
    ) -> Result<(HttpLogin, Duration), String> {
        let Self { settings, client, .. } = self;
        let id_token = tokens.id_token.as_deref().ok_or("the identity provider sent no ID token")?;
        let checker = server.security().tokens().get(&settings.tokens).expect("the settings are those of a listener");
        let (token, claims) = checker.check_id_token(id_token, &client.id, nonce, server.cluster().clocks()).await?;

        let access_token = AccessToken::OfSameLogin(&tokens.access_token);
        let holder = server.security().provider().holder(Some(settings), &settings.tokens, &claims, access_token).await;
        let login = HttpLogin {
            stamp: password_stamp(server, &token.user),
            password_use: None,
            user: token.user,
            name: holder.name,
            token_groups: holder.groups,
            ends_ms: None,
        };
        Ok((login, token.lifetime))
    }

    /// Returns the public URL of a path. It comes from the settings and never from a request, whose sender controls the
    /// `Host` header.
    fn address(self, path: &str) -> Url {
        let mut address = self.url.clone();
        address.set_path(&format!("{}{path}", self.url.path().trim_end_matches('/')));
        address
    }
}
