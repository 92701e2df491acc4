//! The ways in which a client gets tokens from a provider.

use std::borrow::Cow;
use std::fmt::Display;

use highwater_http::RequestError;
use oauth2::basic::{
    BasicErrorResponse, BasicRevocationErrorResponse, BasicTokenIntrospectionResponse, BasicTokenType,
};
use oauth2::{
    AuthType, AuthorizationCode, ClientId, ClientSecret, CsrfToken, EndpointNotSet, EndpointSet, ErrorResponse,
    ErrorResponseType, ExtraTokenFields, PkceCodeChallenge, PkceCodeVerifier, RedirectUrl, RefreshToken,
    RequestTokenError, Scope, StandardDeviceAuthorizationResponse, StandardErrorResponse, StandardRevocableToken,
    StandardTokenResponse, TokenResponse,
};
use serde::{Deserialize, Serialize};

use super::{Provider, Url, random_text};

/// The scope for a refresh token. Google rejects it, and sends one without it.
const OFFLINE: &str = "offline_access";

type TokenAnswer = StandardTokenResponse<IdTokenField, BasicTokenType>;
/// It knows the endpoints for authorization and for tokens.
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
    /// Comes back with the browser.
    pub state: String,
    /// Comes back in the ID token.
    pub nonce: String,
    /// Makes the code useless to others (PKCE, RFC 7636).
    verifier: PkceCodeVerifier,
}

/// What a flow ends with. It is not `Debug`, because all of it is secret.
pub struct IssuedTokens {
    /// For the client.
    pub id_token: Option<String>,
    /// For a service.
    pub access_token: String,
    /// Gets new tokens.
    pub refresh_token: Option<String>,
}

/// Why a device flow has failed, with the message for the user.
enum DeviceError {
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
    /// Draws new ones.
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
    /// Returns the address at which a browser begins the code flow.
    pub fn authorization_url(&self, scopes: &[String], callback: Url, secrets: &CodeSecrets) -> Url {
        let request = self
            .oauth
            .authorize_url(|| CsrfToken::new(secrets.state.clone()))
            .add_scopes(scopes.iter().cloned().map(Scope::new))
            .add_extra_param("nonce", &secrets.nonce)
            .set_pkce_challenge(PkceCodeChallenge::from_code_verifier_sha256(&secrets.verifier))
            .set_redirect_uri(Cow::Owned(RedirectUrl::from_url(callback)));
        request.url().0
    }

    /// Ends the code flow.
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
        request.request_async(self.provider).await.map(issued).map_err(reason)
    }

    /// Runs the device flow (RFC 8628). `show` gets the address and the code that a person needs, again if the flow starts over.
    pub async fn log_in_device(&self, scopes: &[String], show: impl Fn(&str, &str)) -> Result<IssuedTokens, String> {
        let offline = OFFLINE.to_owned();
        let mut adds_offline = self.provider.metadata.scopes_supported.contains(&offline) && !scopes.contains(&offline);
        let mut verifier = None;
        loop {
            let mut wanted = scopes.to_vec();
            if adds_offline {
                wanted.push(offline.clone());
            }
            match self.try_device(&wanted, verifier.as_ref(), &show).await {
                Ok(tokens) => return Ok(tokens),
                Err(DeviceError::NeedsPkce(_)) if verifier.is_none() => {
                    verifier = Some(PkceCodeVerifier::new(random_text()))
                }
                Err(DeviceError::Scope(_)) if adds_offline => adds_offline = false,
                Err(DeviceError::NeedsPkce(why) | DeviceError::Scope(why) | DeviceError::Other(why)) => {
                    return Err(why);
                }
            }
        }
    }

    /// Gets new tokens.
    pub async fn refresh(&self, refresh_token: &str) -> Result<IssuedTokens, String> {
        let token = RefreshToken::new(refresh_token.to_owned());
        self.oauth.exchange_refresh_token(&token).request_async(self.provider).await.map(issued).map_err(reason)
    }

    /// Makes a refresh token invalid (RFC 7009).
    pub async fn revoke(&self, refresh_token: &str) -> Result<(), String> {
        let endpoint =
            self.provider.metadata.revocation_endpoint.clone().ok_or("the identity provider has no way to do that")?;
        let oauth = self.oauth.clone().set_revocation_url(endpoint);
        let request = oauth
            .revoke_token(RefreshToken::new(refresh_token.to_owned()).into())
            .map_err(|error| error.to_string())?;
        request.request_async(self.provider).await.map_err(reason)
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
        request.request_async(self.provider, tokio::time::sleep, None).await.map(issued).map_err(device_error)
    }

    async fn start_device(
        &self,
        scopes: &[String],
        verifier: Option<&PkceCodeVerifier>,
    ) -> Result<StandardDeviceAuthorizationResponse, DeviceError> {
        let metadata = &self.provider.metadata;
        let Some(endpoint) = metadata.device_authorization_endpoint.clone() else {
            let why = format!("{} has no device flow: turn it on there, or use --token-file", metadata.issuer);
            return Err(DeviceError::Other(why));
        };
        // Some providers look for the client's id only in the body of this request.
        let oauth = self.oauth.clone().set_device_authorization_url(endpoint).set_auth_type(AuthType::RequestBody);

        let mut request = oauth.exchange_device_code().add_scopes(scopes.iter().cloned().map(Scope::new));
        if let Some(verifier) = verifier {
            let challenge = PkceCodeChallenge::from_code_verifier_sha256(verifier).as_str().to_owned();
            request =
                request.add_extra_param("code_challenge", challenge).add_extra_param("code_challenge_method", "S256");
        }
        request.request_async(self.provider).await.map_err(device_error)
    }
}

fn issued(answer: TokenAnswer) -> IssuedTokens {
    IssuedTokens {
        id_token: answer.extra_fields().id_token.clone(),
        access_token: answer.access_token().secret().clone(),
        refresh_token: answer.refresh_token().map(|token| token.secret().clone()),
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
