//! Reads the fields of a certificate.

use std::time::Duration;

use rustls::pki_types::{CertificateDer, UnixTime};
use x509_cert::Version;
use x509_cert::certificate::{CertificateInner, Raw};
use x509_cert::der::asn1::{AnyRef, ObjectIdentifier, UintRef};
use x509_cert::der::{Decode, Tag};
use x509_cert::ext::pkix::BasicConstraints;
use x509_cert::name::Name;

const RSA: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.1");
const SHORTEST_RSA_BITS: usize = 2048;
/// Algorithms of signatures that can be forged, with their hash.
const FORGEABLE: [(ObjectIdentifier, &str); 5] = [
    (ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.4"), "MD5"),
    (ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.5"), "SHA-1"),
    (ObjectIdentifier::new_unwrap("1.3.14.3.2.29"), "SHA-1"),
    (ObjectIdentifier::new_unwrap("1.2.840.10045.4.1"), "SHA-1"),
    (ObjectIdentifier::new_unwrap("1.2.840.10040.4.3"), "SHA-1"),
];

/// Returns when a certificate expires.
pub fn expiry(certificate: &CertificateDer<'_>) -> Option<UnixTime> {
    Certificate::read(certificate).map(|certificate| certificate.validity().1)
}

/// Returns the time from the start of a certificate's validity to its end.
pub fn validity_period(certificate: &CertificateDer<'_>) -> Option<Duration> {
    let (first, last) = Certificate::read(certificate)?.validity();
    Some(Duration::from_secs(last.as_secs().saturating_sub(first.as_secs())))
}

/// Returns the subject name of a certificate. The rest of the certificate need not be valid.
pub fn owner(certificate: &CertificateDer<'_>) -> Option<Name> {
    let subject = webpki::anchor_from_trusted_cert(certificate).ok()?.subject;
    AnyRef::new(Tag::Sequence, &subject).ok()?.decode_as().ok()
}

/// A certificate of any version. Nothing of it is verified.
pub(crate) struct Certificate(CertificateInner<Raw>);

impl Certificate {
    pub(crate) fn read(encoded: &[u8]) -> Option<Self> {
        CertificateInner::from_der(encoded).ok().map(Self)
    }

    pub(crate) fn issuer(&self) -> &Name {
        self.0.tbs_certificate().issuer()
    }

    pub(crate) fn owner(&self) -> &Name {
        self.0.tbs_certificate().subject()
    }

    pub(crate) fn is_self_issued(&self) -> bool {
        self.issuer() == self.owner()
    }

    pub(crate) fn is_version_1(&self) -> bool {
        let fields = self.0.tbs_certificate();
        fields.version() == Version::V1 && fields.extensions().is_none()
    }

    /// Returns whether this is a CA certificate. X.509 version 1 has no field for that, so every self-issued version 1
    /// certificate counts as one, as in Java and OpenSSL.
    pub(crate) fn is_authority(&self) -> bool {
        match self.0.tbs_certificate().get_extension::<BasicConstraints>() {
            Ok(Some((_, constraints))) => constraints.ca,
            _ => self.is_version_1() && self.is_self_issued(),
        }
    }

    /// Returns the first and the last moment at which the certificate is valid.
    pub(crate) fn validity(&self) -> (UnixTime, UnixTime) {
        let validity = self.0.tbs_certificate().validity();
        let first = UnixTime::since_unix_epoch(validity.not_before.to_unix_duration());
        let last = UnixTime::since_unix_epoch(validity.not_after.to_unix_duration());
        (first, last)
    }

    pub(crate) fn public_key(&self) -> &[u8] {
        self.0.tbs_certificate().subject_public_key_info().subject_public_key.raw_bytes()
    }

    /// Says why the certificate's key is too short, if it is.
    pub(crate) fn weak_key(&self) -> Option<String> {
        if self.0.tbs_certificate().subject_public_key_info().algorithm.oid != RSA {
            return None;
        }
        let numbers = Vec::<UintRef<'_>>::from_der(self.public_key()).ok()?;
        let modulus = numbers.first()?.as_bytes();
        let bits = modulus.len() * 8;
        if bits >= SHORTEST_RSA_BITS {
            return None;
        }

        let advice = format!("create a new key of at least {SHORTEST_RSA_BITS} bits");
        Some(format!("has an RSA key of {bits} bits, which can be broken: {advice}"))
    }

    /// Says why the certificate's signature could be forged, if that is so.
    pub(crate) fn weak_signature(&self) -> Option<String> {
        let (_, hash) = FORGEABLE.iter().find(|(id, _)| *id == self.0.signature_algorithm().oid)?;
        Some(format!("is signed with {hash}, which can be forged: have it signed again with SHA-256"))
    }
}
