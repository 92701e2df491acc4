//! `sso.*`: single sign-on, and the groups in tokens.

use std::path::PathBuf;
use std::time::Duration;

use highwater_common::sso::{Url, secure_url};

use super::{ConfigError, KafkaListener, RawConfig, TokenSettings};

pub(super) const GROUPS_CLAIM: &str = "sso.groups.claim";
pub(super) const ISSUER: &str = "sso.issuer";
pub(super) const CLIENT_ID: &str = "sso.client.id";
pub(super) const CLIENT_SECRET_FILE: &str = "sso.client.secret.file";
pub(super) const DEVICE_CLIENT_ID: &str = "sso.device.client.id";
pub(super) const PROMPT: &str = "sso.prompt";
pub(super) const RENEWAL_MS: &str = "sso.renewal.ms";
pub(super) const SCOPES: &str = "sso.scopes";
pub(super) const SESSION_MS: &str = "sso.session.ms";
pub(super) const URL: &str = "sso.url";

/// What the node takes from the identity provider of its people.
#[derive(Clone, Debug)]
pub struct SsoSettings {
    /// Those of the first listener that trusts the provider.
    pub tokens: TokenSettings,
    pub groups_claim: Option<String>,
    pub client: Option<SsoClient>,
}

/// How the provider knows this cluster.
#[derive(Clone, Debug)]
pub struct SsoClient {
    pub id: String,
    secret_file: Option<PathBuf>,
    /// The id that `highwater login` uses.
    pub device_id: String,
    pub scopes: Vec<String>,
    /// Some providers issue a refresh token only with `consent`, and others then reject users who may not consent.
    pub prompt: Option<String>,
    /// Where browsers reach the HTTP port.
    pub url: Option<Url>,
    /// Without it, a session that cannot be renewed ends with its ID token.
    pub session_time: Option<Duration>,
    /// The longest time for which a session goes on without asking the provider. Without it, sessions are not renewed.
    pub renewal_time: Option<Duration>,
}

impl SsoSettings {
    /// Returns nothing if none of the settings is given.
    pub(super) fn read(given: &RawConfig, listeners: &[KafkaListener]) -> Result<Option<Self>, ConfigError> {
        let is_given = |key: &&String| key.starts_with("sso.") && given.own_value(key).is_some();
        let Some(key) = given.own.keys().find(is_given) else { return Ok(None) };

        let tokens = provider(key, given.own_value(ISSUER), listeners).map_err(ConfigError::BadValue)?;
        let groups_claim = given.own_value(GROUPS_CLAIM).map(str::to_owned);
        let client = SsoClient::read(given).map_err(ConfigError::BadValue)?;
        let settings = Self { tokens, groups_claim, client };
        if settings.client.is_some() {
            secure_url(settings.issuer())
                .map_err(|why| ConfigError::BadValue(format!("{CLIENT_ID} needs another issuer: {why}")))?;
        }

        // The HTTP port lets nobody in whom the listeners would ask for a certificate.
        let trusts_provider = |listener: &&KafkaListener| {
            tokens_of(listener).is_some_and(|tokens| tokens.issuer == settings.tokens.issuer)
        };
        if given.own_value(URL).is_some()
            && listeners.iter().filter(trusts_provider).all(KafkaListener::needs_certificate)
        {
            return Err(ConfigError::BadValue(format!(
                "{URL} needs a listener that accepts tokens without ssl.client.auth=required"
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
        let Some(id) = given.own_value(CLIENT_ID) else {
            let mut dependent =
                [CLIENT_SECRET_FILE, DEVICE_CLIENT_ID, PROMPT, RENEWAL_MS, SCOPES, SESSION_MS, URL].into_iter();
            return match dependent.find(|key| given.own_value(key).is_some()) {
                Some(key) => {
                    Err(format!("{key} is set, but not {CLIENT_ID}, the name of this cluster at the identity provider"))
                }
                None => Ok(None),
            };
        };
        let client = Self {
            id: id.to_owned(),
            secret_file: given.own_value(CLIENT_SECRET_FILE).map(PathBuf::from),
            device_id: given.own_value(DEVICE_CLIENT_ID).unwrap_or(id).to_owned(),
            scopes: scopes(given.own_value(SCOPES).unwrap_or("profile,email")),
            prompt: given.own_value(PROMPT).map(str::to_owned),
            url: given.own_value(URL).map(public_url).transpose()?,
            session_time: given.own_value(SESSION_MS).map(|text| time(SESSION_MS, text)).transpose()?,
            renewal_time: match given.own_value(RENEWAL_MS).unwrap_or("300000") {
                "0" => None,
                text => Some(time(RENEWAL_MS, text)?),
            },
        };
        client.secret()?;
        Ok(Some(client))
    }

    /// Reads the file again, so that a new secret needs no restart.
    pub fn secret(&self) -> Result<Option<String>, String> {
        let Some(path) = &self.secret_file else { return Ok(None) };
        let secret = highwater_text::file::read_secret(path);
        secret.map(Some).map_err(|error| format!("cannot read {CLIENT_SECRET_FILE} {}: {error}", path.display()))
    }
}

/// Providers separate scopes by spaces, and settings by commas. Without `openid`, there would be no ID token.
fn scopes(list: &str) -> Vec<String> {
    let others = list.split([',', ' ']).filter(|scope| !["", "openid"].contains(scope));
    std::iter::once("openid").chain(others).map(str::to_owned).collect()
}

fn public_url(text: &str) -> Result<Url, String> {
    let url = secure_url(text).map_err(|why| format!("{URL}: {why}"))?;
    if url.query().is_some() || url.fragment().is_some() || url.path().split('/').any(|part| part == "console") {
        return Err(format!("{URL} {text}: write only what comes before /console, as in https://kafka.example"));
    }
    Ok(url)
}

fn time(key: &str, text: &str) -> Result<Duration, String> {
    match text.parse() {
        Ok(ms @ 1000..=43_200_000) => Ok(Duration::from_millis(ms)),
        _ => Err(format!("{key} {text}: write 1000 to 43200000, which is 12 hours")),
    }
}

fn tokens_of(listener: &KafkaListener) -> Option<&TokenSettings> {
    listener.login.as_ref()?.tokens.as_ref()
}

/// Finds the one provider that the settings are about. Two providers may mean different people by the same group.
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
            .ok_or_else(|| format!("{ISSUER} {issuer}: write the sasl.oauthbearer.expected.issuer of a listener"));
    }
    if trusted.iter().any(|tokens| tokens.issuer != trusted[0].issuer) {
        return Err(format!("the listeners trust several issuers: set {ISSUER} to the one that {key} is for"));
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
            ("sso.session.ms", "1h", "write 1000 to"),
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
