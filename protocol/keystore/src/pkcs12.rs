//! Reads key stores of the type PKCS#12, which `keytool` has written since Java 9, also into files that end in `.jks`.

use p12_keystore::Pkcs12Archive;
use p12_keystore::error::Error;
use pkcs12::cms::content_info::ContentInfo;
use pkcs12::pfx::{Pfx, Version};
use pkcs12::{PKCS_12_PKCS8_KEY_BAG_OID, SafeBag};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use x509_cert::der::asn1::ObjectIdentifier;
use x509_cert::der::{self, Any, Decode, Encode, ErrorKind, Tag};

use crate::error::DecryptError;

/// The content type `data`, for a part of a PKCS#12 file that is not encrypted as a whole. Private keys are in such
/// parts, each encrypted separately.
const DATA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.7.1");

/// What a key store contains.
pub(crate) struct Pkcs12(Pkcs12Archive);

impl Pkcs12 {
    /// Reads and decrypts a PKCS#12 key store. Java encrypts the keys with the store's password, unless it is given a
    /// separate key password.
    ///
    /// The store's MAC is not verified. That would need the password even if nothing is encrypted, and anyone who can
    /// write the file could replace it with a PEM file, which has no MAC.
    pub(crate) fn read(bytes: &[u8], password: &str, key_password: &str) -> Result<Self, DecryptError> {
        let store = Pfx::from_der(bytes).map_err(|_| DecryptError::Damaged)?;
        let parts = Vec::<ContentInfo>::from_der(store.auth_safe.content.value()).map_err(|_| DecryptError::Damaged)?;
        let mut all = Pkcs12Archive::default();
        for part in parts {
            let password = if part.content_type == DATA { key_password } else { password };
            let part = decrypt(part, password)?;
            all.keys.extend(part.keys);
            all.certs.extend(part.certs);
        }
        Ok(Self(all))
    }

    /// Reads an `EncryptedPrivateKeyInfo` as the only entry of a key store.
    pub(crate) fn of_key(encrypted: &[u8], password: &str) -> Result<Self, DecryptError> {
        let entry = SafeBag { bag_id: PKCS_12_PKCS8_KEY_BAG_OID, bag_value: encrypted.to_vec(), bag_attributes: None };
        let part = data(&vec![entry]).map_err(|_| DecryptError::Damaged)?;
        decrypt(part, password).map(Self)
    }

    /// Returns the first private key.
    pub(crate) fn key(&self) -> Option<PrivateKeyDer<'static>> {
        self.0.keys.first().map(|entry| PrivatePkcs8KeyDer::from(entry.key.as_der().to_vec()).into())
    }

    /// Returns the certificate of the first private key, followed by those that issued it.
    pub(crate) fn chain(&self) -> Vec<CertificateDer<'static>> {
        let Pkcs12Archive { keys, certs, .. } = &self.0;
        let id = keys.first().and_then(|key| key.local_key_id.as_ref()).map(|id| &id.0);
        let own = certs.iter().find(|entry| id.is_some() && entry.local_key_id.as_ref() == id);

        let mut next = own.or(certs.first()).map(|entry| &entry.cert);
        let mut chain = Vec::new();
        while let Some(certificate) = next {
            chain.push(certificate);
            let mut others = certs.iter().map(|entry| &entry.cert).filter(|other| !chain.contains(other));
            next = others.find(|other| other.subject() == certificate.issuer());
        }
        chain.into_iter().map(|certificate| certificate.as_der().to_vec().into()).collect()
    }

    /// Returns all certificates.
    pub(crate) fn certificates(&self) -> Vec<CertificateDer<'static>> {
        self.0.certs.iter().map(|entry| entry.cert.as_der().to_vec().into()).collect()
    }
}

/// Decrypts one part as a key store of its own, because `p12-keystore` takes one password for a whole store.
fn decrypt(part: ContentInfo, password: &str) -> Result<Pkcs12Archive, DecryptError> {
    let auth_safe = data(&vec![part]).map_err(|_| DecryptError::Damaged)?;
    let store = Pfx { version: Version::V3, auth_safe, mac_data: None };
    let store = store.to_der().map_err(|_| DecryptError::Damaged)?;

    Pkcs12Archive::from_pkcs12(&store, password).map_err(|error| match error {
        Error::UnsupportedEncryptionScheme | Error::UnsupportedContentType => DecryptError::Algorithm,
        Error::DerError(error) if matches!(error.kind(), ErrorKind::OidUnknown { .. }) => DecryptError::Algorithm,
        Error::InvalidParameters => DecryptError::Rounds,
        // A wrong password leaves noise, which mostly has no padding, and else no structure.
        Error::UnpadError | Error::Pkcs5Error(_) | Error::DerError(_) | Error::InvalidPrivateKey => {
            DecryptError::WrongPassword
        }
        _ => DecryptError::Damaged,
    })
}

fn data(content: &impl Encode) -> der::Result<ContentInfo> {
    Ok(ContentInfo { content_type: DATA, content: Any::new(Tag::OctetString, content.to_der()?)? })
}
