//! Who may connect and what they may do: Kafka's `sasl.*` settings, `authorizer.class.name` and `super.users`.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use highwater_core::config::declared::security::*;
use highwater_core::config::{ConfigDef, Values};
use highwater_text::jaas::{LoginModule, parse_modules, parse_section};
use highwater_text::providers::has_placeholder;

use super::of_listener::OfListener;
use super::tokens::{TokenSettings, tokens};
use super::{ConfigError, KafkaListener, RawConfig};

/// The package prefixes of Apache Kafka's built-in Java classes. Settings may name these classes, because Highwater
/// behaves like them.
const KAFKAS_CLASSES: &[&str] = &["org.apache.kafka.", "kafka.security."];
/// Settings that name a Java class for authentication or for building principals.
const LOGIN_CLASSES: [&ConfigDef; 5] = [
    PRINCIPAL_BUILDER_CLASS.definition(),
    SASL_CLIENT_CALLBACK_HANDLER_CLASS.definition(),
    SASL_LOGIN_CALLBACK_HANDLER_CLASS.definition(),
    SASL_LOGIN_CLASS.definition(),
    SASL_SERVER_CALLBACK_HANDLER_CLASS.definition(),
];
const PLAIN_MODULE: &str = "PlainLoginModule";
/// The prefix of the JAAS login module options that define users, as in `user_alice`.
const USER: &str = "user_";
const ANONYMOUS: &str = "User:ANONYMOUS";

/// A secret, such as a password, that is never printed.
#[derive(Clone, PartialEq, Eq, Default)]
pub struct Password(String);

impl Password {
    pub(crate) fn new(text: &str) -> Self {
        Self(text.to_owned())
    }

    pub fn text(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str("(hidden)")
    }
}

/// Settings that all listeners share.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SecuritySettings {
    /// Whether ACLs decide what clients may do. Otherwise each may do everything.
    pub has_acls: bool,
    /// `security.enforce=false`: clients and nodes without TLS, authentication or a permission are only reported, not
    /// rejected. So a cluster can turn on security without an outage.
    pub reports_only: bool,
    /// Principals that may do everything, as in `User:admin`.
    pub(crate) super_users: BTreeSet<String>,
    /// Whether a resource without ACLs is open to everybody (`allow.everyone.if.no.acl.found`).
    pub allows_without_rules: bool,
    /// Users to create with these passwords if the cluster does not know them.
    pub first_users: BTreeMap<String, Password>,
}

/// A way to log in.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum SaslMechanism {
    Plain,
    ScramSha256,
    ScramSha512,
    OauthBearer,
}

impl SaslMechanism {
    const ALL: [Self; 4] = [Self::ScramSha512, Self::ScramSha256, Self::Plain, Self::OauthBearer];

    pub fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::ScramSha256 => "SCRAM-SHA-256",
            Self::ScramSha512 => "SCRAM-SHA-512",
            Self::OauthBearer => "OAUTHBEARER",
        }
    }
}

/// How the clients of a listener log in.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LoginSettings {
    /// The SASL mechanisms that clients may use (`sasl.enabled.mechanisms`).
    pub mechanisms: Vec<SaslMechanism>,
    /// Users that only this node knows, from `user_NAME="PASSWORD"` in a login configuration. They log in with PLAIN.
    pub users: BTreeMap<String, Password>,
    /// How tokens are checked, if clients may log in with them.
    pub tokens: Option<TokenSettings>,
    /// `connections.max.reauth.ms`: after this time a client has to log in again.
    pub session_times: BTreeMap<SaslMechanism, Duration>,
    /// Whether a client with a certificate need not log in.
    pub accepts_certificates: bool,
}

impl SecuritySettings {
    pub(super) fn read(given: &RawConfig) -> Result<Self, ConfigError> {
        let authorizer = AUTHORIZER_CLASS_NAME.get(&given.kafka);
        if let Some(class) = &authorizer
            && !is_kafkas(class)
        {
            return Err(ConfigError::BadValue(format!(
                "authorizer.class.name {class} cannot be loaded, because there is no JVM here; for ACLs use \
                 org.apache.kafka.metadata.authorizer.StandardAuthorizer"
            )));
        }

        let mut super_users = BTreeSet::new();
        for user in SUPER_USERS.get(&given.kafka).split(';').map(str::trim) {
            if !user.is_empty() {
                super_users.insert(super_user(user)?);
            }
        }
        let (admin, first_users) = given.first_users()?;
        super_users.extend(admin.map(|name| format!("User:{name}")));

        Ok(Self {
            has_acls: authorizer.is_some() || given.own.contains_key("tls.dir"),
            reports_only: !SECURITY_ENFORCE.get(&given.kafka),
            super_users,
            first_users,
            allows_without_rules: ALLOW_EVERYONE_IF_NO_ACL_FOUND.get(&given.kafka),
        })
    }

    /// Returns the listeners whose clients are administrators if they have no certificate.
    pub fn open_listeners<'a>(&self, listeners: &'a [KafkaListener]) -> impl Iterator<Item = &'a KafkaListener> {
        let is_open = self.has_acls && self.super_users.contains(ANONYMOUS);
        listeners.iter().filter(move |listener| is_open && listener.login.is_none() && !listener.needs_certificate())
    }

    /// Logs warnings about settings that let clients bypass ACLs.
    pub(super) fn log_warnings(&self, listeners: &[KafkaListener]) {
        for listener in self.open_listeners(listeners) {
            tracing::warn!(
                listener = listener.name,
                address = listener.bind,
                "every client that reaches this listener without a certificate is an administrator, because super.users contains \
                 User:ANONYMOUS; remove it there, or let clients of the listener log in"
            );
        }
    }
}

/// Parses one entry of `super.users`. White space is ignored; otherwise `User: bob` would look like an administrator
/// without being one.
fn super_user(text: &str) -> Result<String, ConfigError> {
    let wrong = |reason: &str| Err(ConfigError::BadValue(format!("super.users {text}: {reason}")));
    match text.split_once(':').map(|(kind, name)| (kind.trim(), name.trim())) {
        Some((_, name)) if name.contains(",User:") => wrong("separate users with a semicolon"),
        Some(("User", name)) if !name.is_empty() => Ok(format!("User:{name}")),
        _ => wrong("write User:NAME"),
    }
}

/// Reads how clients log in at a listener whose protocol begins with `SASL_`.
pub(super) fn login(given: &RawConfig, listener: &str, is_tls: bool) -> Result<LoginSettings, ConfigError> {
    let wrong = |reason: String| ConfigError::BadValue(format!("listener {listener}: {reason}"));
    let settings = OfListener::new(given, listener);
    let mechanisms = match SASL_ENABLED_MECHANISMS.if_set(&settings) {
        Some(names) => names.iter().map(|name| mechanism(name)).collect::<Result<Vec<_>, _>>().map_err(wrong)?,
        // A password that is readable on the network has to be asked for, and tokens need further settings.
        None if is_tls => vec![SaslMechanism::ScramSha512, SaslMechanism::ScramSha256, SaslMechanism::Plain],
        None => vec![SaslMechanism::ScramSha512, SaslMechanism::ScramSha256],
    };
    check_classes(&settings, &mechanisms).map_err(wrong)?;
    let users = if mechanisms.contains(&SaslMechanism::Plain) {
        plain_users(&login_modules(given, listener, SaslMechanism::Plain)?).map_err(wrong)?
    } else {
        BTreeMap::new()
    };
    let has_tokens = mechanisms.contains(&SaslMechanism::OauthBearer);
    let tokens = if has_tokens { Some(tokens(given, listener)?) } else { None };

    let mut session_times = BTreeMap::new();
    for &mechanism in &mechanisms {
        if let Some(time) = session_time(&settings, mechanism).map_err(wrong)? {
            session_times.insert(mechanism, time);
        }
    }
    Ok(LoginSettings { mechanisms, users, tokens, session_times, accepts_certificates: false })
}

/// Reads how clients log in at a listener of our own, with `tls.dir`: with a password or a certificate.
pub(super) fn login_of_node(given: &RawConfig, listener: &str) -> Result<LoginSettings, ConfigError> {
    Ok(LoginSettings { accepts_certificates: true, ..login(given, listener, true)? })
}

/// Returns after which time a client has to log in again, if ever.
fn session_time(settings: &OfListener<'_>, mechanism: SaslMechanism) -> Result<Option<Duration>, String> {
    match CONNECTIONS_MAX_REAUTH_MS.get(&settings.for_mechanism(mechanism)) {
        0 => Ok(None),
        ms @ 1.. => Ok(Some(Duration::from_millis(ms.unsigned_abs()))),
        ms => Err(format!("{CONNECTIONS_MAX_REAUTH_MS} {ms} is not a number of milliseconds")),
    }
}

fn mechanism(name: &str) -> Result<SaslMechanism, String> {
    let found = SaslMechanism::ALL.into_iter().find(|mechanism| mechanism.name().eq_ignore_ascii_case(name));
    found.ok_or_else(|| {
        let kerberos = if name.eq_ignore_ascii_case("GSSAPI") { " (Kerberos)" } else { "" };
        let known = SaslMechanism::ALL.map(SaslMechanism::name).join(", ");
        format!("sasl.enabled.mechanisms {name}{kerberos} is not supported: use {known}")
    })
}

/// Rejects settings that name custom Java classes. Kafka's own are accepted, because Highwater behaves like them.
fn check_classes(settings: &OfListener<'_>, mechanisms: &[SaslMechanism]) -> Result<(), String> {
    for &mechanism in mechanisms {
        let settings = settings.for_mechanism(mechanism);
        for setting in LOGIN_CLASSES {
            if let Some(class) = settings.text(setting)
                && !is_kafkas(&class)
            {
                let name = setting.name;
                return Err(format!("{name} {class} cannot be loaded, because there is no JVM here; remove it"));
            }
        }
    }
    Ok(())
}

pub(super) fn is_kafkas(class: &str) -> bool {
    KAFKAS_CLASSES.iter().any(|start| class.starts_with(start))
}

/// Returns the login modules of a listener for a mechanism: of `sasl.jaas.config`, or of the file that `KAFKA_OPTS` names.
pub(super) fn login_modules(
    given: &RawConfig,
    listener: &str,
    mechanism: SaslMechanism,
) -> Result<Vec<LoginModule>, ConfigError> {
    const KEY: &str = SASL_JAAS_CONFIG.name();
    let wrong = |what: &str, reason: String| ConfigError::BadValue(format!("listener {listener}: {what}: {reason}"));
    let settings = OfListener::new(given, listener).for_mechanism(mechanism);
    if let Some(text) = settings.secret(SASL_JAAS_CONFIG)? {
        return parse_modules(text.text()).map_err(|reason| wrong(KEY, reason));
    }

    let Some(path) = &given.foreign.login_file else { return Ok(Vec::new()) };
    let text = highwater_text::file::read(path);
    let text = text.map_err(|source| ConfigError::Unreadable { path: path.clone(), source })?;
    let file = path.display().to_string();
    let sections = [&format!("{}.KafkaServer", listener.to_lowercase()), "KafkaServer"];
    let modules = parse_section(&text, &sections).map_err(|reason| wrong(&file, reason))?.unwrap_or_default();

    // In such a file, Java would put its system properties in their place.
    for (key, value) in modules.iter().flat_map(|module| &module.options) {
        let is_used = key.starts_with(USER) || key.starts_with("ssl.");
        if is_used && has_placeholder(value) {
            let reason =
                format!("{key} has a placeholder, which is not replaced in this file: use {KEY} with config.providers");
            return Err(wrong(&file, reason));
        }
    }
    Ok(modules)
}

fn plain_users(modules: &[LoginModule]) -> Result<BTreeMap<String, Password>, String> {
    let mut users = BTreeMap::new();
    for module in modules {
        let class = &module.class;
        if !is_kafkas(class) && !class.starts_with("com.sun.") {
            return Err(format!("the login module {class} cannot be loaded, because there is no JVM here; remove it"));
        }
        if !class.ends_with(PLAIN_MODULE) {
            continue;
        }

        for (key, password) in &module.options {
            if let Some(name) = key.strip_prefix(USER) {
                users.insert(name.to_owned(), Password::new(password));
            }
        }
    }
    Ok(users)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn given(kafka: &[(&str, &str)]) -> RawConfig {
        let kafka = kafka.iter().map(|(key, value)| ((*key).to_owned(), (*value).to_owned())).collect();
        RawConfig { kafka, ..RawConfig::default() }
    }

    fn users(given: &RawConfig) -> Result<String, String> {
        let found = login(given, "SASL_SSL", true).map_err(|error| error.to_string())?;
        let shown = |(name, password): (&String, &Password)| format!("{name}:{}", password.text());
        Ok(found.users.iter().map(shown).collect::<Vec<_>>().join(" "))
    }

    #[test]
    fn users_of_a_login_configuration_belong_to_the_node() {
        let module = "org.apache.kafka.common.security.plain.PlainLoginModule required";
        let (all, own) =
            (format!("{module} user_a=\"1\";"), format!("{module} username=\"x\" password=\"y\" user_b=\"2\";"));
        let key = "listener.name.sasl_ssl.plain.sasl.jaas.config";
        assert_eq!(users(&given(&[("sasl.jaas.config", &all)])).as_deref(), Ok("a:1"));
        assert_eq!(users(&given(&[("sasl.jaas.config", &all), (key, &own)])).as_deref(), Ok("b:2"));
        assert_eq!(
            users(&given(&[("sasl.jaas.config", &all), ("sasl.enabled.mechanisms", "SCRAM-SHA-512")])).as_deref(),
            Ok("")
        );
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("jaas.conf");
        std::fs::write(&file, format!("Client {{ a.B required; }};\nKafkaServer {{\n{all}\n}};\n")).expect("writes");
        let options = format!("-Xmx1g \"-Djava.security.auth.login.config={}\" -Dx=y", file.display());
        let from_file =
            RawConfig::from_environment([("KAFKA_OPTS".to_owned(), options)].into_iter(), &[]).expect("good");
        assert_eq!(users(&from_file).as_deref(), Ok("a:1"));
        std::fs::remove_file(file).expect("removes");
        assert!(users(&from_file).expect_err("no file").contains("jaas.conf"));
    }

    #[test]
    fn a_login_that_cannot_work_is_rejected() {
        for (key, value, reason) in [
            ("sasl.enabled.mechanisms", "PLAIN,GSSAPI", "GSSAPI (Kerberos) is not supported: use SCRAM-SHA-512"),
            ("sasl.server.callback.handler.class", "com.example.Ldap", "com.example.Ldap cannot be loaded"),
            ("listener.name.sasl_ssl.plain.sasl.server.callback.handler.class", "a.B", "a.B cannot be loaded"),
            ("principal.builder.class", "a.B", "principal.builder.class a.B cannot be loaded"),
            ("sasl.jaas.config", "a.B required;", "the login module a.B cannot be loaded"),
            ("sasl.jaas.config", "a.B required", "sasl.jaas.config: a.B does not end with a semicolon"),
        ] {
            let error = users(&given(&[(key, value)])).expect_err(reason);
            assert!(error.starts_with("listener SASL_SSL: ") && error.contains(reason), "{error}");
        }
    }

    /// Kafka's own class for one mechanism hid a foreign one for the next.
    #[test]
    fn the_class_of_each_mechanism_is_checked() {
        let kafka = [
            ("listener.name.sasl_ssl.scram-sha-512.sasl.server.callback.handler.class", "org.apache.kafka.A"),
            ("listener.name.sasl_ssl.plain.sasl.server.callback.handler.class", "a.B"),
        ];
        assert!(users(&given(&kafka)).expect_err("a foreign class").contains("a.B cannot be loaded"));
    }

    #[test]
    fn passwords_in_clear_text_have_to_be_asked_for() {
        let mechanisms = |kafka: &[(&str, &str)]| login(&given(kafka), "A", false).expect("good").mechanisms;
        assert_eq!(mechanisms(&[]), [SaslMechanism::ScramSha512, SaslMechanism::ScramSha256]);
        assert_eq!(mechanisms(&[("sasl.enabled.mechanisms", "plain")]), [SaslMechanism::Plain]);
    }

    /// `User: bob` and a comma made no administrator, and nothing said so.
    #[test]
    fn super_users_are_meant_as_written_or_rejected() {
        let read = |kafka: &[(&str, &str)]| SecuritySettings::read(&given(kafka)).map_err(|error| error.to_string());
        let found = read(&[("super.users", " User: bob ;User:CN=a,O=b;"), ("allow.everyone.if.no.acl.found", "True")]);
        let found = found.expect("good");
        assert_eq!(found.super_users.iter().map(String::as_str).collect::<Vec<_>>(), ["User:CN=a,O=b", "User:bob"]);
        assert!(found.allows_without_rules && !found.has_acls);
        for (key, value, reason) in [
            ("super.users", "bob", "super.users bob: write User:NAME"),
            ("super.users", "User:a,User:b", "separate users with a semicolon"),
            ("authorizer.class.name", "com.example.Ranger", "com.example.Ranger cannot be loaded"),
        ] {
            let error = read(&[(key, value)]).expect_err(reason);
            assert!(error.contains(reason), "{error}");
        }
        for class in
            ["org.apache.kafka.metadata.authorizer.StandardAuthorizer", "kafka.security.authorizer.AclAuthorizer"]
        {
            assert!(read(&[("authorizer.class.name", class)]).expect("good").has_acls, "{class}");
        }
    }
}
