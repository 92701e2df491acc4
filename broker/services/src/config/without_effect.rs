//! Kafka's settings that would have no effect here. Those that protect something stop the start, and the log lists the others.

use highwater_core::config::Setting;
use highwater_core::config::declared::security::*;

use super::of_listener::{OfListener, find_setting, listener_of};
use super::security::{SaslMechanism, is_kafkas};
use super::{Config, ConfigError, KafkaListener, RawConfig, listeners, tls};

/// Kafka settings for plug-in classes that reject requests or limit clients, each with Highwater's alternative.
const PLUG_INS: [(Setting<Option<String>>, &str); 3] = [
    (ALTER_CONFIG_POLICY_CLASS_NAME, "`highwater limit` bounds the settings of topics"),
    (CREATE_TOPIC_POLICY_CLASS_NAME, "`highwater limit` bounds new topics"),
    (CLIENT_QUOTA_CALLBACK_CLASS, "`highwater quota` limits clients"),
];
const TRUST_STORE: [Setting<Option<String>>; 2] = [SSL_TRUSTSTORE_LOCATION, SSL_TRUSTSTORE_CERTIFICATES];

/// Whether this is a known setting whose value changes nothing.
pub(super) fn has_no_effect(key: &str) -> bool {
    find_setting(key).is_some_and(|def| !def.has_effect())
}

/// Rejects settings that Highwater does not implement, if ignoring them would allow what they forbid.
pub(super) fn check(given: &RawConfig, listeners: &[KafkaListener]) -> Result<(), ConfigError> {
    for (key, instead) in PLUG_INS {
        if let Some(class) = key.get(&given.kafka) {
            return Err(unloadable(key.name(), &class, instead));
        }
    }

    // Kafka ignores such a setting, too. To honour it could open a listener that is closed there.
    for key in given.kafka.keys().chain(given.secret_files.keys()) {
        let Some(name) = listener_of(key).filter(|name| name.chars().any(char::is_uppercase)) else { continue };
        if listeners.iter().any(|listener| listener.name.eq_ignore_ascii_case(name)) {
            let meant = key.to_lowercase();
            return Err(ConfigError::BadValue(format!(
                "{key} has no effect with capitals: write {meant}, or remove it"
            )));
        }
    }

    // The listeners of `tls.dir` take a password in place of a certificate.
    let are_all_of_directory = listeners.iter().all(is_of_directory);
    let has_authorizer = AUTHORIZER_CLASS_NAME.get(&given.kafka).is_some();
    let has_users =
        has_authorizer || listeners.iter().any(|listener| listener.tls.is_some() || listener.login.is_some());
    for listener in listeners {
        let settings = OfListener::new(given, &listener.name);
        let class = PRINCIPAL_BUILDER_CLASS.get(&settings);
        if has_users && !is_kafkas(&class) {
            return Err(unloadable(PRINCIPAL_BUILDER_CLASS.name(), &class, "ssl.principal.mapping.rules names users"));
        }
        if is_of_directory(listener)
            && let Some(key) = tls::OF_DIRECTORY.into_iter().find(|key| settings.has_own(key))
        {
            return Err(ConfigError::BadValue(format!(
                "listener.name.{}.{key} has no effect on a listener of tls.dir (--tls): set {key}",
                listener.name.to_lowercase()
            )));
        }
        let client_auth =
            if are_all_of_directory { SSL_CLIENT_AUTH.if_set(&settings) } else { settings.own(SSL_CLIENT_AUTH) };
        if is_of_directory(listener) && client_auth == Some(ClientAuth::Required) {
            return Err(ConfigError::BadValue(format!(
                "{SSL_CLIENT_AUTH}=required has no effect on the listener of tls.dir (--tls), where a password is enough: remove \
                 it, or define the listener with listeners=SSL://HOST:PORT"
            )));
        }
    }
    Ok(())
}

fn unloadable(key: &str, class: &str, instead: &str) -> ConfigError {
    let reason = format!("{key} {class} cannot be loaded, because there is no JVM here; remove it: {instead}");
    ConfigError::BadValue(reason)
}

fn is_of_directory(listener: &KafkaListener) -> bool {
    listener.login.as_ref().is_some_and(|login| login.accepts_certificates)
}

/// Returns a warning for each setting about the certificates of clients that a listener ignores.
pub(super) fn ignored_for_certificates(given: &RawConfig, listeners: &[KafkaListener]) -> Vec<String> {
    let has_tls = listeners.iter().any(|listener| listener.tls.is_some());
    let mut warnings = Vec::new();
    for listener in listeners {
        let name = &listener.name;
        let settings = OfListener::new(given, &listener.name);
        // The general setting is meant for the listeners with TLS, if there are any.
        let is_meant = listener.tls.is_some() || !has_tls;
        let client_auth = if is_meant { SSL_CLIENT_AUTH.if_set(&settings) } else { settings.own(SSL_CLIENT_AUTH) };
        if listener.tls.is_none() && client_auth == Some(ClientAuth::Required) {
            warnings.push(format!(
                "{SSL_CLIENT_AUTH}=required has no effect on listener {name}, which has no TLS: its clients need no certificate"
            ));
        }
        if !is_of_directory(listener) {
            continue;
        }

        if let Some(value) = client_auth.filter(|value| *value != ClientAuth::Requested) {
            warnings.push(format!(
                "{SSL_CLIENT_AUTH}={value} has no effect on listener {name} of tls.dir (--tls): clients log in there with a \
                 certificate or a password"
            ));
        }

        // The trust store also names the CA of an identity provider.
        let token_keys = SASL_OAUTHBEARER_JWKS_ENDPOINT_URL.get(&settings.for_mechanism(SaslMechanism::OauthBearer));
        let has_provider = token_keys.is_some_and(|address| address.starts_with("https:"));
        if !has_provider && let Some(key) = TRUST_STORE.into_iter().find(|key| key.is_set(&settings)) {
            warnings.push(format!(
                "{key} has no effect on listener {name} of tls.dir (--tls): it trusts the CAs in ca.crt of that directory"
            ));
        }
    }
    warnings
}

impl Config {
    /// Logs the known settings that have no effect, unless they have their default.
    pub(super) fn log_settings_without_effect(&self) {
        let mut names: Vec<&str> = Vec::new();
        for (key, value) in &self.kafka_settings {
            if has_no_effect(key) && find_setting(key).is_some_and(|def| def.default != Some(value)) {
                names.push(key);
            }
        }
        if !names.is_empty() {
            tracing::info!(names = %names.join(" "), "ignoring settings that have no effect in Highwater");
        }

        let given = RawConfig { kafka: self.kafka_settings.clone(), ..RawConfig::default() };
        for warning in ignored_for_certificates(&given, &self.listeners) {
            tracing::warn!("{warning}");
        }
    }

    /// Whether the settings ask for SASL logins between nodes without TLS. Highwater ignores that, because nodes
    /// authenticate each other only by certificates.
    pub fn has_ignored_peer_login(&self) -> bool {
        let given = RawConfig { kafka: self.kafka_settings.clone(), ..RawConfig::default() };
        self.peer.is_some() && self.peer_tls.is_none() && listeners::has_login_for_peers(&given)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The log called these settings ignored, although without them the nodes talk to each other without TLS.
    #[test]
    fn settings_that_give_nodes_tls_have_an_effect() {
        assert!(!has_no_effect("inter.broker.listener.name"));
        assert!(!has_no_effect("security.inter.broker.protocol"));
        assert!(has_no_effect("sasl.kerberos.service.name"));
    }
}
