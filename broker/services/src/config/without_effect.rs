//! Kafka's settings that would have no effect here. Those that protect something stop the start, and the log lists the others.

use super::of_listener::{OfListener, find_setting, listener_of};
use super::security::is_kafkas;
use super::{Config, ConfigError, KafkaListener, RawConfig, listeners, tls};

/// Classes that reject requests or limit clients, with what does that here.
const PLUG_INS: [(&str, &str); 3] = [
    ("alter.config.policy.class.name", "`highwater limit` bounds the settings of topics"),
    ("create.topic.policy.class.name", "`highwater limit` bounds new topics"),
    ("client.quota.callback.class", "`highwater quota` limits clients"),
];
const CLIENT_AUTH: &str = "ssl.client.auth";
const TRUST_STORE: [&str; 2] = ["ssl.truststore.location", "ssl.truststore.certificates"];
const TOKEN_KEYS: &str = "sasl.oauthbearer.jwks.endpoint.url";

/// Whether this is a known setting whose value changes nothing.
pub(super) fn has_no_effect(key: &str) -> bool {
    find_setting(key).is_some_and(|def| def.doc.starts_with("Has no effect"))
}

/// Rejects settings without which the node would allow what they forbid.
pub(super) fn check(given: &RawConfig, listeners: &[KafkaListener]) -> Result<(), ConfigError> {
    for (key, instead) in PLUG_INS {
        if let Some(class) = given.kafka.get(key).filter(|class| !class.is_empty()) {
            return Err(unloadable(key, class, instead));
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
    let has_authorizer = given.setting("authorizer.class.name").is_some();
    let has_users =
        has_authorizer || listeners.iter().any(|listener| listener.tls.is_some() || listener.login.is_some());
    for listener in listeners {
        let settings = OfListener::new(given, &listener.name);
        if has_users
            && let Some(class) = settings.get("principal.builder.class")
            && !is_kafkas(class)
        {
            return Err(unloadable("principal.builder.class", class, "ssl.principal.mapping.rules names users"));
        }
        if is_of_directory(listener)
            && let Some(key) = tls::OF_DIRECTORY.into_iter().find(|key| settings.own(key).is_some())
        {
            return Err(ConfigError::BadValue(format!(
                "listener.name.{}.{key} has no effect on a listener of tls.dir (--tls): set {key}",
                listener.name.to_lowercase()
            )));
        }
        let client_auth = if are_all_of_directory { settings.get(CLIENT_AUTH) } else { settings.own(CLIENT_AUTH) };
        if is_of_directory(listener) && client_auth.is_some_and(|value| value.eq_ignore_ascii_case("required")) {
            return Err(ConfigError::BadValue(format!(
                "{CLIENT_AUTH}=required has no effect on the listener of tls.dir (--tls), where a password is enough: remove \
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
        let client_auth = if is_meant { settings.get(CLIENT_AUTH) } else { settings.own(CLIENT_AUTH) };
        let client_auth = client_auth.map(str::to_lowercase);
        if listener.tls.is_none() && client_auth.as_deref() == Some("required") {
            warnings.push(format!(
                "{CLIENT_AUTH}=required has no effect on listener {name}, which has no TLS: its clients need no certificate"
            ));
        }
        if !is_of_directory(listener) {
            continue;
        }

        if let Some(value) = client_auth.filter(|value| value != "requested") {
            warnings.push(format!(
                "{CLIENT_AUTH}={value} has no effect on listener {name} of tls.dir (--tls): clients log in there with a \
                 certificate or a password"
            ));
        }

        // The trust store also names the CA of an identity provider.
        let token_keys = settings.for_mechanism("OAUTHBEARER", TOKEN_KEYS);
        let has_provider = token_keys.is_some_and(|address| address.starts_with("https:"));
        if !has_provider && let Some(key) = TRUST_STORE.into_iter().find(|key| settings.get(key).is_some()) {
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

    /// Whether the settings ask for logins between nodes without TLS. Nodes know each other only by certificates.
    pub fn has_ignored_peer_login(&self) -> bool {
        let given = RawConfig { kafka: self.kafka_settings.clone(), ..RawConfig::default() };
        self.peer.is_some() && self.peer_tls.is_none() && listeners::has_login_for_peers(&given)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The log called them ignored, and without them the nodes talk to each other without TLS.
    #[test]
    fn settings_that_give_nodes_tls_have_an_effect() {
        assert!(!has_no_effect("inter.broker.listener.name"));
        assert!(!has_no_effect("security.inter.broker.protocol"));
        assert!(has_no_effect("sasl.kerberos.service.name"));
    }
}
