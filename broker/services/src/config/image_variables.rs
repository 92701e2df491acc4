//! Variables that the scripts of Kafka's images turn into settings.

use std::path::{Path, PathBuf};

use super::RawConfig;
use super::first_users::{BROKER_PASSWORD, BROKER_USER, PASSWORDS, USERS};
use super::of_listener::find_setting;

/// Where Apache's and Confluent's images expect key stores, and files with their passwords.
const SECRETS: &str = "/etc/kafka/secrets";
/// Where Bitnami's image expects key stores: in its own directory, or in that of its volume.
const CERTIFICATES: [&str; 2] = ["/opt/bitnami/kafka/config/certs", "/bitnami/kafka/config/certs"];

/// Variables of Bitnami's image for TLS: a password for everything, the type of the files, and more.
const STORE_PASSWORD: &str = "KAFKA_CERTIFICATE_PASSWORD";
const STORE_TYPE: &str = "KAFKA_TLS_TYPE";
const TRUST_STORE: &str = "KAFKA_TLS_TRUSTSTORE_FILE";
const CLIENT_AUTH: &str = "KAFKA_TLS_CLIENT_AUTH";

/// The environment variables of Bitnami's image that do not map to a single Kafka setting.
pub(super) const OF_BITNAMI: &[&str] =
    &[USERS, PASSWORDS, BROKER_USER, BROKER_PASSWORD, STORE_PASSWORD, STORE_TYPE, TRUST_STORE, CLIENT_AUTH];

/// How clients may log in to Bitnami's image by default, also without TLS.
const MECHANISMS: &str = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";

/// Converts the name of a variable to that of a setting: `_` stands for a dot, `__` for `_`, `___` for `-`. The names of protocols,
/// which are often those of listeners, may be written as they are, as for Bitnami's image.
pub(super) fn setting_name(name: &str) -> String {
    let key = name.to_lowercase().replace("___", "-").replace("__", "\0").replace('_', ".").replace('\0', "_");
    if !key.starts_with("listener.name.") {
        return key;
    }
    let protocols = key.replacen("name.sasl.ssl.", "name.sasl_ssl.", 1);
    protocols.replacen("name.sasl.plaintext.", "name.sasl_plaintext.", 1).replace(".scram.sha.", ".scram-sha-")
}

/// Returns the value that a variable has for Kafka. Its images write it to a properties file, where a backslash protects a quotation
/// mark or the end of a line.
pub(super) fn property(value: &str) -> String {
    if !value.contains('\\') {
        return value.to_owned();
    }
    // Other line breaks, as in a private key, stay.
    let lines = value.replace('\r', "").replace("\\\n", "\0").replace('\n', "\\n").replace('\0', "\\\n");
    // With a broken escape, the backslashes can only be meant as they are.
    let parsed = highwater_text::properties::parse(&format!("value={lines}")).unwrap_or_default().pop();
    parsed.map_or_else(|| value.to_owned(), |property| property.value)
}

/// Returns the location of a key store that a variable names by its file alone.
pub(super) fn key_store(key: &str, value: &str) -> Option<(String, String)> {
    let store = key.strip_suffix(".filename")?;
    let location = format!("{store}.location");
    find_setting(&location).map(|_| (location, Path::new(SECRETS).join(value).display().to_string()))
}

/// Returns the secret that a variable gives as a file: `KAFKA_SSL_KEY_PASSWORD_FILE`, or `KAFKA_SSL_KEY_CREDENTIALS` for a file in the
/// image's own directory.
pub(super) fn secret_file(key: &str, value: &str) -> Option<(String, PathBuf)> {
    let (setting, path) = match (key.strip_suffix(".file"), key.strip_suffix(".credentials")) {
        (Some(setting), _) => (setting.to_owned(), PathBuf::from(value)),
        (_, Some(store)) => (format!("{store}.password"), Path::new(SECRETS).join(value)),
        _ => return None,
    };
    find_setting(&setting).filter(|def| def.is_sensitive()).map(|_| (setting, path))
}

fn value_of(variables: &[(String, String)], name: &str) -> Option<String> {
    let (_, value) = variables.iter().find(|(variable, _)| variable == name)?;
    Some(value.clone())
}

/// Returns the path of a file with certificates in Bitnami's image. The image's own directory wins over the volume.
fn certificate_file(name: &str) -> PathBuf {
    let [own, of_volume] = CERTIFICATES.map(|directory| Path::new(directory).join(name));
    if of_volume.exists() && !own.exists() { of_volume } else { own }
}

impl RawConfig {
    /// Applies the environment variables of Bitnami's image. Explicit settings take precedence.
    pub(super) fn take_bitnamis(&mut self, variables: &[(String, String)]) {
        for name in [USERS, PASSWORDS, BROKER_USER, BROKER_PASSWORD] {
            if let Some(value) = value_of(variables, name) {
                self.own.insert(name.to_owned(), value);
            }
            if let Some(file) = value_of(variables, &format!("{name}_FILE")) {
                self.secret_files.insert(name.to_owned(), file.into());
            }
        }
        if self.own.contains_key(USERS) {
            self.kafka.entry("sasl.enabled.mechanisms".to_owned()).or_insert_with(|| MECHANISMS.to_owned());
        }
        self.take_bitnamis_tls(variables);
    }

    fn take_bitnamis_tls(&mut self, variables: &[(String, String)]) {
        let password = value_of(variables, STORE_PASSWORD);
        let kind = value_of(variables, STORE_TYPE);
        if password.is_none() && kind.is_none() {
            return;
        }

        let is_pem = kind.is_some_and(|kind| kind.eq_ignore_ascii_case("PEM"));
        let trust_store = match value_of(variables, TRUST_STORE) {
            Some(path) => PathBuf::from(path),
            None if is_pem => certificate_file("kafka.truststore.pem"),
            None => certificate_file("kafka.truststore.jks"),
        };
        let trust_store = trust_store.exists().then(|| trust_store.display().to_string());
        let key_store = if is_pem { None } else { Some(certificate_file("kafka.keystore.jks").display().to_string()) };
        if is_pem && !self.kafka.contains_key("ssl.keystore.location") {
            for (key, name) in [("certificate.chain", "kafka.keystore.pem"), ("key", "kafka.keystore.key")] {
                self.secret_files.entry(format!("ssl.keystore.{key}")).or_insert_with(|| certificate_file(name));
            }
        }

        let client_auth = value_of(variables, CLIENT_AUTH).unwrap_or_else(|| "required".to_owned());
        for (key, value) in [
            ("ssl.keystore.location", key_store),
            ("ssl.truststore.location", trust_store),
            ("ssl.client.auth", Some(client_auth)),
            ("ssl.keystore.password", password.clone()),
            ("ssl.key.password", password.clone()),
            ("ssl.truststore.password", password),
        ] {
            if let Some(value) = value
                && !self.secret_files.contains_key(key)
            {
                self.kafka.entry(key.to_owned()).or_insert(value);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn given(variables: &[(&str, &str)]) -> RawConfig {
        let variables = variables.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned()));
        RawConfig::from_environment(variables, &[]).expect("good")
    }

    #[test]
    fn names_of_variables_stand_for_settings() {
        for (name, key) in [
            ("A_B__C___D", "a.b_c-d"),
            ("LISTENER_NAME_SASL__SSL_SSL_CLIENT_AUTH", "listener.name.sasl_ssl.ssl.client.auth"),
            ("LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH", "listener.name.sasl_ssl.ssl.client.auth"),
            (
                "LISTENER_NAME_SASL_PLAINTEXT_SCRAM_SHA_512_SASL_JAAS_CONFIG",
                "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config",
            ),
        ] {
            assert_eq!(setting_name(name), key);
        }
    }

    /// A login configuration on several lines was rejected.
    #[test]
    fn values_are_written_as_in_a_properties_file() {
        let config = "a.PlainLoginModule required \\\n  user_a=\\\"1\\\";";
        let given = given(&[("KAFKA_SASL_JAAS_CONFIG", config), ("KAFKA_SSL_KEYSTORE_KEY", "a\nb\\nc")]);
        assert_eq!(given.kafka["sasl.jaas.config"], "a.PlainLoginModule required user_a=\"1\";");
        assert_eq!(given.kafka["ssl.keystore.key"], "a\nb\nc");
    }

    #[test]
    fn key_stores_and_passwords_are_files_of_the_image() {
        let given = given(&[
            ("KAFKA_SSL_KEYSTORE_FILENAME", "kafka.keystore.jks"),
            ("KAFKA_SSL_KEYSTORE_CREDENTIALS", "keystore_creds"),
            ("KAFKA_SSL_KEY_PASSWORD_FILE", "/run/secrets/key"),
            ("HIGHWATER_KAFKA__SASL_JAAS_CONFIG_FILE", "jaas"),
            ("KAFKA_NUM_PARTITIONS_FILE", "no secret"),
        ]);
        assert_eq!(given.kafka["ssl.keystore.location"], "/etc/kafka/secrets/kafka.keystore.jks");
        let files: Vec<_> = given.secret_files.iter().map(|(key, file)| format!("{key}={}", file.display())).collect();
        assert_eq!(
            files,
            [
                "sasl.jaas.config=jaas",
                "ssl.key.password=/run/secrets/key",
                "ssl.keystore.password=/etc/kafka/secrets/keystore_creds"
            ]
        );
    }

    #[test]
    fn bitnamis_image_has_a_place_for_key_stores() {
        let java = given(&[(STORE_PASSWORD, "s3cret"), (STORE_TYPE, "JKS"), ("KAFKA_CFG_SSL_KEY_PASSWORD", "other")]);
        assert_eq!(java.kafka["ssl.keystore.location"], "/opt/bitnami/kafka/config/certs/kafka.keystore.jks");
        assert_eq!(
            (java.kafka["ssl.keystore.password"].as_str(), java.kafka["ssl.key.password"].as_str()),
            ("s3cret", "other")
        );
        assert_eq!(java.kafka["ssl.client.auth"], "required");
        let pem = given(&[(STORE_TYPE, "PEM"), (CLIENT_AUTH, "none")]);
        assert!(!pem.kafka.contains_key("ssl.keystore.location") && pem.kafka["ssl.client.auth"] == "none");
        assert_eq!(
            pem.secret_files["ssl.keystore.key"],
            Path::new("/opt/bitnami/kafka/config/certs/kafka.keystore.key")
        );
    }
}
