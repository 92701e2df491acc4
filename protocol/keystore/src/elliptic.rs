//! Completes private keys of elliptic curves: `keytool` leaves out the public key, which TLS libraries want to compare.

use pkcs8::der::asn1::OctetStringRef;
use pkcs8::der::{Decode, Encode};
use pkcs8::{ObjectIdentifier, PrivateKeyInfoRef};
use rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use sec1::EcPrivateKey;
use zeroize::Zeroizing;

use crate::certificate::Certificate;

const ELLIPTIC: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.2.1");

/// Adds the public key of the chain's first certificate to an elliptic-curve private key that lacks it. Other keys are
/// returned unchanged.
pub(crate) fn with_public_key(key: PrivateKeyDer<'static>, chain: &[CertificateDer<'_>]) -> PrivateKeyDer<'static> {
    let PrivateKeyDer::Pkcs8(key) = key else { return key };
    match chain.first().and_then(|certificate| completed(key.secret_pkcs8_der(), certificate)) {
        Some(completed) => PrivatePkcs8KeyDer::from(completed).into(),
        None => key.into(),
    }
}

/// Adds the certificate's public key to an elliptic-curve private key. Returns `None` if the key has one, or is of
/// another kind.
fn completed(key: &[u8], certificate: &[u8]) -> Option<Vec<u8>> {
    let outer = PrivateKeyInfoRef::from_der(key).ok().filter(|key| key.algorithm.oid == ELLIPTIC)?;
    let inner = EcPrivateKey::from_der(outer.private_key.as_bytes()).ok().filter(|key| key.public_key.is_none())?;
    let certificate = Certificate::read(certificate)?;
    let inner = EcPrivateKey { parameters: None, public_key: Some(certificate.public_key()), ..inner };
    let inner = Zeroizing::new(inner.to_der().ok()?);
    PrivateKeyInfoRef::new(outer.algorithm, OctetStringRef::new(&inner).ok()?).to_der().ok()
}
