//! Joins a private key and its certificates for TLS.

use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use rustls::{Error, InconsistentKeys};

use crate::certificate::Certificate;
use crate::elliptic::with_public_key;
use crate::version1::readable;

/// Combines a certificate chain and its private key for use in TLS handshakes. Fails with an explanation if the key is
/// weak or unsupported, or does not belong to the first certificate.
pub fn certified_key(
    chain: Vec<CertificateDer<'static>>,
    key: PrivateKeyDer<'static>,
    provider: &CryptoProvider,
) -> Result<CertifiedKey, String> {
    let first = chain.first().ok_or("there is no certificate for the key")?;
    if let Some(weakness) = Certificate::read(first).and_then(|certificate| certificate.weak_key()) {
        return Err(format!("the certificate {weakness}"));
    }
    let key = provider.key_provider.load_private_key(with_public_key(key, &chain)).map_err(|_| {
        "the key is damaged, or of a kind that is not supported: use RSA with 2048 to 4096 bits, EC with P-256 or P-384, or Ed25519"
    })?;
    match CertifiedKey::new(vec![readable(first).into_owned()], key.clone()).keys_match() {
        Err(Error::InconsistentKeys(InconsistentKeys::KeyMismatch)) => {
            Err("the key does not belong to the certificate, which has to be the first of its chain".to_owned())
        }
        // Whether it can read the certificate is up to the other side.
        _ => Ok(CertifiedKey::new(chain, key)),
    }
}
