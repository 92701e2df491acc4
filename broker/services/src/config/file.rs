//! Reads configuration files: Highwater's in TOML, and Kafka's `server.properties`.

use std::collections::BTreeMap;
use std::path::Path;

use highwater_text::properties::{self, Property};

use super::{ConfigError, RawConfig};

/// Prefix of Kafka's settings in our own files.
const KAFKA: &str = "kafka.";

impl RawConfig {
    /// Reads a file: Java properties if its name ends in `.properties`, else TOML.
    pub fn from_file(path: &Path) -> Result<Self, ConfigError> {
        let text = highwater_text::file::read(path)
            .map_err(|source| ConfigError::Unreadable { path: path.to_owned(), source })?;
        if path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case("properties")) {
            return from_properties(path, &text);
        }
        let tables: toml::Table = toml::from_str(&text)
            .map_err(|error| ConfigError::NotToml { path: path.to_owned(), reason: toml_reason(&text, &error) })?;
        let mut given = Self::default();
        given.take_table("", tables);
        Ok(given)
    }

    /// Adds the settings of a TOML table, whose name is `above`. Nested tables and quoted names with dots mean the same
    /// setting.
    fn take_table(&mut self, above: &str, table: toml::Table) {
        for (key, value) in table {
            let key = format!("{above}{}", key.trim().to_lowercase());
            match (value, key.strip_prefix(KAFKA)) {
                (toml::Value::Table(below), _) => self.take_table(&format!("{key}."), below),
                (value, Some(kafkas)) => drop(self.kafka.insert(kafkas.to_owned(), text(value))),
                (value, None) => drop(self.own.insert(key, text(value))),
            }
        }
    }
}

fn text(value: toml::Value) -> String {
    match value {
        toml::Value::String(text) => text,
        toml::Value::Array(values) => values.into_iter().map(text).collect::<Vec<_>>().join(","),
        other => other.to_string(),
    }
}

/// Describes a TOML error without quoting the line, which may have a password.
fn toml_reason(text: &str, error: &toml::de::Error) -> String {
    let before = text.bytes().take(error.span().map_or(0, |span| span.start));
    let line = before.filter(|byte| *byte == b'\n').count() + 1;
    format!(
        "line {line} is not TOML: {}. A file in Kafka's format needs a name that ends in .properties",
        error.message()
    )
}

fn from_properties(path: &Path, text: &str) -> Result<RawConfig, ConfigError> {
    let all =
        properties::parse(text).map_err(|reason| ConfigError::BadValue(format!("{}: {reason}", path.display())))?;
    let last: BTreeMap<&str, &Property> = all.iter().map(|property| (property.key.as_str(), property)).collect();
    let mut given = RawConfig::default();
    for Property { line, key, value } in last.into_values().filter(|property| !property.value.is_empty()) {
        let written = if properties::is_name(key) { key.clone() } else { format!("{}:{line}", path.display()) };
        given.take_foreign(key, value, &written);
    }
    given.join_advertised();
    Ok(given)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(name: &str, text: &str) -> RawConfig {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join(name);
        std::fs::write(&path, text).expect("writes");
        RawConfig::from_file(&path).expect("reads")
    }

    /// `log.retention.ms = 5` without quotes was rejected as the unknown key `log`.
    #[test]
    fn kafkas_names_need_no_quotes() {
        let quoted = "[kafka]\n\"log.retention.ms\" = 5\n\"num.partitions\" = 3\n\"listeners\" = \"A://:1,B://:2\"\n";
        let plain =
            "\u{feff}[Kafka]\r\nlog.retention.ms = 5\r\nnum.partitions = 3\r\nlisteners = [\"A://:1\", \"B://:2\"]\r\n";
        assert_eq!(read("a.toml", quoted).kafka, read("b.toml", plain).kafka);
        let own = read("c.toml", "node.id = 7\n[cluster]\nnodes = [\"a\", \"b\"]\n").own;
        assert_eq!((own["node.id"].as_str(), own["cluster.nodes"].as_str()), ("7", "a,b"));
    }

    #[test]
    fn kafkas_properties_are_read() {
        let text = "# The broker\r\nbroker.id=0\r\nnum.partitions = 3\r\nlog.dirs: /data\r\n! no\r\n\
                    listeners=PLAINTEXT://:9092,\\\r\n    INSIDE://:9093\r\nzookeeper.connect=localhost:2181\r\nlog.dir=\r\n";
        let given = read("server.properties", text);
        let expected = [
            ("broker.id", "0"),
            ("listeners", "PLAINTEXT://:9092,INSIDE://:9093"),
            ("log.dirs", "/data"),
            ("num.partitions", "3"),
        ];
        assert_eq!(given.kafka.iter().map(|(key, value)| (key.as_str(), value.as_str())).collect::<Vec<_>>(), expected);
        assert!(given.foreign.is_present && given.foreign.cluster_signs.is_empty());
    }
}
