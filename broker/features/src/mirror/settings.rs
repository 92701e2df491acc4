//! The settings of a mirror: their names and defaults, which of them are secret, and how a request changes them.

use highwater_core::config::Settings;
use highwater_core::controller::mirrors::{Mirror, USER_GROUPS};
use highwater_protocol::message::alter_mirrors_request::AlteredMirrorSetting;
use highwater_protocol::message::describe_mirrors_response::MirrorSetting;

use super::filter::Filter;
use crate::mirror::service::{REGISTRY, SOURCE};

/// The name prefixes of the internal topics of brokers and their tools. `__` alone is not enough, because application
/// topics may begin with it too, as the offset topics of Kafka Connect often do.
const OF_THE_CLUSTER: [&str; 10] = [
    "__cluster_metadata",
    "__consumer_offsets",
    "__remote_log_metadata",
    "__share_group_state",
    "__transaction_state",
    "__amazon_msk_",
    "__CruiseControl",
    "__KafkaCruiseControl",
    "__redpanda",
    "__strimzi",
];

/// The setting that makes a mirror of some topics copy the ACLs of all topics. Mirrors of older releases lack it, and
/// behave as if it were set.
pub const ALL_ACLS: &str = "all-acls";

/// The mirror's own settings and their defaults, as opposed to the properties of its Kafka and registry clients.
const OWN: [(&str, Option<&str>); 11] = [
    (SOURCE, None),
    (REGISTRY, None),
    ("topics", Some(".*")),
    ("groups", Some(".*")),
    ("from", None),
    ("rate", None),
    ("tier", Some("false")),
    ("acls", Some("true")),
    (ALL_ACLS, None),
    ("quotas", Some("true")),
    (USER_GROUPS, None),
];

/// The allowed client properties of a mirror that are not secret. None of them names a file, because nodes read no
/// files on behalf of clients.
const PUBLIC_PROPERTIES: [&str; 13] = [
    "source.security.protocol",
    "source.sasl.mechanism",
    "source.sasl.username",
    "source.sasl.oauthbearer.token.endpoint.url",
    "source.sasl.oauthbearer.client.id",
    "source.sasl.oauthbearer.scope",
    "source.sasl.iam.region",
    "source.ssl.ca.pem",
    "source.ssl.certificate.pem",
    "source.ssl.endpoint.identification.algorithm",
    "registry.ssl.ca.pem",
    "registry.ssl.certificate.pem",
    "registry.ssl.endpoint.identification.algorithm",
];
const SECRET_PROPERTIES: [&str; 9] = [
    "source.sasl.oauthbearer.client.secret",
    "source.sasl.password",
    "source.sasl.jaas.config",
    "source.ssl.key.pem",
    "source.ssl.key.password",
    "registry.basic.auth.user.info",
    "registry.bearer.auth.token",
    "registry.ssl.key.pem",
    "registry.ssl.key.password",
];

/// What a mirror copies.
pub struct MirrorSettings {
    pub(super) topics: Filter,
    pub(super) groups: Filter,
    asks_for_all_acls: bool,
    /// The time at which copying begins, in ms since 1970: each partition starts at its first record of this time or
    /// later.
    pub from_ms: Option<i64>,
    /// The bytes that one node may fetch in a second.
    pub(crate) rate: Option<i64>,
    pub(crate) is_tiered: bool,
    pub(crate) copies_acls: bool,
    pub(crate) copies_quotas: bool,
}

impl MirrorSettings {
    pub(super) fn parse(given: &Settings) -> Result<Self, String> {
        // The controller reads this one itself.
        if given.contains_key(USER_GROUPS) {
            parse_switch(given, USER_GROUPS)?;
        }
        Ok(Self {
            topics: parse_filter(given, "topics")?,
            groups: parse_filter(given, "groups")?,
            from_ms: parse_number(given, "from", 0, "a time in ms since 1970")?,
            rate: parse_number(given, "rate", 1024, "bytes per second, at least 1024")?,
            is_tiered: parse_switch(given, "tier")?,
            copies_acls: parse_switch(given, "acls")?,
            asks_for_all_acls: !given.contains_key(ALL_ACLS) || parse_switch(given, ALL_ACLS)?,
            copies_quotas: parse_switch(given, "quotas")?,
        })
    }

    /// Whether the mirror copies only the ACLs of its own topics.
    pub(super) fn narrows_rights(&self) -> bool {
        !self.asks_for_all_acls && !self.topics.matches_all()
    }

    pub fn wants_topic(&self, name: &str) -> bool {
        !OF_THE_CLUSTER.iter().any(|start| name.starts_with(start)) && name != "_schemas" && self.topics.matches(name)
    }

    /// Returns the patterns of `topics` that match none of these names.
    pub(crate) fn unmatched_patterns<'a>(&self, names: impl Iterator<Item = &'a str>) -> Vec<String> {
        self.topics.unmatched(names)
    }

    pub(crate) fn wants_group(&self, id: &str) -> bool {
        self.groups.matches(id)
    }
}

/// Whether a mirror of some topics copies all ACLs, only because an older release has created it.
pub fn copies_all_acls_unasked(mirror: &Mirror) -> bool {
    if mirror.is_promoted || mirror.settings.contains_key(ALL_ACLS) {
        return false;
    }
    MirrorSettings::parse(&mirror.settings).is_ok_and(|settings| settings.copies_acls && !settings.topics.matches_all())
}

fn parse_filter(given: &Settings, name: &str) -> Result<Filter, String> {
    let text = value_in_force(given, name).unwrap_or_default();
    Filter::parse(text).map_err(|why| format!("{name}: {why}"))
}

fn parse_number(given: &Settings, name: &str, least: i64, form: &str) -> Result<Option<i64>, String> {
    let Some(text) = value_in_force(given, name) else { return Ok(None) };
    match text.parse() {
        Ok(number) if number >= least => Ok(Some(number)),
        _ => Err(wrong_form(name, text, form)),
    }
}

fn parse_switch(given: &Settings, name: &str) -> Result<bool, String> {
    let text = value_in_force(given, name).unwrap_or_default();
    text.to_ascii_lowercase().parse().map_err(|_| wrong_form(name, text, "true or false"))
}

fn wrong_form(name: &str, text: &str, form: &str) -> String {
    format!("{name}={text:.100}: write {form}")
}

fn value_in_force<'a>(given: &'a Settings, name: &str) -> Option<&'a str> {
    if let Some(value) = given.get(name) {
        return Some(value);
    }
    let (_, default) = OWN.iter().find(|(own, _)| *own == name)?;
    *default
}

/// Returns the properties for [`SOURCE`] or [`REGISTRY`], without their prefix.
pub(super) fn properties<'a>(mirror: &'a Mirror, side: &'a str) -> impl Iterator<Item = (&'a str, &'a str)> {
    let all = mirror.settings.iter().chain(&mirror.secrets);
    all.filter_map(move |(name, value)| Some((name.strip_prefix(side)?.strip_prefix('.')?, value.as_str())))
}

/// Returns the part of a name before its first dot, such as [`SOURCE`].
pub fn side_of(name: &str) -> &str {
    name.split_once('.').map_or(name, |(side, _)| side)
}

/// Changes the settings of a mirror, and returns the names of those that differ now. [`super::Source::new`] checks the values.
pub fn change(mirror: &mut Mirror, changes: &[AlteredMirrorSetting]) -> Result<Vec<String>, String> {
    let mut named = Vec::new();
    let mut changed = Vec::new();
    for AlteredMirrorSetting { name, value } in changes {
        let name = known_name(name).ok_or_else(|| unknown(name))?;
        if named.contains(&name) {
            return Err(format!("{name} is given twice: name it once"));
        }
        named.push(name);

        let old_setting = mirror.settings.remove(name);
        let old_secret = mirror.secrets.remove(name);
        let old = old_setting.or(old_secret);
        let new = match value {
            Some(value) => Some(store(mirror, name, value)?),
            None if name == ALL_ACLS => Some(store(mirror, name, "false")?),
            None => None,
        };

        // A request must not show whether it has guessed a secret.
        if new != old.as_deref() || mirror.secrets.contains_key(name) {
            changed.push(name.to_owned());
        }
    }

    // Otherwise a client could have the nodes send a secret, which it may not read, to a host of its own.
    for secret in mirror.secrets.keys() {
        let side = side_of(secret);
        let is_affected = changed.iter().any(|name| side_of(name) == side && !is_secret(name));
        if is_affected && !named.contains(&secret.as_str()) {
            return Err(format!("a change of the way to the {side} needs {secret} again: add it"));
        }
    }
    Ok(changed)
}

/// Stores the value of a mirror setting, among the secrets if it is secret. Returns the value as it was stored, which
/// may be trimmed.
fn store<'a>(mirror: &mut Mirror, name: &str, value: &'a str) -> Result<&'a str, String> {
    // The file of a certificate may have its key, too.
    if is_secret(name) || (value.contains("PRIVATE KEY") && name.ends_with(".pem")) {
        mirror.secrets.insert(name.to_owned(), value.to_owned());
        return Ok(value);
    }
    if [SOURCE, REGISTRY].contains(&name) && value.contains('@') {
        return Err(format!(
            "the address of the {name} is shown to others, so it must have no login: give that separately"
        ));
    }
    let value = value.trim_start_matches('\u{feff}').trim();
    mirror.settings.insert(name.to_owned(), value.to_owned());
    Ok(value)
}

fn is_secret(name: &str) -> bool {
    SECRET_PROPERTIES.contains(&name)
}

fn known_name(given: &str) -> Option<&'static str> {
    let mut names = OWN.into_iter().map(|(name, _)| name).chain(PUBLIC_PROPERTIES).chain(SECRET_PROPERTIES);
    names.find(|name| name.eq_ignore_ascii_case(given.trim()))
}

/// Returns the error for an unknown setting. It quotes only the name, since a whole line with a secret may have been
/// given.
fn unknown(name: &str) -> String {
    let name = name.trim();
    let end = name.find(|character: char| !character.is_ascii_alphanumeric() && !"._-".contains(character));
    let shown = &name[..end.unwrap_or(name.len())];
    let advice = if shown.ends_with(".location") {
        "nodes read no files for a client, so give the text as ssl.ca.pem, ssl.certificate.pem or ssl.key.pem"
    } else {
        "see `highwater mirror create --help`"
    };
    format!("a mirror has no setting {shown:.100}: {advice}")
}

/// Returns a change of mirror settings with secret values hidden, for the audit log.
pub fn without_secrets(AlteredMirrorSetting { name, value }: &AlteredMirrorSetting) -> String {
    let Some(name) = known_name(name) else { return "(unknown)".to_owned() };
    match value {
        Some(value) if is_secret(name) || name.ends_with(".pem") || value.contains('@') => format!("{name}=(hidden)"),
        Some(value) => format!("{name}={value:.1000}"),
        None => name.to_owned(),
    }
}

/// Returns all settings in force, without the values of secret ones.
pub fn describe(mirror: &Mirror) -> Vec<MirrorSetting> {
    let mut all = Vec::new();
    for (name, value) in &mirror.settings {
        all.push(MirrorSetting { name: name.clone(), value: Some(value.clone()), is_default: false, is_secret: false });
    }
    for name in mirror.secrets.keys() {
        all.push(MirrorSetting { name: name.clone(), value: None, is_default: false, is_secret: true });
    }
    for (name, default) in OWN {
        if default.is_some() && !mirror.settings.contains_key(name) {
            let value = default.map(str::to_owned);
            all.push(MirrorSetting { name: name.to_owned(), value, is_default: true, is_secret: false });
        }
    }
    all.sort_by(|left, right| left.name.cmp(&right.name));
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    fn changes(pairs: &[(&str, &str)]) -> Vec<AlteredMirrorSetting> {
        let value = |value: &str| Some(value.to_owned()).filter(|value| value != "null");
        pairs.iter().map(|(name, text)| AlteredMirrorSetting { name: (*name).to_owned(), value: value(text) }).collect()
    }

    fn mirror() -> Mirror {
        let mut mirror = Mirror::default();
        let given = [(" Source", " a:1\r\n"), ("source.sasl.password", " hidden "), ("registry", "http://a")];
        change(&mut mirror, &changes(&given)).expect("good settings");
        mirror
    }

    #[test]
    fn a_secret_does_not_follow_a_change_of_its_address() {
        for name in ["source", "source.sasl.mechanism", "source.ssl.ca.pem"] {
            let error = change(&mut mirror(), &changes(&[(name, "b")])).expect_err(name);
            assert!(error.contains("needs source.sasl.password again"), "{error}");
            for password in ["new", "null"] {
                assert!(change(&mut mirror(), &changes(&[(name, "b"), ("source.sasl.password", password)])).is_ok());
            }
        }
        let others = changes(&[("source", "a:1"), ("registry", "http://b"), ("rate", "2048")]);
        assert_eq!(change(&mut mirror(), &others), Ok(vec!["registry".to_owned(), "rate".to_owned()]));
    }

    #[test]
    fn secrets_are_never_shown() {
        assert_eq!(mirror().secrets["source.sasl.password"], " hidden ");
        for pair in [
            ("source", "kafka://a:hidden@b"),
            ("registry", "http://a:hidden@b"),
            ("registry.ssl.certificate.pem", "-----BEGIN PRIVATE KEY-----\nhidden"),
            ("source.sasl.password=hidden", ""),
            ("source.sasl.pasword", "hidden"),
        ] {
            let (mut mirror, changes) = (mirror(), changes(&[pair]));
            let outcome = change(&mut mirror, &changes);
            let logged = without_secrets(&changes[0]).replace("(hidden)", "");
            let shown = format!("{outcome:?} {:?} {logged}", describe(&mirror));
            assert!(!shown.contains("hidden"), "{shown}");
        }
    }

    #[test]
    fn a_wrong_value_is_named() {
        for (name, value, expected) in [
            ("rate", "10MB", "rate=10MB: write bytes per second"),
            ("rate", "0", "rate=0: write bytes per second"),
            ("from", "-1", "from=-1: write a time"),
            ("acls", "no", "acls=no: write true or false"),
            ("groups", "*", "groups: * is not a regular expression"),
        ] {
            let error =
                MirrorSettings::parse(&Settings::from([(name.to_owned(), value.to_owned())])).err().expect(value);
            assert!(error.starts_with(expected), "{error}");
        }
    }
}
