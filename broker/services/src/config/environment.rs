//! Reads environment variables: Highwater's own, and those of Apache Kafka's images, so that compose files for these
//! images work unchanged.

use highwater_client::internal::suggestion::nearest;
use highwater_core::config::table;

use super::first_users::{ADMIN, ADMIN_PASSWORD};
use super::image_variables::{self, OF_BITNAMI};
use super::{ConfigError, RawConfig, keys, listeners};

const PREFIX: &str = "HIGHWATER_";
const KAFKA_PREFIX: &str = "HIGHWATER_KAFKA__";

/// Short names for the variables that are set most often.
const SHORT: &[(&str, &str)] = &[
    ("HIGHWATER_NODES", "cluster.nodes"),
    ("HIGHWATER_EXTERNAL", "node.external"),
    ("HIGHWATER_TLS", "tls.dir"),
    ("HIGHWATER_ADMIN", ADMIN),
    ("HIGHWATER_ADMIN_PASSWORD", ADMIN_PASSWORD),
];
const ADMIN_PASSWORD_FILE: &str = "HIGHWATER_ADMIN_PASSWORD_FILE";

/// The variable with the cluster id in Kafka's images, which counts as theirs although it does not begin with `KAFKA_`.
/// Conversely, `KAFKA_HOME` is not a setting: Highwater's image sets it for commands in compose files.
const CLUSTER: &str = "CLUSTER_ID";
const HOME: &str = "KAFKA_HOME";

impl RawConfig {
    /// Reads `HIGHWATER_NODE__DIR`, `HIGHWATER_KAFKA__NUM_PARTITIONS`, `KAFKA_NUM_PARTITIONS` and the like. Ignores
    /// empty variables. Rejects unknown variables that begin with `HIGHWATER_`, except `others`, which stand for flags.
    pub fn from_environment(
        variables: impl Iterator<Item = (String, String)>,
        others: &[String],
    ) -> Result<Self, ConfigError> {
        let variables = variables.map(|(name, value)| (name, value.trim().to_owned()));
        let (ours, rest): (Vec<_>, Vec<_>) =
            variables.filter(|(_, value)| !value.is_empty()).partition(|(name, _)| name.starts_with(PREFIX));
        let mut given = Self::default();
        for (name, value) in ours {
            // Clients read some of them, too.
            let is_short = SHORT.iter().any(|(short, _)| *short == name);
            if is_short || !others.contains(&name) && !is_set_by_kubernetes(&name, &value) {
                given.take_own(&name, value)?;
            }
        }

        for (name, value) in &rest {
            if name == HOME || is_of_bitnami(name) {
                continue;
            }
            if let Some(key) = name.strip_prefix("KAFKA_") {
                let key = image_variables::setting_name(key.strip_prefix("CFG_").unwrap_or(key));
                given.take_foreign(&key, &image_variables::property(value), name);
            } else if name == CLUSTER {
                given.take_foreign("", value, name);
            }
        }
        given.join_advertised();
        given.take_bitnamis(&rest);

        // Apache Kafka's and Confluent's images do the same.
        if let Some((_, advertised)) = rest.iter().find(|(name, _)| name == "KAFKA_ADVERTISED_LISTENERS") {
            let bound = listeners::bound_where_advertised(advertised);
            given.kafka.entry("listeners".to_owned()).or_insert(bound);
        }
        Ok(given)
    }

    fn take_own(&mut self, name: &str, value: String) -> Result<(), ConfigError> {
        if let Some((_, key)) = SHORT.iter().find(|(short, _)| *short == name) {
            self.own.insert((*key).to_owned(), value);
            return Ok(());
        }
        if name == ADMIN_PASSWORD_FILE {
            self.secret_files.insert(ADMIN_PASSWORD.to_owned(), value.into());
            return Ok(());
        }
        let Some((section, key)) = name.strip_prefix(PREFIX).and_then(|rest| rest.split_once("__")) else {
            return Err(ConfigError::UnknownVariable { name: name.to_owned(), suggestion: similar_variable(name) });
        };
        // Unknown keys are rejected later, for all sources together.
        let section = section.to_lowercase();
        let key = image_variables::setting_name(key);
        if section != "kafka" {
            self.own.insert(format!("{section}.{key}"), value);
        } else if let Some((setting, file)) = image_variables::secret_file(&key, &value) {
            self.secret_files.insert(setting, file);
        } else {
            self.kafka.insert(key, value);
        }
        Ok(())
    }
}

fn is_of_bitnami(name: &str) -> bool {
    OF_BITNAMI.contains(&name.strip_suffix("_FILE").unwrap_or(name))
}

/// Returns the variable that a misspelt name may stand for.
fn similar_variable(name: &str) -> Option<String> {
    let variables = known_variables();
    if let Some(same) = variables.iter().find(|known| bare_name(known) == bare_name(name)) {
        return Some(same.clone());
    }

    let unprefixed = variables.iter().map(|known| known.trim_start_matches(PREFIX));
    let similar = nearest(name.trim_start_matches(PREFIX), unprefixed)?;
    Some(format!("{PREFIX}{similar}"))
}

/// Returns the variables for our own keys and for Kafka's settings, the short ones first.
fn known_variables() -> Vec<String> {
    let mut variables: Vec<String> = SHORT.iter().map(|(short, _)| (*short).to_owned()).collect();
    for (section, key) in keys::all().filter_map(|key| key.name.split_once('.')) {
        variables.push(format!("{PREFIX}{section}__{}", key.replace('.', "_")).to_uppercase());
    }
    for def in table::BROKER.iter() {
        variables.push(format!("{KAFKA_PREFIX}{}", def.name.replace('.', "_").to_uppercase()));
    }
    variables
}

/// Returns the name of a variable without prefixes and underscores.
fn bare_name(name: &str) -> String {
    name.trim_start_matches(PREFIX).trim_start_matches("KAFKA_").replace('_', "")
}

/// Returns whether Kubernetes has set a variable for a Service whose name begins with "highwater".
fn is_set_by_kubernetes(name: &str, value: &str) -> bool {
    let rest = name.trim_start_matches("HIGHWATER");
    let is_address = ["tcp://", "udp://", "sctp://"].iter().any(|start| value.starts_with(start));
    let mut after_port = rest.split("_PORT_").skip(1);
    let has_port_number = after_port.any(|text| text.starts_with(|first: char| first.is_ascii_digit()));
    rest.starts_with("_PORT")
        || rest.starts_with("_SERVICE_")
        || rest.ends_with("_SERVICE_HOST")
        || rest.contains("_SERVICE_PORT")
        || is_address
        || has_port_number
}

#[cfg(test)]
mod tests {
    use super::*;

    fn given(pairs: &[(&str, &str)]) -> Result<RawConfig, ConfigError> {
        let variables = pairs.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        RawConfig::from_environment(variables, &["HIGHWATER_BOOTSTRAP".to_owned()])
    }

    #[test]
    fn every_spelling_sets_its_setting() {
        for (name, key) in [
            ("KAFKA_NUM_PARTITIONS", "num.partitions"),
            ("KAFKA_CFG_NUM_PARTITIONS", "num.partitions"),
            ("HIGHWATER_KAFKA__NUM_PARTITIONS", "num.partitions"),
            ("HIGHWATER_KAFKA__LISTENER_NAME_A__B_SSL_CLIENT_AUTH", "listener.name.a_b.ssl.client.auth"),
            ("KAFKA_LISTENER_NAME_SASL__SSL_PLAIN_SASL_JAAS_CONFIG", "listener.name.sasl_ssl.plain.sasl.jaas.config"),
            ("KAFKA_LOG_DIRS", "log.dirs"),
        ] {
            let given = given(&[(name, " 3\r")]).expect("good");
            assert_eq!(given.kafka.into_iter().collect::<Vec<_>>(), [(key.to_owned(), "3".to_owned())], "{name}");
        }
        for (name, key) in [
            ("HIGHWATER_NODES", "cluster.nodes"),
            ("HIGHWATER_NODE__DIR", "node.dir"),
            ("KAFKA_CREATE_TOPICS", "cluster.topics"),
        ] {
            let given = given(&[(name, "a"), ("HIGHWATER_EXTERNAL", " ")]).expect("good");
            assert_eq!(given.own.into_iter().collect::<Vec<_>>(), [(key.to_owned(), "a".to_owned())], "{name}");
        }
    }

    #[test]
    fn our_own_variables_override_those_of_kafkas_images() {
        let (ours, images) = (("HIGHWATER_KAFKA__NUM_PARTITIONS", "1"), ("KAFKA_NUM_PARTITIONS", "2"));
        for both in [[ours, images], [images, ours]] {
            assert_eq!(given(&both).expect("good").kafka["num.partitions"], "1");
        }
    }

    /// `HIGHWATER_NODE_ID` was ignored, so that every node was node 1.
    #[test]
    fn unknown_variables_of_our_own_are_rejected() {
        for (name, meant) in [
            ("HIGHWATER_NODE_ID", "HIGHWATER_NODE__ID"),
            ("HIGHWATER_NODE", "HIGHWATER_NODES"),
            ("HIGHWATER_ADVERTISED_LISTENERS", "HIGHWATER_KAFKA__ADVERTISED_LISTENERS"),
            ("HIGHWATER_LOG_LEVEL", "HIGHWATER_LOG__LEVEL"),
        ] {
            let error = given(&[(name, "1")]).expect_err(name).to_string();
            assert_eq!(error, format!("unknown environment variable {name}; did you mean {meant}?"));
        }
    }

    #[test]
    fn variables_of_kubernetes_and_of_flags_are_ignored() {
        let given = given(&[
            ("HIGHWATER_BOOTSTRAP", "a:9092"),
            ("HIGHWATER_PORT", "tcp://10.0.0.1:9092"),
            ("HIGHWATER_PORT_9092_TCP_ADDR", "10.0.0.1"),
            ("HIGHWATER_SERVICE_HOST", "10.0.0.1"),
            ("HIGHWATER_SERVICE_PORT_KAFKA", "9092"),
            ("HIGHWATER_ADMIN_SERVICE_HOST", "10.0.0.1"),
            ("HIGHWATER_ADMIN_PORT", "tcp://10.0.0.1:9092"),
            ("HIGHWATER_ADMIN_PORT_9092_TCP_PORT", "9092"),
        ]);
        let given = given.expect("no variable is rejected");
        assert!(given.own.is_empty() && given.kafka.is_empty());
    }

    #[test]
    fn a_broker_listens_on_the_ports_that_kafkas_images_use() {
        let listeners = |pairs: &[(&str, &str)]| given(pairs).expect("good").kafka.get("listeners").cloned();
        let advertised = ("KAFKA_ADVERTISED_LISTENERS", "INSIDE://kafka:29092,OUTSIDE://localhost:9092");
        assert_eq!(listeners(&[advertised]).as_deref(), Some("INSIDE://0.0.0.0:29092,OUTSIDE://0.0.0.0:9092"));
        assert_eq!(listeners(&[advertised, ("KAFKA_LISTENERS", "A://:1")]).as_deref(), Some("A://:1"));
        // Bitnami's image listens on 9092 by default.
        assert_eq!(listeners(&[("KAFKA_CFG_ADVERTISED_LISTENERS", "PLAINTEXT://localhost:29092")]), None);
        let old = given(&[("KAFKA_ADVERTISED_HOST_NAME", "kafka"), ("KAFKA_ADVERTISED_PORT", "9093")]).expect("good");
        assert_eq!(old.kafka["advertised.listeners"], "PLAINTEXT://kafka:9093");
    }
}
