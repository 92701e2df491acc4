//! The name of a certificate's owner, as Java writes it and as ACLs for Apache Kafka contain it: `CN=orders,OU=shop,O=example`
//! (RFC 2253).

use std::fmt::Write;

use x509_cert::attr::AttributeTypeAndValue;
use x509_cert::der::Encode;
use x509_cert::name::RelativeDistinguishedName;

use crate::config::name_rules::NameRules;

/// The attributes that have a name in RFC 2253.
const NAMES: &[(&str, &str)] = &[
    ("2.5.4.3", "CN"),
    ("2.5.4.6", "C"),
    ("2.5.4.7", "L"),
    ("2.5.4.8", "ST"),
    ("2.5.4.9", "STREET"),
    ("2.5.4.10", "O"),
    ("2.5.4.11", "OU"),
    ("0.9.2342.19200300.100.1.1", "UID"),
    ("0.9.2342.19200300.100.1.25", "DC"),
];
/// The types of text that Java decodes: UTF-8, printable, T61, IA5, general and BMP.
const TEXTS: &[u8] = &[0x0c, 0x13, 0x14, 0x16, 0x1b, 0x1e];

/// Returns the principal of a client that has this certificate, as in `User:CN=orders`. A node's name stays as it is if no rule
/// fits, so that no rule locks out the administrator.
pub(crate) fn principal(certificate: &[u8], rules: &NameRules, is_of_node: bool) -> Result<String, String> {
    let name = owner_name(certificate).ok_or("the name in the certificate cannot be read")?;
    match rules.apply(&name) {
        Some(user) => Ok(format!("User:{user}")),
        None if is_of_node => Ok(format!("User:{name}")),
        None => Err(format!("no rule of ssl.principal.mapping.rules fits {name}")),
    }
}

/// Returns the name of a certificate's owner, or nothing if the certificate is damaged.
pub(crate) fn owner_name(certificate: &[u8]) -> Option<String> {
    let owner = highwater_keystore::owner(&certificate.into())?;
    // The most significant part comes first in the certificate, and last in the text.
    let parts: Option<Vec<String>> = owner.iter_rdn().map(relative_name).collect();
    let mut parts = parts?;
    parts.reverse();
    Some(parts.join(","))
}

/// Writes one relative distinguished name, which may have several attributes, as in `CN=a+UID=b`.
fn relative_name(attributes: &RelativeDistinguishedName) -> Option<String> {
    Some(attributes.iter().map(written).collect::<Option<Vec<_>>>()?.join("+"))
}

fn written(attribute: &AttributeTypeAndValue) -> Option<String> {
    let id = attribute.oid.to_string();
    let encoded = attribute.value.to_der().ok()?;
    match NAMES.iter().find(|(known, _)| *known == id) {
        Some((_, name)) if TEXTS.contains(encoded.first()?) => {
            Some(format!("{name}={}", escaped(&String::from_utf8_lossy(attribute.value.value()))))
        }
        found => {
            let mut text = format!("{}=#", found.map_or(id.as_str(), |(_, name)| name));
            for byte in encoded {
                let _written = write!(text, "{byte:02x}");
            }
            Some(text)
        }
    }
}

fn escaped(text: &str) -> String {
    let is_space = |sign: char| sign == ' ' || sign == '\r';
    let first = text.len() - text.trim_start_matches(is_space).len();
    let last = text.trim_end_matches(is_space).len();
    let mut escaped = String::with_capacity(text.len());
    for (at, sign) in text.char_indices() {
        match sign {
            '\0' => escaped.push_str("\\00"),
            _ => {
                if ",=+<>#;\"\\".contains(sign) || at < first || at >= last {
                    escaped.push('\\');
                }
                escaped.push(sign);
            }
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::CertificateDer;
    use rustls::pki_types::pem::PemObject;

    use super::*;

    /// Java 17 printed these names for certificates of OpenSSL and `keytool`.
    #[test]
    fn names_are_written_as_java_writes_them() {
        let dir = concat!(env!("CARGO_MANIFEST_DIR"), "/src/tls/testdata");
        let names = std::fs::read_to_string(format!("{dir}/names.txt")).expect("a list");
        let mut count = 0;
        for (file, expected) in names.lines().filter_map(|line| line.split_once(' ')) {
            let certificate = CertificateDer::from_pem_file(format!("{dir}/{file}.pem")).expect(file);
            assert_eq!(owner_name(&certificate).as_deref(), Some(expected), "{file}");
            for end in 0..certificate.len() {
                assert_eq!(owner_name(&certificate[..end]), None, "{file}: half a certificate");
            }
            count += 1;
        }
        assert_eq!(count, 11);
        let certificate = CertificateDer::from_pem_file(format!("{dir}/plain.pem")).expect("a certificate");
        let principal = |rules: &str| principal(&certificate, &NameRules::parse(rules).expect(rules), false);
        assert_eq!(principal("RULE:^CN=(.*?),.*$/$1/").as_deref(), Ok("User:orders"));
        assert!(principal("RULE:^OU=.*$/x/").expect_err("no rule").contains("fits CN=orders,OU=shop"));
    }
}
