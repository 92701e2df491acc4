//! An identity provider: finds its endpoints (OpenID Connect Discovery), and sends requests to them.

use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use highwater_http::{HttpClient, RequestError};
use oauth2::http::header::{ACCEPT, AUTHORIZATION};
use oauth2::http::request::Builder;
use oauth2::http::{Request, StatusCode};
use oauth2::{AsyncHttpClient, AuthUrl, DeviceAuthorizationUrl, HttpRequest, HttpResponse, RevocationUrl, TokenUrl};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::{Map, Value};

use super::secure_url;

/// The timeout for one request to the identity provider. It is shorter than a node's timeout for a whole login.
const ANSWER_TIME: Duration = Duration::from_secs(8);
const ANSWER_BYTES: usize = 2 << 20;

/// A provider whose endpoints are known.
pub struct Provider {
    pub(super) http: ProviderHttp,
    pub(super) metadata: ProviderMetadata,
}

/// What a provider says about itself.
#[derive(Deserialize)]
pub(super) struct ProviderMetadata {
    pub(super) issuer: String,
    pub(super) authorization_endpoint: AuthUrl,
    pub(super) token_endpoint: TokenUrl,
    pub(super) device_authorization_endpoint: Option<DeviceAuthorizationUrl>,
    pub(super) revocation_endpoint: Option<RevocationUrl>,
    userinfo_endpoint: Option<String>,
    jwks_uri: Option<String>,
    #[serde(default)]
    pub(super) scopes_supported: Vec<String>,
    #[serde(default)]
    pub(super) token_endpoint_auth_methods_supported: Vec<String>,
}

impl Provider {
    /// Asks an issuer for its endpoints.
    pub async fn discover(issuer: &str, http: HttpClient) -> Result<Self, String> {
        let address = format!("{}/.well-known/openid-configuration", issuer.trim_end_matches('/'));
        let metadata: ProviderMetadata = fetch_json(&http, &address).await?;
        if metadata.issuer != issuer {
            let named = &metadata.issuer;
            return Err(format!(
                "{address} names the issuer {named:.200}, not {issuer}: correct sasl.oauthbearer.expected.issuer"
            ));
        }

        let needed = [&*metadata.authorization_endpoint, &*metadata.token_endpoint];
        for endpoint in needed.into_iter().chain(metadata.device_authorization_endpoint.as_deref()) {
            secure_url(endpoint).map_err(|why| format!("cannot use an endpoint of {issuer}: {why}"))?;
        }
        Ok(Self { http: ProviderHttp(http), metadata })
    }

    /// Whether it has the endpoints of Dex, at which a login replaces the user's refresh token.
    pub fn is_dex(&self) -> bool {
        let issuer = self.metadata.issuer.trim_end_matches('/');
        *self.metadata.authorization_endpoint == format!("{issuer}/auth")
            && self.metadata.jwks_uri == Some(format!("{issuer}/keys"))
    }

    /// Returns the claims that UserInfo has for the holder of an access token. There are none if the provider lacks it.
    pub async fn user_info(&self, access_token: &str) -> Result<Map<String, Value>, String> {
        let Some(address) = &self.metadata.userinfo_endpoint else { return Ok(Map::new()) };
        let request = Request::builder().header(AUTHORIZATION, format!("Bearer {access_token}"));
        send_for_json(&self.http.0, address, request).await
    }
}

/// Sends the requests of `oauth2`.
pub(crate) struct ProviderHttp(pub(crate) HttpClient);

impl<'a> AsyncHttpClient<'a> for ProviderHttp {
    type Error = RequestError;
    type Future = BoxFuture<'a, Result<HttpResponse, RequestError>>;

    fn call(&'a self, request: HttpRequest) -> Self::Future {
        Box::pin(async move {
            let answer = self.0.send(request.map(Bytes::from), ANSWER_TIME, ANSWER_BYTES).await?;
            // The device flow goes on after a failed request, but ends at an answer that it does not know.
            if answer.status.is_server_error() || answer.status == StatusCode::TOO_MANY_REQUESTS {
                return Err(RequestError::Broken(format!("its status is {}", answer.status)));
            }
            let mut response = HttpResponse::new(with_numbers(&answer.body?));
            *response.status_mut() = answer.status;
            *response.headers_mut() = answer.headers;
            Ok(response)
        })
    }
}

/// Rewrites `expires_in` and `interval` in a JSON response from strings to numbers. Entra ID's version 1 endpoints send
/// them as strings.
fn with_numbers(body: &[u8]) -> Vec<u8> {
    let Ok(mut document) = serde_json::from_slice::<Value>(body) else { return body.to_vec() };
    for name in ["expires_in", "interval"] {
        if let Some(seconds) = document[name].as_str().and_then(|text| text.parse::<u64>().ok()) {
            document[name] = seconds.into();
        }
    }
    document.to_string().into_bytes()
}

/// Reads a document that needs no login.
pub async fn fetch_json<T: DeserializeOwned>(http: &HttpClient, address: &str) -> Result<T, String> {
    send_for_json(http, address, Request::builder()).await
}

async fn send_for_json<T: DeserializeOwned>(http: &HttpClient, address: &str, request: Builder) -> Result<T, String> {
    let failed = |why: &dyn std::fmt::Display| format!("cannot read {address}: {why}");
    let request = request.uri(secure_url(address)?.as_str()).header(ACCEPT, "application/json");
    let request = request.body(Bytes::new()).map_err(|error| failed(&error))?;

    let answer = http.send(request, ANSWER_TIME, ANSWER_BYTES).await.map_err(|error| failed(&error))?;
    if answer.status != StatusCode::OK {
        return Err(failed(&format!("the answer is {}", answer.status)));
    }
    let body = answer.body.map_err(|error| failed(&error))?;
    serde_json::from_slice(&body).map_err(|error| failed(&error))
}
