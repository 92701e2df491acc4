//! The ways in which a client gets tokens from a provider.

use std::borrow::Cow;
use std::fmt::Display;

use highwater_http::RequestError;
use oauth2::basic::{
    BasicErrorResponse, BasicErrorResponseType, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse,
    BasicTokenType,
};
use oauth2::{
    AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointNotSet, EndpointSet, ErrorResponse,
    ErrorResponseType, ExtraTokenFields, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RefreshToken,
    RequestTokenError, Scope, StandardDeviceAuthorizationResponse, StandardErrorResponse, StandardRevocableToken,
    StandardTokenResponse, TokenResponse,
};
use serde::{Deserialize, Serialize};

use super::{Provider, Url, random_text};

/// The scope for a refresh token. Google rejects it, and has parameters of its own.
const OFFLINE: &str = "offline_access";
const GOOGLE: &str = "https://accounts.google.com";

type TokenAnswer = StandardTokenResponse<IdTokenField, BasicTokenType>;
type TokenError = RequestTokenError<RequestError, BasicErrorResponse>;
/// An `oauth2` client with its authorization and token endpoints set.
type OauthClient = oauth2::Client<
    BasicErrorResponse,
    TokenAnswer,
    BasicTokenIntrospectionResponse,
    StandardRevocableToken,
    BasicRevocationErrorResponse,
    EndpointSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointNotSet,
    EndpointSet,
>;

/// One client of a provider.
pub struct ProviderClient<'a> {
    provider: &'a Provider,
    oauth: OauthClient,
}

/// The random values of one code flow.
#[derive(Serialize, Deserialize)]
pub struct CodeSecrets {
    /// The OAuth `state` parameter, which the browser's redirect must return.
    pub state: String,
    /// The OpenID Connect nonce, which the ID token must contain.
    pub nonce: String,
    /// The PKCE verifier (RFC 7636), which makes an intercepted authorization code useless.
    verifier: PkceCodeVerifier,
}

/// The tokens that an OAuth flow yields. It is not `Debug`, because all of them are secret.
pub struct IssuedTokens {
    /// The OpenID Connect ID token, whose audience is the client.
    pub id_token: Option<String>,
    /// The access token, whose audience is a service.
    pub access_token: String,
    /// The refresh token for obtaining new tokens, if the provider issued one.
    pub refresh_token: Option<String>,
}

/// Why a code flow has brought no code, with the message for the user.
pub enum CodeError {
    /// The provider rejects a scope. It may accept a login that does not ask for a refresh token.
    Scope(String),
    /// Any other failure.
    Other(String),
}

/// Why there are no new tokens.
#[derive(Debug, thiserror::Error)]
pub enum RefreshError {
    /// The provider has ended the login.
    #[error("{0}")]
    Rejected(String),
    /// A later try may succeed.
    #[error("{0}")]
    Failed(String),
}

/// Why the device flow has brought no tokens, with the message for the user.
pub enum DeviceFailure {
    /// The provider lacks this flow, or does not let this client use it.
    Unavailable(String),
    /// Any other failure.
    Other(String),
}

/// Why one try of the device flow has failed.
enum DeviceError {
    Unavailable(String),
    /// PKCE is no part of this flow, but Keycloak demands it here if a client needs it for the code flow.
    NeedsPkce(String),
    /// Keycloak lists [`OFFLINE`] for all, and may then reject it for a client, or at the end for a user.
    Scope(String),
    Other(String),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct IdTokenField {
    id_token: Option<String>,
}

impl ExtraTokenFields for IdTokenField {}

impl CodeSecrets {
    /// Generates a random state, nonce and PKCE verifier.
    pub fn random() -> Self {
        Self { state: random_text(), nonce: random_text(), verifier: PkceCodeVerifier::new(random_text()) }
    }
}

impl Provider {
    /// Returns the client with this id.
    pub fn client(&self, id: &str, secret: Option<String>) -> ProviderClient<'_> {
        let mut oauth: OauthClient = oauth2::Client::new(ClientId::new(id.to_owned()))
            .set_auth_uri(self.metadata.authorization_endpoint.clone())
            .set_token_uri(self.metadata.token_endpoint.clone());
        if let Some(secret) = secret {
            oauth = oauth.set_client_secret(ClientSecret::new(secret));
        }

        let methods = &self.metadata.token_endpoint_auth_methods_supported;
        if !methods.is_empty() && methods.iter().all(|method| method != "client_secret_basic") {
            oauth = oauth.set_auth_type(AuthType::RequestBody);
        }
        ProviderClient { provider: self, oauth }
    }
}

impl ProviderClient<'_> {
    /// Returns the address at which a browser begins the code flow. With `is_renewable`, it asks for a refresh token.
    pub fn authorization_url(
        &self,
        scopes: &[String],
        is_renewable: bool,
        prompt: Option<&str>,
        callback: Url,
        secrets: &CodeSecrets,
    ) -> Url {
        let metadata = &self.provider.metadata;
        let mut request = self
            .oauth
            .authorize_url(|| CsrfToken::new(secrets.state.clone()))
            .add_scopes(scopes.iter().cloned().map(Scope::new))
            .add_extra_param("nonce", &secrets.nonce)
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&secrets.verifier))
            .set_redirect_uri(Cow::Owned(RedirectUrl::from_url(callback)));

        // Keycloak sends a refresh token anyway. With the scope, that token would outlive a logout there.
        let is_keycloak = metadata.token_endpoint.ends_with("/protocol/openid-connect/token");
        if is_renewable && !is_keycloak && self.can_add_offline(scopes) {
            request = request.add_scope(Scope::new(OFFLINE.to_owned()));
        }
        let is_google = is_renewable && metadata.issuer == GOOGLE;
        if is_google {
            request = request.add_extra_param("access_type", "offline");
        }
        if let Some(prompt) = prompt.or(is_google.then_some("consent")) {
            request = request.add_extra_param("prompt", prompt);
        }
        request.url().0
    }

    fn can_add_offline(&self, scopes: &[String]) -> bool {
        let has_offline = |scopes: &[String]| scopes.iter().any(|scope| scope == OFFLINE);
        has_offline(&self.provider.metadata.scopes_supported) && !has_offline(scopes)
    }

    /// Completes the authorization code flow by exchanging the code for tokens.
    pub async fn exchange_code(
        &self,
        code: &str,
        callback: Url,
        secrets: &CodeSecrets,
    ) -> Result<IssuedTokens, String> {
        let request = self
            .oauth
            .exchange_code(AuthorizationCode::new(code.to_owned()))
            .set_pkce_verifier(PkceCodeVerifier::new(secrets.verifier.secret().clone()))
            .set_redirect_uri(Cow::Owned(RedirectUrl::from_url(callback)));
        request.request_async(&self.provider.http).await.map(issued).map_err(reason)
    }

    /// Runs the device flow (RFC 8628). `show` gets the address and the code that a person needs, again if the flow starts over.
    pub async fn log_in_device(
        &self,
        scopes: &[String],
        show: impl Fn(&str, &str),
    ) -> Result<IssuedTokens, DeviceFailure> {
        let mut adds_offline = self.can_add_offline(scopes);
        let mut verifier = None;
        loop {
            let mut wanted = scopes.to_vec();
            if adds_offline {
                wanted.push(OFFLINE.to_owned());
            }
            match self.try_device(&wanted, verifier.as_ref(), &show).await {
                Ok(tokens) => return Ok(tokens),
                Err(DeviceError::NeedsPkce(_)) if verifier.is_none() => {
                    verifier = Some(PkceCodeVerifier::new(random_text()))
                }
                Err(DeviceError::Scope(_)) if adds_offline => adds_offline = false,
                Err(DeviceError::Unavailable(why)) => return Err(DeviceFailure::Unavailable(why)),
                Err(DeviceError::NeedsPkce(why) | DeviceError::Scope(why) | DeviceError::Other(why)) => {
                    return Err(DeviceFailure::Other(why));
                }
            }
        }
    }

    /// Gets new tokens, with an ID token if the provider has one. `scopes` are those of the login.
    pub async fn refresh(&self, refresh_token: &str, scopes: &[String]) -> Result<IssuedTokens, RefreshError> {
        let mut wanted = scopes.to_vec();
        wanted.extend(self.can_add_offline(scopes).then(|| OFFLINE.to_owned()));

        // Without scopes, the request stands for all that were granted, which may be fewer than these.
        let first = match self.refresh_once(refresh_token, &[]).await {
            // Entra ID needs them if one names an API of the client's own registration.
            Err(error) if may_need_scopes(&error) => {
                return self.refresh_once(refresh_token, &wanted).await.map_err(refresh_error);
            }
            answer => answer.map_err(refresh_error)?,
        };
        if first.id_token.is_some() {
            return Ok(first);
        }

        // Okta sends an ID token only if the request has `openid`.
        let newest_token = first.refresh_token.as_deref().unwrap_or(refresh_token);
        Ok(match self.refresh_once(newest_token, &wanted).await {
            Ok(second) => IssuedTokens { refresh_token: second.refresh_token.or(first.refresh_token), ..second },
            Err(_) => first,
        })
    }

    async fn refresh_once(&self, refresh_token: &str, scopes: &[String]) -> Result<IssuedTokens, TokenError> {
        let token = RefreshToken::new(refresh_token.to_owned());
        let request = self.oauth.exchange_refresh_token(&token).add_scopes(scopes.iter().cloned().map(Scope::new));
        request.request_async(&self.provider.http).await.map(issued)
    }

    /// Makes a refresh token invalid (RFC 7009).
    pub async fn revoke(&self, refresh_token: &str) -> Result<(), String> {
        let endpoint =
            self.provider.metadata.revocation_endpoint.clone().ok_or("the identity provider has no way to do that")?;
        let oauth = self.oauth.clone().set_revocation_url(endpoint);
        let request = oauth
            .revoke_token(RefreshToken::new(refresh_token.to_owned()).into())
            .map_err(|error| error.to_string())?;
        request.request_async(&self.provider.http).await.map_err(reason)
    }

    async fn try_device(
        &self,
        scopes: &[String],
        verifier: Option<&PkceCodeVerifier>,
        show: impl Fn(&str, &str),
    ) -> Result<IssuedTokens, DeviceError> {
        let started = self.start_device(scopes, verifier).await?;
        let with_code = started.verification_uri_complete().map(|address| address.secret().as_str());
        show(with_code.unwrap_or(started.verification_uri().as_str()), started.user_code().secret());

        let mut request = self.oauth.exchange_device_access_token(&started);
        if let Some(verifier) = verifier {
            request = request.add_extra_param("code_verifier", verifier.secret());
        }
        request.request_async(&self.provider.http, tokio::time::sleep, None).await.map(issued).map_err(device_error)
    }

    async fn start_device(
        &self,
        scopes: &[String],
        verifier: Option<&PkceCodeVerifier>,
    ) -> Result<StandardDeviceAuthorizationResponse, DeviceError> {
        let metadata = &self.provider.metadata;
        let Some(endpoint) = metadata.device_authorization_endpoint.clone() else {
            return Err(DeviceError::Unavailable(format!("{} has no device flow", metadata.issuer)));
        };
        // Some providers look for the client's id only in the body of this request.
        let oauth = self.oauth.clone().set_device_authorization_url(endpoint).set_auth_type(AuthType::RequestBody);

        let mut request = oauth.exchange_device_code().add_scopes(scopes.iter().cloned().map(Scope::new));
        if let Some(verifier) = verifier {
            let challenge = PkceCodeChallenge::from_code_verifier_sha256(verifier).as_str().to_owned();
            request =
                request.add_extra_param("code_challenge", challenge).add_extra_param("code_challenge_method", "S256");
        }
        request.request_async(&self.provider.http).await.map_err(|error| {
            let has_answered = !matches!(error, RequestTokenError::Request(_));
            match device_error(error) {
                DeviceError::Other(why) if has_answered => DeviceError::Unavailable(why),
                error => error,
            }
        })
    }
}

/// Returns the code in the parameters with which a browser has come back. The caller has checked `state`.
pub fn code_in<'a>(parameter: impl Fn(&str) -> Option<&'a str>, issuer: &str) -> Result<&'a str, CodeError> {
    // RFC 9207.
    if let Some(sender) = parameter("iss")
        && sender != issuer
    {
        return Err(CodeError::Other(format!("the answer comes from {sender:.200}, not from the issuer {issuer}")));
    }
    if let Some(error) = parameter("error") {
        let description = parameter("error_description").unwrap_or("no reason");
        let why = format!("the identity provider answered {error:.100} ({description:.500})");
        // Okta says the second if no access rule allows all scopes.
        let is_about_scope = error == "invalid_scope" || description.starts_with("Policy evaluation failed");
        return Err(if is_about_scope { CodeError::Scope(why) } else { CodeError::Other(why) });
    }
    parameter("code").ok_or_else(|| CodeError::Other("the identity provider sent no code".to_owned()))
}

fn issued(answer: TokenAnswer) -> IssuedTokens {
    IssuedTokens {
        id_token: answer.extra_fields().id_token.clone(),
        access_token: answer.access_token().secret().clone(),
        refresh_token: answer.refresh_token().map(|token| token.secret().clone()),
    }
}

/// Whether the provider rejected a token request as `invalid_request` or `invalid_scope`, rather than rejecting the
/// token or the client. A retry with explicit scopes may then succeed.
fn may_need_scopes(error: &TokenError) -> bool {
    let RequestTokenError::ServerResponse(answer) = error else { return false };
    matches!(answer.error(), BasicErrorResponseType::InvalidRequest | BasicErrorResponseType::InvalidScope)
}

fn refresh_error(error: TokenError) -> RefreshError {
    match error {
        RequestTokenError::ServerResponse(_) => RefreshError::Rejected(reason(error)),
        _ => RefreshError::Failed(reason(error)),
    }
}

fn device_error<C>(error: RequestTokenError<RequestError, StandardErrorResponse<C>>) -> DeviceError
where
    C: ErrorResponseType + AsRef<str> + Display + 'static,
{
    let RequestTokenError::ServerResponse(answer) = &error else { return DeviceError::Other(reason(error)) };
    let names_pkce = answer.error_description().is_some_and(|text| text.contains("code_challenge"));
    match answer.error().as_ref() {
        "invalid_scope" | "not_allowed" => DeviceError::Scope(reason(error)),
        _ if names_pkce => DeviceError::NeedsPkce(reason(error)),
        _ => DeviceError::Other(reason(error)),
    }
}

pub(crate) fn reason<E: ErrorResponse>(error: RequestTokenError<RequestError, E>) -> String {
    match error {
        RequestTokenError::ServerResponse(answer) => {
            format!("the identity provider answered {:.500}", answer.to_string())
        }
        RequestTokenError::Request(error) => format!("cannot reach the identity provider: {error}"),
        // The error itself may quote a token.
        RequestTokenError::Parse(error, _) => {
            format!("the answer of the identity provider is not that of OAuth 2.0, at {}", error.path())
        }
        RequestTokenError::Other(why) => format!("cannot use the answer of the identity provider: {why:.500}"),
    }
}
