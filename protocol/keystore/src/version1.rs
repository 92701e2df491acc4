//! Lets `webpki` check certificates of X.509 version 1, which `openssl x509 -req` writes before OpenSSL 3.2.
//!
//! Such a certificate is one of version 3 without extensions and without the version. `webpki` gets it with the version, and its
//! signature is verified over the bytes without. So the same code checks chains, dates and revocations of all versions.

use rustls::pki_types::{AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm};
use x509_cert::der::asn1::AnyRef;
use x509_cert::der::{Decode, Encode, Tag};

use crate::certificate::Certificate;

/// The first field of a certificate of version 3.
const VERSION_3: [u8; 5] = [0xa0, 3, 2, 1, 2];

/// A certificate of version 1, written as version 3.
#[derive(Debug)]
pub(crate) struct Upgraded {
    pub(crate) certificate: CertificateDer<'static>,
    /// The signed part of a version 1 certificate with a version field added, which is what `webpki` is given.
    shown: Vec<u8>,
    signed: Vec<u8>,
}

/// Returns a certificate in a form from which `webpki` can read the key and the names. A version 1 certificate is
/// rewritten as version 3, and others are unchanged.
pub(crate) fn readable<'a>(certificate: &'a CertificateDer<'_>) -> CertificateDer<'a> {
    Upgraded::new(certificate).map_or_else(|| certificate.as_ref().into(), |upgraded| upgraded.certificate)
}

impl Upgraded {
    /// Rewrites a certificate of version 1 as version 3. Returns `None` for other versions.
    pub(crate) fn new(encoded: &[u8]) -> Option<Self> {
        let [signed, algorithm, signature] = Vec::<AnyRef<'_>>::from_der(encoded).ok()?.try_into().ok()?;
        if signed.value().starts_with(&VERSION_3) || !Certificate::read(encoded)?.is_version_1() {
            return None;
        }
        let fields = [&VERSION_3, signed.value()].concat();
        let shown = AnyRef::new(Tag::Sequence, &fields).ok()?;
        let certificate = vec![shown, algorithm, signature].to_der().ok()?.into();
        Some(Self { certificate, shown: shown.to_der().ok()?, signed: signed.to_der().ok()? })
    }

    /// Wraps a signature algorithm so that it verifies this certificate against its original bytes, and others as
    /// usual.
    pub(crate) fn adapt<'a>(&'a self, algorithm: &'a dyn SignatureVerificationAlgorithm) -> Adapted<'a> {
        Adapted { upgraded: self, algorithm }
    }
}

#[derive(Debug)]
pub(crate) struct Adapted<'a> {
    upgraded: &'a Upgraded,
    algorithm: &'a dyn SignatureVerificationAlgorithm,
}

impl SignatureVerificationAlgorithm for Adapted<'_> {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let Upgraded { shown, signed, .. } = self.upgraded;
        self.algorithm.verify_signature(key, if message == shown { signed } else { message }, signature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.algorithm.signature_alg_id()
    }
}
