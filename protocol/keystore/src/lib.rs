//! Reads and checks what proves who somebody is, for brokers and for clients: certificates, private keys and tokens.
//!
//! Files are PEM, DER or key stores of the type PKCS#12, recognised by content. It opens no files, and reads no clock. Errors
//! about formats that it does not know name the command that converts them.

mod certificate;
mod elliptic;
mod encryption;
mod error;
mod pkcs12;
mod server;
mod signing;
#[cfg(feature = "tokens")]
pub mod tokens;
mod trust;
mod version1;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};

use crate::certificate::Certificate;
pub use crate::certificate::{expiry, owner, validity_period};
use crate::encryption::decrypt_key;
use crate::error::DecryptError;
use crate::pkcs12::Pkcs12;
pub use crate::server::{Expected, ServerVerifier};
pub use crate::signing::certified_key;
pub use crate::trust::{Flaw, Purpose, Trust};

/// How Java's own kinds of key stores begin.
const JAVA_STORES: [([u8; 4], &str); 2] = [([0xfe, 0xed, 0xfe, 0xed], "JKS"), ([0xce; 4], "JCEKS")];
/// The tag of a sequence, with which everything in DER begins.
const DER_SEQUENCE: u8 = 0x30;
/// The BER length byte for an indefinite length, where a marker ends the value.
const BER_OPEN_LENGTH: u8 = 0x80;
const UNKNOWN_FORMAT: &str = "it is neither PEM nor a PKCS#12 key store";

/// Certificates and keys: the content of a file, or text in a setting, where line breaks are often spaces or a literal `\n`.
#[derive(Clone, PartialEq, Eq)]
pub struct KeyStore(Vec<u8>);

/// The passwords of a key store and of the keys in it.
#[derive(Clone, Copy, Default)]
pub struct Passwords<'a> {
    /// The store's password (`ssl.keystore.password` or `ssl.truststore.password`).
    pub store: Option<&'a str>,
    /// `ssl.key.password`; keys in a key store have its password if there is none.
    pub key: Option<&'a str>,
}

impl KeyStore {
    /// Wraps bytes in PEM, DER or PKCS#12 format. They are not validated until they are used.
    pub fn new(bytes: impl Into<Vec<u8>>) -> Self {
        Self(bytes.into())
    }

    /// Returns the certificate that belongs to the key, followed by those that issued it.
    pub fn chain(&self, passwords: &Passwords<'_>) -> Result<Vec<CertificateDer<'static>>, String> {
        match self.pkcs12(passwords)? {
            Some(store) => at_least_one(store.chain()),
            None => self.plain_certificates(),
        }
    }

    /// Returns all certificates.
    pub fn certificates(&self, passwords: &Passwords<'_>) -> Result<Vec<CertificateDer<'static>>, String> {
        match self.pkcs12(passwords)? {
            Some(store) => at_least_one(store.certificates()),
            None => self.plain_certificates(),
        }
    }

    /// Returns the first private key.
    pub fn key(&self, passwords: &Passwords<'_>) -> Result<PrivateKeyDer<'static>, String> {
        const MISSING: &str = "there is no private key in it";
        if let Some(store) = self.pkcs12(passwords)? {
            return store.key().ok_or_else(|| MISSING.to_owned());
        }
        if let Some(key) = self.der_key() {
            return Ok(key.clone_key());
        }

        let lines = self.pem()?;
        if !lines.contains("ENCRYPTED") {
            return PrivateKeyDer::from_pem_slice(lines.as_bytes()).map_err(|error| format!("{MISSING}: {error}"));
        }

        let Some(password) = passwords.key else {
            return Err("the private key is encrypted; set ssl.key.password".to_owned());
        };
        let key = encrypted_key(&lines).and_then(|key| decrypt_key(&key, password));
        let convert = "convert it with `openssl pkcs8 -topk8 -v2 aes256 -in FILE -out NEW_FILE`";
        key.map_err(|error| match error {
            DecryptError::Damaged => "the private key is damaged".to_owned(),
            DecryptError::WrongPassword => "ssl.key.password is wrong".to_owned(),
            DecryptError::Algorithm => format!("the private key is encrypted in an old way; {convert}"),
            DecryptError::Rounds => format!("deriving a key from its password would take too long; {convert}"),
        })
    }

    /// Returns the text of a PEM file, with each marker and each line of Base64 on a line of its own.
    pub fn pem(&self) -> Result<String, String> {
        let text = highwater_text::file::decode_ascii(&self.0).map_err(|_| UNKNOWN_FORMAT.to_owned())?;
        Ok(in_lines(&text))
    }

    fn der_key(&self) -> Option<PrivateKeyDer<'_>> {
        // This looks only at the first bytes, in which a damaged key store is like a key in PKCS#8.
        let key = PrivateKeyDer::try_from(self.0.as_slice()).ok()?;
        if matches!(key, PrivateKeyDer::Pkcs8(_)) && pkcs8::PrivateKeyInfoRef::try_from(self.0.as_slice()).is_err() {
            return None;
        }
        Some(key)
    }

    /// Whether the content is PEM, or one certificate or key in DER.
    fn is_der_or_pem(&self) -> bool {
        Certificate::read(&self.0).is_some()
            || self.der_key().is_some()
            || self.pem().is_ok_and(|lines| !lines.is_empty())
    }

    /// Returns the certificates of a file that is no key store.
    fn plain_certificates(&self) -> Result<Vec<CertificateDer<'static>>, String> {
        if Certificate::read(&self.0).is_some() {
            return Ok(vec![self.0.clone().into()]);
        }
        let lines = self.pem()?;
        let certificates: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(lines.as_bytes()).collect();
        let certificates = certificates.map_err(|error| format!("a certificate in it is damaged: {error}"))?;
        at_least_one(certificates).map_err(|missing| match lines.lines().next() {
            Some("-----BEGIN PKCS7-----") => {
                format!("{missing}; convert it with `openssl pkcs7 -print_certs -in FILE`")
            }
            Some("-----BEGIN TRUSTED CERTIFICATE-----") => {
                format!("{missing}; convert it with `openssl x509 -in FILE`")
            }
            Some("-----BEGIN CERTIFICATE REQUEST-----") => format!("{missing}, only a request: let a CA sign it"),
            _ => missing,
        })
    }

    /// Opens PKCS#12. Returns nothing if this is PEM, or one certificate or key in DER.
    fn pkcs12(&self, passwords: &Passwords<'_>) -> Result<Option<Pkcs12>, String> {
        const CONVERT: &str =
            "convert it with `keytool -importkeystore -srckeystore FILE -destkeystore NEW_FILE -deststoretype PKCS12`";
        if let Some((_, kind)) = JAVA_STORES.iter().find(|(start, _)| self.0.starts_with(start)) {
            return Err(format!("it is a {kind} key store, which is not supported; {CONVERT}"));
        }
        if self.0.first() != Some(&DER_SEQUENCE) {
            return Ok(None);
        }

        let password = passwords.store.unwrap_or_default();
        let key_password = passwords.key.unwrap_or(password);
        let reason = match Pkcs12::read(&self.0, password, key_password) {
            Ok(store) => return Ok(Some(store)),
            Err(DecryptError::Damaged) if self.is_der_or_pem() => return Ok(None),
            Err(DecryptError::Damaged) if self.0.get(1) == Some(&BER_OPEN_LENGTH) => {
                format!("the key store is in BER, as Bouncy Castle and Firefox write it; {CONVERT}")
            }
            Err(DecryptError::Damaged) => UNKNOWN_FORMAT.to_owned(),
            Err(DecryptError::WrongPassword) if passwords.store.is_none() => {
                "the key store has a password: set ssl.keystore.password, or ssl.truststore.password for a trust store"
                    .to_owned()
            }
            Err(DecryptError::WrongPassword) => "the password of the key store is wrong".to_owned(),
            Err(DecryptError::Algorithm) => {
                format!("the key store is not encrypted with AES, Triple DES or RC2 with 40 bits; {CONVERT}")
            }
            Err(DecryptError::Rounds) => {
                format!("deriving a key from its password would take more than a million rounds; {CONVERT}")
            }
        };
        Err(reason)
    }
}

fn at_least_one(certificates: Vec<CertificateDer<'static>>) -> Result<Vec<CertificateDer<'static>>, String> {
    if certificates.is_empty() {
        return Err("there is no certificate in it".to_owned());
    }
    Ok(certificates)
}

/// Extracts the encrypted PKCS#8 key from PEM text. Fails for the older encrypted key format, which relies on MD5.
fn encrypted_key(lines: &str) -> Result<Vec<u8>, DecryptError> {
    let (_, key) = lines.split_once("-----BEGIN ENCRYPTED PRIVATE KEY-----").ok_or(DecryptError::Algorithm)?;
    let (key, _) = key.split_once("-----END").ok_or(DecryptError::Damaged)?;
    STANDARD.decode(key.split_whitespace().collect::<String>()).map_err(|_| DecryptError::Damaged)
}

/// Normalizes PEM text: puts each section's markers on their own lines, and drops the text between sections.
fn in_lines(text: &str) -> String {
    let text = text.replace("\\n", "\n");
    let mut lines = String::with_capacity(text.len());
    let mut is_inside = false;
    for part in text.split("-----") {
        if part.starts_with("BEGIN ") || part.starts_with("END ") {
            is_inside = part.starts_with("BEGIN ");
            lines.push_str(&format!("-----{part}-----\n"));
        } else if is_inside {
            for line in part.split_whitespace() {
                lines.push_str(line);
                lines.push('\n');
            }
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use rustls::crypto::CryptoProvider;

    use super::*;
    use crate::elliptic::with_public_key;

    #[allow(
        deprecated,
        reason = "`ring` has no post-quantum key exchange; the alternative, aws-lc, is a large C build"
    )]
    pub(crate) fn provider() -> CryptoProvider {
        rustls::crypto::ring::default_provider()
    }

    /// Returns a chain that `testdata/foreign/create` wrote.
    pub(crate) fn foreign(name: &str) -> Vec<CertificateDer<'static>> {
        contents(&format!("foreign/{name}.pem")).chain(&Passwords::default()).expect(name)
    }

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

    /// Files of `keytool`, `openssl` and the Go library of cert-manager, all with the same key and certificate, and the same CA.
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
            ("openssl-legacy.p12", None),
            ("keytool-8.p12", None),
            ("cert-manager.p12", None),
            ("encrypted-sha1-3des.pem", Some("changeit")),
            ("encrypted-des3.pem", Some("changeit")),
            ("encrypted-aes256.pem", Some("changeit")),
            ("encrypted-aes128-sha1.pem", Some("changeit")),
        ] {
            let (store, passwords) = (contents(file), passwords("changeit", key));
            assert_eq!(store.key(&passwords).as_ref(), Ok(&expected.0), "{file}");
            assert_eq!(store.chain(&passwords).as_ref(), Ok(&expected.1), "{file}");
        }
        for (file, password) in
            [("keytool-trust.jks", "changeit"), ("cert-manager-trust.p12", "changeit"), ("trust-manager.p12", "")]
        {
            let trusted = contents(file).certificates(&passwords(password, None));
            assert_eq!(trusted.as_deref(), Ok(&expected.1[1..]), "{file}");
        }
    }

    /// PowerShell redirects output as UTF-16, OpenSSL prints names in Latin-1, and `keytool -exportcert` writes DER.
    #[test]
    fn the_encoding_of_a_file_does_not_matter() {
        let (plain, none) = (contents("plain.pem"), Passwords::default());
        let (key, chain) = (plain.key(&none).expect("a key"), plain.chain(&none).expect("a chain"));
        let text = format!("\u{feff}{}", plain.pem().expect("PEM").replace('\n', "\r\n"));
        for bytes in [
            text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            [b"0 s:O = M\xfcller\n", text.as_bytes()].concat(),
        ] {
            let store = KeyStore::new(bytes);
            assert_eq!((store.key(&none).as_ref(), store.chain(&none).as_ref()), (Ok(&key), Ok(&chain)));
        }
        assert_eq!(KeyStore::new(chain[1].as_ref()).certificates(&none).as_deref(), Ok(&chain[1..]));
        assert_eq!(KeyStore::new(key.secret_der()).key(&none).as_ref(), Ok(&key));
        assert_eq!(contents("openssl-plain.p12").certificates(&none), Ok(chain), "its checksum needs no password");
    }

    #[test]
    fn an_unusable_key_names_the_reason() {
        for (certificate, key, reason) in [
            ("short", "short", "the certificate has an RSA key of 1024 bits, which can be broken"),
            ("version1", "pinned", "the key does not belong to the certificate"),
        ] {
            let key = contents(&format!("foreign/{key}.pem")).key(&Passwords::default()).expect(key);
            let error = certified_key(foreign(certificate), key, &provider()).expect_err(reason);
            assert!(error.contains(reason), "{error}");
        }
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
            (key("openssl-legacy.p12", "wrong", None), "the password of the key store is wrong"),
            (key("encrypted-sha1-3des.pem", "", Some("wrong")), "ssl.key.password is wrong"),
            (key("encrypted-md5-des.pem", "", Some("changeit")), "encrypted in an old way; convert it"),
            (key("openssl-rc4.p12", "changeit", None), "is not encrypted with AES, Triple DES or RC2"),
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
