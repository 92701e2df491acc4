//! Decides whether a certificate is trusted: it is in the trust store itself, or a CA in the trust store has issued it.

use std::fmt;
use std::sync::Arc;

use rustls::client::danger::HandshakeSignatureValid;
use rustls::crypto::{CryptoProvider, WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use rustls::pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
use rustls::{
    CertificateError, DigitallySignedStruct, DistinguishedName, Error, OtherError, RootCertStore, SignatureScheme,
};
use webpki::{CertRevocationList, EndEntityCert, KeyUsage, RevocationOptionsBuilder, UnknownStatusPolicy};
use x509_cert::der::Encode;

use crate::certificate::Certificate;
use crate::version1::{Upgraded, readable};

/// The certificates of a trust store, and those that its CAs revoked.
#[derive(Debug)]
pub struct Trust {
    /// All certificates of the trust store. A peer that presents one of them is trusted directly, regardless of its
    /// issuer.
    given: Vec<CertificateDer<'static>>,
    /// The trust store's CA certificates, and the CAs of the system if those are trusted.
    roots: RootCertStore,
    has_system: bool,
    revoked: Vec<CertRevocationList<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
}

/// What a certificate has to be for, if it names its purposes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Purpose {
    /// The certificate has to allow server authentication.
    Server,
    /// The certificate may be for clients or for servers, because public CAs are phasing out client certificates.
    Any,
}

/// What is wrong with a certificate, if TLS has no code for it. It continues a sentence that begins with "the certificate".
#[derive(Debug)]
pub struct Flaw(String);

impl Trust {
    /// Trusts the certificates of a trust store.
    pub fn new(given: Vec<CertificateDer<'static>>, provider: &CryptoProvider) -> Result<Self, String> {
        let mut roots = RootCertStore::empty();
        for encoded in &given {
            // Else a client whose own certificate is trusted could issue one for any name.
            if Certificate::read(encoded).is_none_or(|certificate| certificate.is_authority()) {
                roots.add(encoded.clone()).map_err(|error| format!("a certificate in it is damaged: {error}"))?;
            }
        }
        let algorithms = provider.signature_verification_algorithms;
        Ok(Self { given, roots, has_system: false, revoked: Vec::new(), algorithms })
    }

    /// Trusts the CAs of the operating system, too.
    #[must_use]
    pub fn with_system(mut self, authorities: Vec<CertificateDer<'static>>) -> Self {
        self.roots.add_parsable_certificates(authorities);
        Self { has_system: true, ..self }
    }

    /// Adds certificate revocation lists, whose certificates are then rejected. Returns `None` if a list was not issued
    /// by a trusted CA.
    pub fn with_revoked(self, revoked: Vec<CertRevocationList<'static>>) -> Option<Self> {
        for list in &revoked {
            let is_trusted = self.roots.roots.iter().any(|root| root.subject.as_ref() == list.issuer());
            if !is_trusted {
                return None;
            }
        }
        Some(Self { revoked, ..self })
    }

    /// Whether no certificate is trusted.
    pub fn is_empty(&self) -> bool {
        self.given.is_empty() && self.roots.is_empty()
    }

    /// Returns the names of the acceptable issuers, which a server sends when it requests a client certificate. A Java
    /// client presents only a certificate that one of them has issued.
    pub fn issuers(&self) -> Vec<DistinguishedName> {
        let mut names = self.roots.subjects();
        for certificate in self.own_certificates() {
            let Ok(issuer) = certificate.issuer().to_der() else { continue };
            if names.iter().all(|name| name.as_ref() != issuer) {
                names.push(issuer.into());
            }
        }
        names
    }

    /// Checks everything but the name: that the certificate is trusted, strong enough, and valid now.
    pub fn verify(
        &self,
        presented: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
        purpose: Purpose,
    ) -> Result<(), Error> {
        if let Some(certificate) = Certificate::read(presented) {
            if let Some(weakness) = certificate.weak_key().or_else(|| certificate.weak_signature()) {
                return Err(Flaw(weakness).into());
            }
            if self.contains(presented) {
                return self.verify_known(presented, &certificate, now).map_err(to_tls_error);
            }
        }

        let verify = |usage| self.verify_chain(presented, intermediates, now, usage);
        let verified = match purpose {
            Purpose::Server => verify(KeyUsage::server_auth()),
            Purpose::Any => match verify(KeyUsage::client_auth()) {
                Err(webpki::Error::RequiredEkuNotFoundContext(_)) => verify(KeyUsage::server_auth()),
                verified => verified,
            },
        };
        verified.map_err(|error| self.explain(error, presented, intermediates))
    }

    /// Verifies that the other side of a handshake of TLS 1.2 has the key of its certificate.
    pub fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, &readable(certificate), signature, &self.algorithms)
    }

    /// Verifies that the other side of a TLS 1.3 handshake has the key of its certificate.
    pub fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, &readable(certificate), signature, &self.algorithms)
    }

    /// Returns the signature schemes that the TLS handshake checks support.
    pub fn schemes(&self) -> Vec<SignatureScheme> {
        self.algorithms.supported_schemes()
    }

    /// Returns whether the common name of a verified certificate may be trusted as a host name. It may not if public
    /// CAs are trusted, because they do not vouch for it, or if a CA has name constraints, because they are not checked
    /// against it. A certificate that is itself in the trust store always qualifies.
    pub(crate) fn vouches_for_common_name(
        &self,
        presented: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
    ) -> bool {
        if self.contains(presented) {
            return true;
        }
        if self.has_system {
            return false;
        }
        self.given.iter().all(has_no_name_constraints) && intermediates.iter().all(has_no_name_constraints)
    }

    fn contains(&self, certificate: &[u8]) -> bool {
        self.given.iter().any(|given| given.as_ref() == certificate)
    }

    /// Returns the certificates of the trust store that are not those of CAs.
    fn own_certificates(&self) -> impl Iterator<Item = Certificate> {
        let all = self.given.iter().filter_map(|encoded| Certificate::read(encoded));
        all.filter(|certificate| !certificate.is_authority())
    }

    /// Checks a certificate that is in the trust store, regardless of its issuer.
    fn verify_known(
        &self,
        encoded: &CertificateDer<'_>,
        certificate: &Certificate,
        time: UnixTime,
    ) -> Result<(), webpki::Error> {
        let (not_before, not_after) = certificate.validity();
        if time < not_before {
            return Err(webpki::Error::CertNotValidYet { time, not_before });
        }
        if time > not_after {
            return Err(webpki::Error::CertExpired { time, not_after });
        }

        let encoded = readable(encoded);
        let fields = EndEntityCert::try_from(&encoded)?;
        for list in self.revoked.iter().filter(|list| list.issuer() == fields.issuer()) {
            if list.find_serial(fields.serial())?.is_some() {
                return Err(webpki::Error::CertRevoked);
            }
        }
        Ok(())
    }

    fn verify_chain(
        &self,
        presented: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
        usage: KeyUsage,
    ) -> Result<(), webpki::Error> {
        // Without lists there is nothing to check. A CA without a list revoked nothing.
        let revoked: Vec<&CertRevocationList<'_>> = self.revoked.iter().collect();
        let revocation = RevocationOptionsBuilder::new(&revoked).ok();
        let revocation = revocation.map(|lists| lists.with_status_policy(UnknownStatusPolicy::Allow).build());
        let verify = |certificate: &CertificateDer<'_>, algorithms: &[&dyn SignatureVerificationAlgorithm]| {
            let certificate = EndEntityCert::try_from(certificate)?;
            let roots = &self.roots.roots;
            certificate.verify_for_usage(algorithms, roots, intermediates, now, usage, revocation, None).map(drop)
        };

        let Some(upgraded) = Upgraded::new(presented) else { return verify(presented, self.algorithms.all) };
        let adapted: Vec<_> = self.algorithms.all.iter().map(|algorithm| upgraded.adapt(*algorithm)).collect();
        let adapted: Vec<&dyn SignatureVerificationAlgorithm> =
            adapted.iter().map(|algorithm| algorithm as _).collect();
        verify(&upgraded.certificate, &adapted)
    }

    /// Looks for the cause of a failed check among the issuers of a certificate.
    fn explain(&self, error: webpki::Error, presented: &[u8], intermediates: &[CertificateDer<'_>]) -> Error {
        let Some(certificate) = Certificate::read(presented) else { return to_tls_error(error) };
        if certificate.is_self_issued() && matches!(error, webpki::Error::CaUsedAsEndEntity) {
            return CertificateError::UnknownIssuer.into();
        }
        let is_about_itself = matches!(
            error,
            webpki::Error::CertExpired { .. } | webpki::Error::CertNotValidYet { .. } | webpki::Error::CertRevoked
        );
        if is_about_itself || certificate.is_self_issued() {
            return to_tls_error(error);
        }

        let mut chain = vec![certificate];
        chain.extend(intermediates.iter().filter_map(|encoded| Certificate::read(encoded)));
        let mut trusted = Vec::new();
        for issuer in self.given.iter().filter_map(|encoded| Certificate::read(encoded)) {
            if chain.iter().any(|certificate| certificate.issuer() == issuer.owner()) {
                trusted.push(issuer);
            }
        }

        if let Some(weakness) = weakness_of(&chain, &trusted) {
            return Flaw(format!("is from a CA whose own certificate {weakness}")).into();
        }
        if !trusted.is_empty() && !trusted.iter().any(Certificate::is_authority) {
            let reason = "was issued with a trusted certificate that is not that of a CA: trust this one, too, or create a CA \
                          with basicConstraints=CA:TRUE";
            return Flaw(reason.to_owned()).into();
        }
        to_tls_error(error)
    }
}

fn has_no_name_constraints(certificate: &CertificateDer<'_>) -> bool {
    webpki::anchor_from_trusted_cert(certificate).is_ok_and(|anchor| anchor.name_constraints.is_none())
}

/// Says what is weak about the certificates that were presented, or about their trusted issuers.
fn weakness_of(chain: &[Certificate], trusted: &[Certificate]) -> Option<String> {
    // Nobody checks the signature of a root.
    let mut issued = chain.iter().filter(|certificate| !certificate.is_self_issued());
    if let Some(weakness) = issued.find_map(Certificate::weak_signature) {
        return Some(weakness);
    }
    chain.iter().chain(trusted).find_map(Certificate::weak_key)
}

/// Converts a `webpki` error into the `rustls` error that tells the other side what is wrong with its certificate.
fn to_tls_error(error: webpki::Error) -> Error {
    let flaw = |reason: &str| Flaw(reason.to_owned()).into();
    match error {
        webpki::Error::CertExpired { time, not_after } => CertificateError::ExpiredContext { time, not_after }.into(),
        webpki::Error::CertNotValidYet { time, not_before } => {
            CertificateError::NotValidYetContext { time, not_before }.into()
        }
        // The signature is wrong if another CA has the same name.
        webpki::Error::UnknownIssuer | webpki::Error::InvalidSignatureForPublicKey => {
            CertificateError::UnknownIssuer.into()
        }
        webpki::Error::CertRevoked => CertificateError::Revoked.into(),
        webpki::Error::CaUsedAsEndEntity => flaw("is that of a CA: use it to sign another one, or trust it itself"),
        webpki::Error::RequiredEkuNotFoundContext(_) => {
            flaw("is for another purpose: its extendedKeyUsage needs serverAuth, or clientAuth for a client")
        }
        webpki::Error::UnsupportedSignatureAlgorithmContext(_)
        | webpki::Error::UnsupportedSignatureAlgorithmForPublicKeyContext(_) => {
            flaw("has a signature that is not supported: use RSA, ECDSA with P-256 or P-384, or Ed25519")
        }
        other => flaw(&format!("is not valid: {other}")),
    }
}

impl Flaw {
    /// Returns the flaw that an error of TLS stands for, if it is one.
    pub fn of(error: &Error) -> Option<&Self> {
        match error {
            Error::InvalidCertificate(CertificateError::Other(OtherError(reason))) => reason.downcast_ref(),
            _ => None,
        }
    }
}

impl From<Flaw> for Error {
    fn from(flaw: Flaw) -> Self {
        CertificateError::Other(OtherError(Arc::new(flaw))).into()
    }
}

impl fmt::Display for Flaw {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        to.write_str(&self.0)
    }
}

impl std::error::Error for Flaw {}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::tests::{foreign, provider};

    fn trust(names: &[&str]) -> Trust {
        Trust::new(names.iter().map(|name| foreign(name).remove(0)).collect(), &provider()).expect("certificates")
    }

    fn verify(trust: &Trust, chain: &[CertificateDer<'_>], now: UnixTime) -> Result<(), String> {
        let verified = trust.verify(&chain[0], &chain[1..], now, Purpose::Any);
        verified.map_err(|error| Flaw::of(&error).map_or_else(|| format!("{error:?}"), Flaw::to_string))
    }

    /// Only certificates of version 3 from a CA were accepted, and every certificate in the trust store counted as a CA.
    #[test]
    fn a_certificate_is_trusted_itself_or_through_its_ca() {
        let trust = trust(&["ca", "old-ca", "short-ca", "self-signed", "keytool", "pinned", "sha1"]);
        for name in ["version1", "behind-intermediate", "of-old-ca", "self-signed", "keytool", "pinned"] {
            let chain = foreign(name);
            assert_eq!(verify(&trust, &chain, UnixTime::now()), Ok(()), "{name}");
            for (seconds, reason) in [(1, "NotValidYet"), (1 << 36, "Expired")] {
                let error = verify(&trust, &chain, UnixTime::since_unix_epoch(Duration::from_secs(seconds)));
                assert!(error.expect_err(name).contains(reason), "{name}");
            }
        }
        for (name, reason) in [
            ("other-ca", "UnknownIssuer"),
            ("beside-pinned", "UnknownIssuer"),
            ("of-pinned", "not that of a CA"),
            ("of-keytool", "not that of a CA"),
            ("of-version1", "is not valid"),
            ("sha1", "is signed with SHA-1, which can be forged"),
            ("behind-sha1", "is from a CA whose own certificate is signed with SHA-1"),
            ("short", "has an RSA key of 1024 bits"),
            ("of-short-ca", "is from a CA whose own certificate has an RSA key of 1024 bits"),
        ] {
            let error = verify(&trust, &foreign(name), UnixTime::now()).expect_err(name);
            assert!(error.contains(reason), "{name}: {error}");
        }
    }

    #[test]
    fn no_byte_of_a_certificate_of_version_1_can_be_changed() {
        let (trust, certificate) = (trust(&["ca"]), foreign("version1").remove(0));
        for at in 0..certificate.len() {
            let mut changed = certificate.to_vec();
            changed[at] ^= 1;
            assert!(verify(&trust, &[changed.into()], UnixTime::now()).is_err(), "byte {at}");
        }
        let upgraded = Upgraded::new(&certificate).expect("version 1").certificate;
        assert!(verify(&trust, &[upgraded], UnixTime::now()).is_err(), "nobody has signed this form");
    }

    #[test]
    fn revoked_certificates_are_rejected_whatever_their_kind() {
        let list = include_bytes!("../testdata/foreign/revoked.crl");
        for trusted in [&["ca"][..], &["ca", "version1"]] {
            let list = webpki::OwnedCertRevocationList::from_der(list).expect("a list");
            let trust = trust(trusted).with_revoked(vec![list.into()]).expect("of this CA");
            let error = verify(&trust, &foreign("version1"), UnixTime::now()).expect_err("it is revoked");
            assert!(error.contains("Revoked"), "{trusted:?}: {error}");
        }
    }
}
