//! The tokens of a login, and all that their renewal needs. Nothing here is `Debug`.

use std::path::PathBuf;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use highwater_common::sso::{DeviceClient, IssuedTokens, Provider, ProviderClient, TokenKind};
use highwater_http::{Authorities, HttpClient, Proxy};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::now_ms;

/// While the token is valid, commands wait for a silent provider only once in this time.
const RENEWAL_PAUSE_MS: i64 = 60_000;

#[derive(Serialize, Deserialize)]
pub(crate) struct SavedLogin {
    client: SavedClient,
    /// The one that the cluster accepts.
    pub(crate) token: String,
    refresh_token: Option<String>,
    /// By the clock of this host, which may differ from the provider's.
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

impl SavedLogin {
    /// Runs the device flow.
    pub(crate) async fn start(client: SavedClient, show: impl Fn(&str, &str)) -> Result<Self, String> {
        let provider = client.discover().await?;
        let tokens = client.at(&provider).log_in_device(&client.device.scopes, show).await?;
        let mut login =
            Self { client, token: String::new(), refresh_token: None, received_ms: 0, lifetime_ms: 0, failed_ms: None };
        login.keep(tokens)?;
        Ok(login)
    }

    /// Is true after half of the token's time, so that a connection that logs in again gets a newer one.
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

    /// Changes the login also if it fails.
    pub(crate) async fn renew(&mut self) -> Result<(), String> {
        self.refresh().await.inspect_err(|_| self.failed_ms = Some(now_ms()))
    }

    async fn refresh(&mut self) -> Result<(), String> {
        let refresh_token = self.refresh_token.as_deref().ok_or("the identity provider sent no refresh token")?;
        let provider = self.client.discover().await?;
        let tokens = self.client.at(&provider).refresh(refresh_token).await?;
        self.keep(tokens)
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
            TokenKind::AccessToken => tokens.access_token,
        };
        self.lifetime_ms = lifetime_ms(&token).ok_or_else(|| {
            let id = &self.client.device.client_id;
            format!("the token is no JWT with iat and exp: to use ID tokens, add {id} to sasl.oauthbearer.expected.audience on the nodes")
        })?;
        self.token = token;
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

fn lifetime_ms(token: &str) -> Option<i64> {
    let payload = URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?;
    let claims: Value = serde_json::from_slice(&payload).ok()?;
    let seconds = claims["exp"].as_f64()? - claims["iat"].as_f64()?;
    Some((seconds * 1000.0) as i64)
}
