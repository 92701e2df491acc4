//! The client properties of a command: those in the file of `--command-config`, and those of `-X`.

use std::path::Path;

use highwater_client::internal::{javas_name, suggestion};
use highwater_client::{Client, ConsumerBuilder, ProducerBuilder};
use highwater_text::properties::{self, Property};
use highwater_text::providers::{self, Providers};

use crate::failure::Failure;
use crate::input;

/// The properties for logging in to the schema registry. Java clients use these names as they are; other clients prefix
/// them with `schema.registry.`.
const REGISTRY_LOGIN: [&str; 3] = ["basic.auth.credentials.source", "basic.auth.user.info", "bearer.auth.token"];

/// The property for a certificate revocation list. It is unsupported and rejected, because ignoring it could make the
/// command trust a revoked broker certificate.
const REVOCATION_LIST: &str = "ssl.crl.location";

/// Unsupported properties that cause a warning, because a user who sets them would expect different records or a
/// different connection.
const NOTABLE: [&str; 5] =
    ["interceptor.classes", "partitioner.class", "ssl.cipher.suites", "ssl.enabled.protocols", "transactional.id"];

/// Properties that the client knows, by Java's names and with their placeholders replaced. Later ones win.
#[derive(Clone, Default)]
pub(crate) struct ClientProperties {
    pub(crate) of_file: Vec<(String, String)>,
    pub(crate) of_flags: Vec<(String, String)>,
    /// The properties for the schema registry. Those from the file come first.
    pub(crate) of_registry: Vec<RegistryProperty>,
}

/// A property for the schema registry.
#[derive(Clone)]
pub(crate) struct RegistryProperty {
    /// The property's name, without the prefix `schema.registry.`.
    pub(crate) name: String,
    /// The value, or an error if a placeholder in it could not be resolved. The error fails only the commands that use
    /// the registry.
    pub(crate) value: Result<String, String>,
    pub(crate) is_flag: bool,
}

/// Prints only the property names, because the values may be passwords.
impl std::fmt::Debug for ClientProperties {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        to.debug_list().entries(self.all().map(|(key, _)| key)).finish()
    }
}

impl ClientProperties {
    /// Reads a file, and the arguments of `-X`.
    pub(crate) fn read(file: Option<&Path>, flags: &[String]) -> Result<Self, Failure> {
        let of_file = file.map(read_file).transpose()?.unwrap_or_default();
        let of_flags = flags.iter().map(|flag| parse_flag(flag)).collect::<Result<Vec<_>, _>>()?;

        let providers = Providers::new(of_file.iter().chain(&of_flags).map(|(key, value)| (key, value)));
        let mut of_registry = Vec::new();
        for (position, (key, value)) in of_file.iter().chain(&of_flags).enumerate() {
            if let Some(name) = name_for_registry(key) {
                let value = providers.resolve(key, value);
                let is_flag = position >= of_file.len();
                of_registry.push(RegistryProperty { name: name.to_owned(), value, is_flag });
            }
        }
        let of_file = resolve_known(of_file, &providers)?;
        let of_flags = resolve_known(of_flags, &providers)?;
        Ok(Self { of_file, of_flags, of_registry })
    }

    /// Returns all properties: first those from the file, then those from `-X` flags.
    pub(crate) fn all(&self) -> impl DoubleEndedIterator<Item = &(String, String)> {
        self.of_file.iter().chain(&self.of_flags)
    }

    /// Returns the value of a property, if it is set.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.all().rfind(|(key, _)| key == name).map(|(_, value)| value.as_str())
    }
}

/// Returns the properties that the client knows, with their placeholders replaced.
fn resolve_known(properties: Vec<(String, String)>, providers: &Providers) -> Result<Vec<(String, String)>, Failure> {
    let mut resolved = Vec::new();
    for (key, value) in properties {
        // A mirror takes the properties of tokens, and has to notice those that it cannot follow.
        if is_known(&key) || is_for_tokens(&key) {
            let value = providers.resolve(&key, &value).map_err(Failure::Usage)?;
            resolved.push((key, value));
        }
    }
    Ok(resolved)
}

/// Reads a client properties file. Unknown names are allowed, because Kafka's clients have more properties, but a name
/// that differs from a known one in a single letter is rejected as a typo.
fn read_file(file: &Path) -> Result<Vec<(String, String)>, Failure> {
    let wrong = |reason: String| Failure::Usage(format!("{}: {reason}", file.display()));
    let text = highwater_text::file::read(file).map_err(|error| input::unreadable(file, &error))?;
    let mut all = Vec::new();
    for Property { key, value, .. } in properties::parse(&text).map_err(wrong)? {
        let key = javas_name(&key);
        if !is_known(key)
            && let Some(meant) = known().find(|name| is_slip(key, name))
        {
            return Err(wrong(format!("unknown property {key}: did you mean {meant}?")));
        }
        if key == REVOCATION_LIST && !value.is_empty() {
            return Err(wrong(format!("{key} is not supported: to connect without that check, remove it")));
        }
        if NOTABLE.contains(&key) && !value.is_empty() {
            eprintln!("highwater: {}: {key} has no effect on this command", file.display());
        }
        all.push((key.to_owned(), value));
    }
    Ok(all)
}

fn parse_flag(flag: &str) -> Result<(String, String), Failure> {
    let (key, value) = properties::split_argument(flag).map_err(|reason| Failure::Usage(format!("-X {reason}")))?;
    let key = javas_name(key);
    if is_known(key) || providers::is_setting(key) || name_for_registry(key).is_some() {
        return Ok((key.to_owned(), value.to_owned()));
    }
    Err(unknown(key))
}

fn name_for_registry(key: &str) -> Option<&str> {
    match key.strip_prefix("schema.registry.") {
        Some(name) if name == "url" || name.starts_with("ssl.") && is_known(name) => Some(name),
        name => Some(name.unwrap_or(key)).filter(|name| REGISTRY_LOGIN.contains(name)),
    }
}

fn is_slip(key: &str, name: &str) -> bool {
    key.len().abs_diff(name.len()) <= 1 && suggestion::distance(&key.to_lowercase(), name) <= 1
}

fn known() -> impl Iterator<Item = &'static str> + Clone {
    [Client::properties(), ProducerBuilder::properties(), ConsumerBuilder::properties()].into_iter().flatten().copied()
}

fn is_for_tokens(key: &str) -> bool {
    ["sasl.oauthbearer.", "sasl.iam."].iter().any(|prefix| key.starts_with(prefix))
        || key.ends_with(".callback.handler.class")
}

fn is_known(key: &str) -> bool {
    known().any(|name| name == key)
}

fn unknown(key: &str) -> Failure {
    // What follows a space or a colon was meant as the value.
    let key = key.split([' ', ':']).next().unwrap_or_default();
    let mut meant = suggestion::nearest(key, known());
    if meant.is_none() {
        let prefix = format!("{key}.");
        meant = known().find(|name| name.starts_with(&prefix)).map(str::to_owned);
    }
    let hint = meant.map(|name| format!(": did you mean {name}?")).unwrap_or_default();
    Failure::Usage(format!("unknown property {key}{hint}"))
}
