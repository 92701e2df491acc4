//! Single sign-on by OpenID Connect: the code flow, the device flow for commands, and the renewal of both.
//!
//! Nothing here checks a token: nodes do that. Secrets go only to addresses that [`secure_url`] accepts, and are in no error.

mod claims;
mod flows;
mod provider;

use oauth2::CsrfToken;
use oauth2::url::Host;
pub use oauth2::url::Url;
use serde::{Deserialize, Serialize};

pub use self::claims::{ACCESS_TOKEN_SEPARATOR, display_name, find_claim, lacks_claims};
pub(crate) use self::flows::reason;
pub use self::flows::{CodeError, CodeSecrets, DeviceFailure, IssuedTokens, ProviderClient, RefreshError, code_in};
pub(crate) use self::provider::ProviderHttp;
pub use self::provider::{Provider, fetch_json};

/// The answer to `GET /v1/sso`.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct SignOnOffer {
    /// Where a browser begins its login to the console.
    pub login_url: Option<String>,
    /// How a command logs in.
    pub device: Option<DeviceClient>,
}

/// The client for the device flow, and which of its tokens the cluster accepts.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct DeviceClient {
    /// The address of the provider.
    pub issuer: String,
    /// How the provider knows the command line.
    pub client_id: String,
    /// The scopes that a command requests.
    pub scopes: Vec<String>,
    /// The parameter `prompt` of the code flow.
    #[serde(default)]
    pub prompt: Option<String>,
    /// Which token the cluster accepts.
    pub token: TokenKind,
    /// Null unless the nodes ask the UserInfo endpoint for claims that a token lacks.
    #[serde(default)]
    pub user_info: Option<UserInfoOffer>,
}

/// What the nodes look for at UserInfo, beside a name.
#[derive(Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct UserInfoOffer {
    /// The claim with the groups.
    pub groups_claim: Option<String>,
}

/// One of the two tokens that can name a user.
#[derive(Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum TokenKind {
    /// Its audience is the client.
    IdToken,
    /// Its audience is a service. Some providers issue it in a form that only they can read.
    AccessToken,
}

/// Parses an address whose traffic nobody on the network can read or change.
pub fn secure_url(text: &str) -> Result<Url, String> {
    let url = Url::parse(text).map_err(|error| format!("{text:.200} is no URL ({error}): begin it with https://"))?;
    if !url.username().is_empty() || url.password().is_some() {
        return Err("the URL has a user or a password: remove them".to_owned());
    }
    let is_loopback = match url.host() {
        Some(Host::Domain(name)) => name == "localhost",
        Some(Host::Ipv4(address)) => address.is_loopback(),
        Some(Host::Ipv6(address)) => address.is_loopback(),
        None => false,
    };
    match url.scheme() {
        "https" => Ok(url),
        "http" if is_loopback => Ok(url),
        _ => Err(format!("{text:.200} does not begin with https://, so others on the network could take over a login")),
    }
}

/// Returns 256 random bits, as text that fits into a URL and a cookie.
pub fn random_text() -> String {
    CsrfToken::new_random_len(32).into_secret()
}
