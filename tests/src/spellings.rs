//! Values for every setting, in the spellings that people and templates write.

use highwater_core::config::{ConfigDef, ConfigType};
use highwater_protocol::random::Random;

/// Valid values of settings that have no default, or whose default says little.
const SAMPLES: [(&str, &str); 17] = [
    ("advertised.listeners", "PLAINTEXT://broker.example:9092"),
    ("audit.events", "+login,+access"),
    ("authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    ("cleanup.policy", "compact,delete"),
    ("cluster.topics", "orders:1:1:compact"),
    ("errors.deadletterqueue.topic.name", "dlq.orders"),
    ("group.consumer.assignors", "range"),
    ("http.cors.origins", "https://shop.example"),
    ("http.hosts", "kafka.example"),
    ("log.level", "debug"),
    ("max.connections.per.ip.overrides", "[fd00::a]:5"),
    ("process.roles", "controller"),
    ("push.allow", "public:443"),
    ("remote.region", "eu-west-1"),
    ("share.auto.offset.reset", "earliest"),
    ("share.auto.offset.reset", "by_duration:PT1H"),
    ("super.users", "User:admin"),
];

/// Returns values of a setting in their canonical spelling: each word of a choice, its default, and samples.
pub fn plain_values(setting: &ConfigDef) -> Vec<&'static str> {
    let mut values = setting.words.to_vec();
    values.extend(setting.default.filter(|default| !default.is_empty() && !values.contains(default)));
    values.extend(SAMPLES.iter().filter(|(name, _)| *name == setting.name).map(|(_, value)| value));
    if values.is_empty() {
        values.push(if is_free_text(setting) { "word" } else { "2000" });
    }
    values
}

/// Whether a setting takes text that is not one of some fixed words, such as a path or a name.
pub fn is_free_text(setting: &ConfigDef) -> bool {
    let texts = [ConfigType::Text, ConfigType::List, ConfigType::Class, ConfigType::Password];
    texts.contains(&setting.kind) && setting.words.is_empty()
}

/// Returns a value with white space around it, and in other letter cases.
pub fn respelled(plain: &str, random: &mut Random) -> Vec<String> {
    let mut padded = |value: &str| {
        let spaces = [" ", "  ", "\t"];
        format!("{}{value}{}", spaces[random.index(spaces.len())], spaces[random.index(spaces.len())])
    };
    let (first, rest) = plain.split_at(1);
    let capitalized = first.to_uppercase() + rest;
    let mut values = vec![padded(plain)];
    if capitalized != plain {
        values.push(padded(&capitalized));
    }

    let mixed = plain.chars().map(|letter| if random.below(2) == 0 { letter.to_ascii_uppercase() } else { letter });
    values.extend([mixed.collect(), capitalized, plain.to_uppercase(), plain.to_lowercase()]);
    values.retain(|value| value != plain);
    values
}
