//! The tokens of a login, and all that their renewal needs. Nothing here is `Debug`.

use std::path::PathBuf;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use highwater_common::sso::{
    ACCESS_TOKEN_SEPARATOR, DeviceClient, DeviceFailure, IssuedTokens, Provider, ProviderClient, TokenKind,
    lacks_claims,
};
use highwater_http::{Authorities, HttpClient, Proxy};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::browser;
use crate::{now_ms, output};

/// The pause after a failed token renewal. While the token is valid, commands wait for an unresponsive provider at most
/// once in this interval.
const RENEWAL_PAUSE_MS: i64 = 60_000;

#[derive(Serialize, Deserialize)]
pub(crate) struct SavedLogin {
    client: SavedClient,
    /// The token that the cluster accepts: the ID token or the access token.
    pub(crate) token: String,
    refresh_token: Option<String>,
    /// When the token was received, by this host's clock, which may differ from the provider's.
    received_ms: i64,
    lifetime_ms: i64,
    /// When a renewal last failed.
    failed_ms: Option<i64>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct SavedClient {
    pub(crate) device: DeviceClient,
    pub(crate) secret: Option<String>,
    pub(crate) ca_file: Option<PathBuf>,
}

/// How a person logs in.
#[derive(Clone, Copy)]
pub(crate) struct Flow {
    /// Whether to log in with the browser. If false, it is used only if the provider does not allow the device flow.
    pub(crate) needs_browser: bool,
    pub(crate) callback_port: u16,
}

impl SavedLogin {
    /// Tells a person where to log in, and waits for that.
    pub(crate) async fn start(client: SavedClient, flow: Flow) -> Result<Self, String> {
        let provider = client.discover().await?;
        let tokens = flow.run(&client.at(&provider), &client.device).await?;
        let mut login =
            Self { client, token: String::new(), refresh_token: None, received_ms: 0, lifetime_ms: 0, failed_ms: None };
        login.keep(tokens)?;
        Ok(login)
    }

    /// Whether the token should be renewed. That is the case after half of its lifetime, so that a connection that
    /// reauthenticates gets a newer token.
    pub(crate) fn needs_renewal(&self) -> bool {
        let has_just_failed = self.failed_ms.is_some_and(|failed_ms| now_ms() - failed_ms < RENEWAL_PAUSE_MS);
        if has_just_failed {
            return self.has_expired();
        }
        now_ms() - self.received_ms >= self.lifetime_ms / 2
    }

    pub(crate) fn has_expired(&self) -> bool {
        now_ms() - self.received_ms >= self.lifetime_ms
    }

    /// Refreshes the tokens. A failure also modifies the login, by recording its time.
    pub(crate) async fn renew(&mut self) -> Result<(), String> {
        self.refresh().await.inspect_err(|_| self.failed_ms = Some(now_ms()))
    }

    async fn refresh(&mut self) -> Result<(), String> {
        let refresh_token = self.refresh_token.as_deref().ok_or("the identity provider sent no refresh token")?;
        let provider = self.client.discover().await?;
        let tokens = self.client.at(&provider).refresh(refresh_token, &self.client.device.scopes).await;
        self.keep(tokens.map_err(|error| error.to_string())?)
    }

    pub(crate) async fn revoke(&self) -> Result<(), String> {
        let Some(refresh_token) = &self.refresh_token else { return Ok(()) };
        let provider = self.client.discover().await?;
        self.client.at(&provider).revoke(refresh_token).await
    }

    fn keep(&mut self, tokens: IssuedTokens) -> Result<(), String> {
        // This comes first: the old refresh token is used up, even if the other tokens are of no use.
        if tokens.refresh_token.is_some() {
            self.refresh_token = tokens.refresh_token;
        }

        let token = match self.client.device.token {
            TokenKind::IdToken => tokens.id_token.ok_or("the identity provider sent no ID token")?,
            TokenKind::AccessToken => tokens.access_token.clone(),
        };
        let claims = claims_of(&token).unwrap_or_default();
        self.lifetime_ms = lifetime_ms(&claims).ok_or_else(|| {
            let id = &self.client.device.client_id;
            format!("the token is no JWT with iat and exp: to use ID tokens, add {id} to sasl.oauthbearer.expected.audience on the nodes")
        })?;
        self.token = match &self.client.device.user_info {
            Some(offer) if lacks_claims(&claims, offer.groups_claim.as_deref()) => {
                format!("{token}{ACCESS_TOKEN_SEPARATOR}{}", tokens.access_token)
            }
            _ => token,
        };
        self.received_ms = now_ms();
        self.failed_ms = None;
        Ok(())
    }
}

impl SavedClient {
    async fn discover(&self) -> Result<Provider, String> {
        let authorities = self.ca_file.clone().map(|path| Authorities::of_file("--provider-ca", path));
        let http = HttpClient::through(Proxy::of_environment(), authorities.unwrap_or_default());
        Provider::discover(&self.device.issuer, http).await
    }

    fn at<'a>(&self, provider: &'a Provider) -> ProviderClient<'a> {
        provider.client(&self.device.client_id, self.secret.clone())
    }
}

impl Flow {
    async fn run(self, at: &ProviderClient<'_>, client: &DeviceClient) -> Result<IssuedTokens, String> {
        let show = |address: &str, code: &str| {
            eprintln!("open {} in a browser, and confirm the code {}", output::escaped(address), output::escaped(code));
        };
        let mut without_device = None;
        if !self.needs_browser {
            match at.log_in_device(&client.scopes, show).await {
                Ok(tokens) => return Ok(tokens),
                Err(DeviceFailure::Unavailable(why)) => without_device = Some(why),
                Err(DeviceFailure::Other(why)) => return Err(why),
            }
        }
        browser::log_in(at, client, self.callback_port).await.map_err(|why| match without_device {
            Some(first) => format!("{why}. Before that, the device flow failed: {first}"),
            None => why,
        })
    }
}

/// Reads a JWT without checking it.
pub(super) fn claims_of(token: &str) -> Option<Map<String, Value>> {
    serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()
}

fn lifetime_ms(claims: &Map<String, Value>) -> Option<i64> {
    let seconds = claims.get("exp")?.as_f64()? - claims.get("iat")?.as_f64()?;
    Some((seconds * 1000.0) as i64)
}
