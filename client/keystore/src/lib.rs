//! Reads certificates and private keys, for brokers and for clients: PEM, and key stores of the type PKCS#12, recognised by content.
//!
//! It opens no files, and knows no encryption of the past: those errors name the command that converts.

pub mod der;
mod elliptic;
mod encryption;
mod pkcs12;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};

pub use crate::elliptic::with_public_key;
use crate::encryption::DecryptError;
use crate::pkcs12::{Pkcs12, Pkcs12Error, decrypt_key};

/// How a Java key store of the old kind begins.
const JKS: [u8; 4] = [0xfe, 0xed, 0xfe, 0xed];
/// The tag of a sequence, with which PKCS#12 begins.
const DER_SEQUENCE: u8 = 0x30;

/// Certificates and keys: the content of a file, or text in a setting, where line breaks are often spaces or a literal `\n`.
#[derive(Clone, PartialEq, Eq)]
pub struct KeyStore(Vec<u8>);

/// The passwords of a key store and of the keys in it.
#[derive(Clone, Copy, Default)]
pub struct Passwords<'a> {
    /// `ssl.keystore.password` or `ssl.truststore.password`
    pub store: Option<&'a str>,
    /// `ssl.key.password`; keys in a key store have its password if there is none.
    pub key: Option<&'a str>,
}

impl KeyStore {
    /// Takes PEM or PKCS#12. Nothing is checked until it is used.
    pub fn new(bytes: impl Into<Vec<u8>>) -> Self {
        Self(bytes.into())
    }

    /// Returns the certificate that belongs to the key, followed by those that issued it.
    pub fn chain(&self, passwords: &Passwords<'_>) -> Result<Vec<CertificateDer<'static>>, String> {
        match self.pkcs12(passwords)? {
            Some(store) => some(store.chain()),
            None => self.pem_certificates(),
        }
    }

    /// Returns all certificates.
    pub fn certificates(&self, passwords: &Passwords<'_>) -> Result<Vec<CertificateDer<'static>>, String> {
        match self.pkcs12(passwords)? {
            Some(store) => some(store.certificates()),
            None => self.pem_certificates(),
        }
    }

    /// Returns the first private key.
    pub fn key(&self, passwords: &Passwords<'_>) -> Result<PrivateKeyDer<'static>, String> {
        const MISSING: &str = "there is no private key in it";
        if let Some(store) = self.pkcs12(passwords)? {
            return store.key().ok_or_else(|| MISSING.to_owned());
        }
        let lines = self.pem()?;
        if !lines.contains("ENCRYPTED") {
            return PrivateKeyDer::from_pem_slice(lines.as_bytes()).map_err(|error| format!("{MISSING}: {error}"));
        }
        let Some(password) = passwords.key else {
            return Err("the private key is encrypted; set ssl.key.password".to_owned());
        };
        let encrypted = encrypted_key(&lines).ok_or(Pkcs12Error::Decrypt(DecryptError::Algorithm));
        let key = encrypted.and_then(|key| decrypt_key(&key, password));
        key.map(|key| PrivatePkcs8KeyDer::from(key.to_vec()).into()).map_err(|error| match error {
            Pkcs12Error::Damaged => "the private key is damaged".to_owned(),
            Pkcs12Error::Decrypt(DecryptError::WrongPassword) => "ssl.key.password is wrong".to_owned(),
            Pkcs12Error::Decrypt(DecryptError::Algorithm) => {
                "the private key is encrypted in an old way; convert it with `openssl pkcs8 -topk8 -v2 aes256 -in FILE -out NEW_FILE`"
                    .to_owned()
            }
        })
    }

    /// Returns the text of a PEM file, with each marker and each line of Base64 on a line of its own.
    pub fn pem(&self) -> Result<String, String> {
        let text = highwater_text::file::decode(&self.0).map_err(|_| "it is neither PEM nor a PKCS#12 key store")?;
        Ok(in_lines(&text))
    }

    fn pem_certificates(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(self.pem()?.as_bytes()).collect();
        found.map_err(|error| format!("a certificate in it is damaged: {error}")).and_then(some)
    }

    /// Opens PKCS#12. Returns nothing if this is PEM.
    fn pkcs12(&self, passwords: &Passwords<'_>) -> Result<Option<Pkcs12>, String> {
        const CONVERT: &str =
            "convert it with `keytool -importkeystore -srckeystore FILE -destkeystore NEW_FILE -deststoretype PKCS12`";
        if self.0.starts_with(&JKS) {
            return Err(format!("it is a JKS key store, which is not supported; {CONVERT}"));
        }
        if self.0.first() != Some(&DER_SEQUENCE) {
            return Ok(None);
        }
        let password = passwords.store.unwrap_or_default();
        Pkcs12::read(&self.0, password, passwords.key.unwrap_or(password)).map(Some).map_err(|error| match error {
            Pkcs12Error::Damaged => "it is neither PEM nor a PKCS#12 key store".to_owned(),
            Pkcs12Error::Decrypt(DecryptError::WrongPassword) if passwords.store.is_none() => {
                "the key store has a password: set ssl.keystore.password, or ssl.truststore.password for a trust store"
                    .to_owned()
            }
            Pkcs12Error::Decrypt(DecryptError::WrongPassword) => "the password of the key store is wrong".to_owned(),
            Pkcs12Error::Decrypt(DecryptError::Algorithm) => {
                format!(
                    "the key store is encrypted in an old way, as Java did until version 15; {CONVERT}, of a newer Java"
                )
            }
        })
    }
}

fn some(found: Vec<CertificateDer<'static>>) -> Result<Vec<CertificateDer<'static>>, String> {
    if found.is_empty() { Err("there is no certificate in it".to_owned()) } else { Ok(found) }
}

/// Returns an encrypted key in the format PKCS#8. Keys of the older format are encrypted with MD5.
fn encrypted_key(lines: &str) -> Option<Vec<u8>> {
    let (_, key) = lines.split_once("-----BEGIN ENCRYPTED PRIVATE KEY-----")?;
    let (key, _) = key.split_once("-----END")?;
    STANDARD.decode(key.split_whitespace().collect::<String>()).ok()
}

/// Puts the markers of each section on lines of their own, and leaves out what is between sections.
fn in_lines(text: &str) -> String {
    let text = text.replace("\\n", "\n");
    let mut lines = String::with_capacity(text.len());
    let mut is_inside = false;
    for part in text.split("-----") {
        if part.starts_with("BEGIN ") || part.starts_with("END ") {
            is_inside = part.starts_with("BEGIN ");
            lines.push_str(&format!("-----{part}-----\n"));
        } else if is_inside {
            part.split_whitespace().for_each(|line| {
                lines.push_str(line);
                lines.push('\n');
            });
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn line_breaks_may_be_lost() {
        let expected = "-----BEGIN CERTIFICATE-----\nAAAA\nBBBB\n-----END CERTIFICATE-----\n";
        for text in [
            expected,
            "Bag Attributes\n a: b\n-----BEGIN CERTIFICATE-----\r\nAAAA\r\nBBBB\r\n-----END CERTIFICATE-----",
            "-----BEGIN CERTIFICATE----- AAAA BBBB -----END CERTIFICATE-----",
            "-----BEGIN CERTIFICATE-----\\nAAAA\\nBBBB\\n-----END CERTIFICATE-----\\n",
        ] {
            assert_eq!(in_lines(text), expected, "{text:?}");
        }
    }

    const DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/testdata");

    fn contents(file: &str) -> KeyStore {
        KeyStore::new(std::fs::read(format!("{DIR}/{file}")).expect(file))
    }

    fn passwords<'a>(store: &'a str, key: Option<&'a str>) -> Passwords<'a> {
        Passwords { store: Some(store), key }
    }

    /// Files of `keytool` and `openssl`, all with the same key and certificate, and the same CA.
    #[test]
    fn key_stores_of_java_and_openssl_are_read() {
        let plain = (contents("plain.pem"), Passwords::default());
        let expected = (plain.0.key(&plain.1).expect("a key"), plain.0.chain(&plain.1).expect("a chain"));
        assert_eq!(expected.1.len(), 2);
        for (file, key) in [
            ("keytool.jks", None),
            ("openssl.p12", None),
            ("openssl-sha512.p12", None),
            ("openssl-plain.p12", None),
            ("encrypted-aes256.pem", Some("changeit")),
            ("encrypted-aes128-sha1.pem", Some("changeit")),
        ] {
            let (store, passwords) = (contents(file), passwords("changeit", key));
            assert_eq!(store.key(&passwords).as_ref(), Ok(&expected.0), "{file}");
            assert_eq!(store.chain(&passwords).as_ref(), Ok(&expected.1), "{file}");
        }
        let trusted = contents("keytool-trust.jks").certificates(&passwords("changeit", None));
        assert_eq!(trusted.as_deref(), Ok(&expected.1[1..]));
    }

    /// `keytool -genkeypair -keyalg EC -groupname secp256r1` leaves out the public key.
    #[test]
    fn a_key_of_keytool_gets_its_public_key() {
        let (store, passwords) = (contents("keytool-ec.p12"), passwords("changeit", None));
        let (key, chain) = (store.key(&passwords).expect("a key"), store.chain(&passwords).expect("a chain"));
        assert!(rustls::crypto::ring::sign::any_ecdsa_type(&key).is_err());
        let key = with_public_key(key, &chain);
        assert!(rustls::crypto::ring::sign::any_ecdsa_type(&key).is_ok());
        assert_eq!(with_public_key(key.clone_key(), &chain), key, "it is complete");
    }

    #[test]
    fn an_unusable_key_store_names_the_reason() {
        let key = |file: &str, store: &str, key| contents(file).key(&passwords(store, key)).expect_err(file);
        for (found, reason) in [
            (key("keytool.jks", "wrong", None), "the password of the key store is wrong"),
            (key("keytool.jks", "changeit", Some("wrong")), "the password of the key store is wrong"),
            (key("encrypted-aes256.pem", "", None), "set ssl.key.password"),
            (key("encrypted-aes256.pem", "", Some("wrong")), "ssl.key.password is wrong"),
            (
                key("old.jks", "changeit", None),
                "it is a JKS key store, which is not supported; convert it with `keytool",
            ),
            (key("openssl-legacy.p12", "changeit", None), "encrypted in an old way"),
            (key("keytool-trust.jks", "changeit", None), "there is no private key in it"),
        ] {
            assert!(found.contains(reason), "{found}");
        }
    }

    /// Each cut and each changed byte gives an error or a key store, never a panic.
    #[test]
    fn a_damaged_key_store_is_an_error() {
        let KeyStore(whole) = contents("openssl-plain.p12");
        let passwords = passwords("changeit", None);
        for at in 0..whole.len() {
            assert!(KeyStore(whole[..at].to_vec()).key(&passwords).is_err(), "cut at {at}");
            let mut changed = whole.clone();
            changed[at] ^= 0x81;
            drop(KeyStore(changed).chain(&passwords));
        }
    }
}
