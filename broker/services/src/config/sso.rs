//! `sso.*`: single sign-on, and the groups in tokens.

use std::path::PathBuf;
use std::time::Duration;

use highwater_common::sso::{Url, secure_url};

use super::keys::{
    SSO_CLIENT_ID, SSO_CLIENT_SECRET_FILE, SSO_DEVICE_CLIENT_ID, SSO_GROUPS_CLAIM, SSO_ISSUER, SSO_PROMPT,
    SSO_RENEWAL_MS, SSO_SCOPES, SSO_SESSION_MS, SSO_URL,
};
use super::{ConfigError, KafkaListener, RawConfig, TokenSettings};

/// Settings for single sign-on through an identity provider.
#[derive(Clone, Debug)]
pub struct SsoSettings {
    /// The token settings of the first listener that trusts the provider.
    pub tokens: TokenSettings,
    pub groups_claim: Option<String>,
    pub client: Option<SsoClient>,
}

/// This cluster's OAuth client registration at the identity provider.
#[derive(Clone, Debug)]
pub struct SsoClient {
    pub id: String,
    secret_file: Option<PathBuf>,
    /// The OAuth client id that `highwater login` uses for the device flow.
    pub device_id: String,
    pub scopes: Vec<String>,
    /// The OIDC `prompt` parameter. Some providers issue a refresh token only with `consent`, and others then reject
    /// users who may not consent.
    pub prompt: Option<String>,
    /// Where browsers reach the HTTP port.
    pub url: Option<Url>,
    /// The length of a console session. With `None`, a session that cannot be renewed ends with its ID token.
    pub session_time: Option<Duration>,
    /// The longest time for which a session goes on without asking the provider. Without it, sessions are not renewed.
    pub renewal_time: Option<Duration>,
}

impl SsoSettings {
    /// Reads the `sso.*` settings. Returns `None` if none of them is given.
    pub(super) fn read(given: &RawConfig, listeners: &[KafkaListener]) -> Result<Option<Self>, ConfigError> {
        let is_given = |key: &&String| key.starts_with("sso.") && given.own_value(key).is_some();
        let Some(key) = given.own.keys().find(is_given) else { return Ok(None) };

        let tokens = provider(key, SSO_ISSUER.get(&given.own).as_deref(), listeners).map_err(ConfigError::BadValue)?;
        let groups_claim = SSO_GROUPS_CLAIM.get(&given.own);
        let client = SsoClient::read(given).map_err(ConfigError::BadValue)?;
        let settings = Self { tokens, groups_claim, client };
        if settings.client.is_some() {
            secure_url(settings.issuer())
                .map_err(|why| ConfigError::BadValue(format!("{SSO_CLIENT_ID} needs another issuer: {why}")))?;
        }

        // The HTTP port lets nobody in whom the listeners would ask for a certificate.
        let trusts_provider = |listener: &&KafkaListener| {
            tokens_of(listener).is_some_and(|tokens| tokens.issuer == settings.tokens.issuer)
        };
        if SSO_URL.get(&given.own).is_some()
            && listeners.iter().filter(trusts_provider).all(KafkaListener::needs_certificate)
        {
            return Err(ConfigError::BadValue(format!(
                "{SSO_URL} needs a listener that accepts tokens without ssl.client.auth=required"
            )));
        }
        Ok(Some(settings))
    }

    pub fn issuer(&self) -> &str {
        self.tokens.issuer.as_deref().expect("only a provider with an issuer is chosen")
    }
}

impl SsoClient {
    fn read(given: &RawConfig) -> Result<Option<Self>, String> {
        let own = &given.own;
        let Some(id) = SSO_CLIENT_ID.get(own) else {
            let dependent = [
                SSO_CLIENT_SECRET_FILE.name(),
                SSO_DEVICE_CLIENT_ID.name(),
                SSO_PROMPT.name(),
                SSO_RENEWAL_MS.name(),
                SSO_SCOPES.name(),
                SSO_SESSION_MS.name(),
                SSO_URL.name(),
            ];
            return match dependent.into_iter().find(|key| given.own_value(key).is_some()) {
                Some(key) => Err(format!(
                    "{key} is set, but not {SSO_CLIENT_ID}, the name of this cluster at the identity provider"
                )),
                None => Ok(None),
            };
        };
        let renewal_time = Duration::from_millis(SSO_RENEWAL_MS.unsigned(own));
        let client = Self {
            secret_file: SSO_CLIENT_SECRET_FILE.get(own).map(PathBuf::from),
            device_id: SSO_DEVICE_CLIENT_ID.get(own).unwrap_or_else(|| id.clone()),
            id,
            scopes: scopes(given.own_value(SSO_SCOPES.name()).unwrap_or(&SSO_SCOPES.default())),
            prompt: SSO_PROMPT.get(own),
            url: SSO_URL.get(own).as_deref().map(public_url).transpose()?,
            session_time: SSO_SESSION_MS.get(own).map(|ms| Duration::from_millis(ms.unsigned_abs())),
            renewal_time: if renewal_time.is_zero() { None } else { Some(renewal_time) },
        };
        client.secret()?;
        Ok(Some(client))
    }

    /// Reads the client secret from its file, at each call, so that a new secret needs no restart.
    pub fn secret(&self) -> Result<Option<String>, String> {
        let Some(path) = &self.secret_file else { return Ok(None) };
        let secret = highwater_text::file::read_secret(path);
        secret.map(Some).map_err(|error| format!("cannot read {SSO_CLIENT_SECRET_FILE} {}: {error}", path.display()))
    }
}

/// Parses a list of OIDC scopes, separated by spaces or commas. Adds `openid`, without which there would be no ID
/// token.
fn scopes(list: &str) -> Vec<String> {
    let others = list.split([',', ' ']).filter(|scope| !["", "openid"].contains(scope));
    std::iter::once("openid").chain(others).map(str::to_owned).collect()
}

fn public_url(text: &str) -> Result<Url, String> {
    let url = secure_url(text).map_err(|why| format!("{SSO_URL}: {why}"))?;
    if url.query().is_some() || url.fragment().is_some() || url.path().split('/').any(|part| part == "console") {
        return Err(format!("{SSO_URL} {text}: write only what comes before /console, as in https://kafka.example"));
    }
    Ok(url)
}

fn tokens_of(listener: &KafkaListener) -> Option<&TokenSettings> {
    listener.login.as_ref()?.tokens.as_ref()
}

/// Returns the token settings of the one identity provider that the `sso.*` settings apply to. It has to be
/// unambiguous, because two providers may use the same group name for different people.
fn provider(key: &str, issuer: Option<&str>, listeners: &[KafkaListener]) -> Result<TokenSettings, String> {
    let mut trusted: Vec<_> = listeners.iter().filter_map(tokens_of).collect();
    trusted.retain(|tokens| tokens.issuer.is_some());
    if trusted.is_empty() {
        return Err(format!(
            "{key} needs a listener that accepts tokens: add OAUTHBEARER to sasl.enabled.mechanisms, and set sasl.oauthbearer.expected.issuer"
        ));
    }

    if let Some(issuer) = issuer {
        let named = trusted.into_iter().find(|tokens| tokens.issuer.as_deref() == Some(issuer));
        return named
            .cloned()
            .ok_or_else(|| format!("{SSO_ISSUER} {issuer}: write the sasl.oauthbearer.expected.issuer of a listener"));
    }
    if trusted.iter().any(|tokens| tokens.issuer != trusted[0].issuer) {
        return Err(format!("the listeners trust several issuers: set {SSO_ISSUER} to the one that {key} is for"));
    }
    Ok(trusted[0].clone())
}

#[cfg(test)]
mod tests {
    use crate::config::{Config, RawConfig};

    #[test]
    fn settings_that_cannot_work_stop_the_start() {
        let good = [
            ("listeners", "SASL_PLAINTEXT://127.0.0.1:0"),
            ("sasl.enabled.mechanisms", "OAUTHBEARER"),
            ("sasl.oauthbearer.jwks.endpoint.url", "file:///keys.json"),
            ("sasl.oauthbearer.expected.issuer", "https://id.example"),
            ("sasl.oauthbearer.expected.audience", "kafka"),
            ("sso.client.id", "highwater"),
            ("sso.url", "https://kafka.example/"),
        ];
        for (key, value, reason) in [
            ("sso.client.id", "", "but not sso.client.id"),
            ("sso.url", "http://kafka.example", "https://"),
            ("sso.url", "https://kafka.example/console/", "before /console"),
            ("sso.session.ms", "13h", "between 1000 and 43200000"),
            ("sso.client.secret.file", "/no/such/file", "cannot read"),
            ("sso.issuer", "https://other.example", "of a listener"),
            ("sasl.oauthbearer.expected.issuer", "http://id.example", "needs another issuer"),
        ] {
            let mut given = RawConfig::default();
            good.iter().for_each(|(key, value)| given.define(key, value));
            given.define(key, value);
            let error = Config::resolve(given).expect_err(reason).to_string();
            assert!(error.contains(reason), "{error}");
        }
    }
}
