//! Gets tokens for a service by OAuth's client credentials (RFC 6749, section 4.4).

use std::time::Duration;

use highwater_http::RequestError;
use oauth2::basic::{BasicClient, BasicRequestTokenError, BasicTokenResponse};
use oauth2::{AuthType, ClientId, ClientSecret, RequestTokenError, Scope, TokenResponse, TokenUrl};
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::sso::{ProviderHttp, Url, reason};

/// The maximum time for which an OAuth token is cached and reused.
const LONGEST_USE: Duration = Duration::from_secs(600);
const SHORTEST_USE: Duration = Duration::from_secs(1);

/// The OAuth client credentials for an identity provider. It is not `Debug`, because it holds the secret.
pub struct ClientCredentials {
    url: Url,
    id: String,
    secret: String,
    scope: Option<String>,
    /// The cached result of the last token request, and the time until which connections reuse it.
    last: Mutex<Option<(Result<String, String>, Instant)>>,
}

impl ClientCredentials {
    pub(super) fn new(url: Url, id: String, secret: String, scope: Option<String>) -> Self {
        Self { url, id, secret, scope, last: Mutex::default() }
    }

    /// Returns an access token. A cached token is reused only in the first half of its lifetime, so that a connection
    /// that reauthenticates gets a newer one.
    pub(super) async fn token(&self, http: &ProviderHttp) -> Result<String, String> {
        let mut last = self.last.lock().await;
        if let Some((token, until)) = &*last
            && Instant::now() < *until
        {
            return token.clone();
        }

        let answer = self.fetch(http).await.map_err(|why| format!("{}: {why}", self.url));
        let half = answer.as_ref().ok().and_then(TokenResponse::expires_in).map(|lifetime| lifetime / 2);
        let token = answer.map(|answer| answer.access_token().secret().clone());
        *last = Some((token.clone(), Instant::now() + half.unwrap_or(SHORTEST_USE).min(LONGEST_USE)));
        token
    }

    /// Requests a token with the client secret in a header, and retries with it in the body if the provider rejects
    /// that. Providers accept one or the other, and do not say which.
    async fn fetch(&self, http: &ProviderHttp) -> Result<BasicTokenResponse, String> {
        match self.request(http, AuthType::BasicAuth).await {
            Err(RequestTokenError::ServerResponse(_)) => {
                self.request(http, AuthType::RequestBody).await.map_err(reason)
            }
            answer => answer.map_err(reason),
        }
    }

    async fn request(
        &self,
        http: &ProviderHttp,
        place: AuthType,
    ) -> Result<BasicTokenResponse, BasicRequestTokenError<RequestError>> {
        let client = BasicClient::new(ClientId::new(self.id.clone()))
            .set_client_secret(ClientSecret::new(self.secret.clone()))
            .set_token_uri(TokenUrl::from_url(self.url.clone()))
            .set_auth_type(place);
        client.exchange_client_credentials().add_scopes(self.scope.clone().map(Scope::new)).request_async(http).await
    }
}
