//! The settings of a client that logs in as a user.

use highwater_client::{Client, ScramMechanism};

use crate::connect::Connect;

/// A family of clients, by the names of their settings.
#[derive(clap::ValueEnum, Clone, Copy, Debug)]
pub(super) enum Style {
    /// Java: a file for `--command-config`, or properties of a producer or consumer.
    Java,
    /// librdkafka and what is built on it: kcat, and the clients of Confluent for other languages.
    Librdkafka,
}

impl Style {
    /// Returns one setting per line. How to connect is copied from this command.
    pub(super) fn settings(
        self,
        connect: &Connect,
        client: &Client,
        user: &str,
        password: &str,
        mechanism: ScramMechanism,
    ) -> String {
        let protocol = if client.has_tls() { "SASL_SSL" } else { "SASL_PLAINTEXT" };
        let ca = connect.ca_file().map(|file| std::path::absolute(&file).unwrap_or(file).display().to_string());

        let mut lines = vec![format!("bootstrap.servers={}", client.bootstrap().join(","))];
        match self {
            Self::Java => {
                lines.push(format!("security.protocol={protocol}"));
                if let Some(ca) = ca {
                    lines.push("ssl.truststore.type=PEM".to_owned());
                    lines.push(format!("ssl.truststore.location={}", escaped(&ca)));
                }
                let module = format!(
                    "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{}\" password=\"{}\";",
                    jaas_escaped(user),
                    jaas_escaped(password)
                );
                lines.push(format!("sasl.mechanism={mechanism}"));
                lines.push(format!("sasl.jaas.config={}", escaped(&module)));
            }
            Self::Librdkafka => {
                lines.push(format!("security.protocol={}", protocol.to_lowercase()));
                if let Some(ca) = ca {
                    lines.push(format!("ssl.ca.location={ca}"));
                }
                lines.push(format!("sasl.mechanisms={mechanism}"));
                lines.push(format!("sasl.username={user}"));
                lines.push(format!("sasl.password={password}"));
            }
        }
        lines.join("\n")
    }
}

/// Returns a value as it stands between the quotes of a JAAS setting.
fn jaas_escaped(value: &str) -> String {
    value.replace('\\', "\\\\").replace('"', "\\\"")
}

/// Returns a value as Java reads it from a properties file, which is in Latin-1 and has backslashes of its own.
fn escaped(value: &str) -> String {
    let mut text = String::new();
    for unit in value.encode_utf16() {
        match u8::try_from(unit) {
            Ok(b'\\') => text.push_str("\\\\"),
            Ok(byte) if byte.is_ascii() => text.push(char::from(byte)),
            _ => text.push_str(&format!("\\u{unit:04x}")),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::escaped;

    #[test]
    fn java_reads_what_was_written() {
        let value = "C:\\M\u{fc}ller \u{1f600}";
        let line = format!("a={}", escaped(value));
        assert_eq!(line, "a=C:\\\\M\\u00fcller \\ud83d\\ude00");
        assert_eq!(highwater_text::properties::parse(&line).expect("good")[0].value, value);
    }
}
