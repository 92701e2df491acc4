//! Checks the certificates that clients and other nodes present.

use std::sync::Arc;

use highwater_keystore::{Expected, Flaw, Purpose, ServerVerifier, Trust};
use rustls::client::danger::HandshakeSignatureValid;
use rustls::pki_types::{CertificateDer, UnixTime};
use rustls::server::danger::{ClientCertVerified, ClientCertVerifier};
use rustls::{CertificateError, DigitallySignedStruct, DistinguishedName, Error, SignatureScheme};

/// Accepts the certificates that this node trusts.
#[derive(Debug)]
pub struct CertificateVerifier {
    trust: Arc<Trust>,
    subjects: Vec<DistinguishedName>,
    /// Whether clients without a certificate are rejected.
    is_required: bool,
}

impl CertificateVerifier {
    pub fn new(trust: Trust, is_required: bool) -> Self {
        Self { subjects: trust.issuers(), trust: Arc::new(trust), is_required }
    }

    /// Returns a verifier with the same trust, for the connections that this node opens to other nodes.
    pub(super) fn for_other_nodes(&self) -> ServerVerifier {
        ServerVerifier { trust: Arc::clone(&self.trust), expected: Expected::Node }
    }

    /// Checks everything but the name: that the certificate is trusted, and valid now.
    pub fn verify(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<(), Error> {
        self.trust.verify(certificate, intermediates, now, Purpose::Any)
    }
}

pub(crate) fn date(time: UnixTime) -> String {
    let time = i64::try_from(time.as_secs()).ok().and_then(|seconds| jiff::Timestamp::from_second(seconds).ok());
    time.map_or_else(String::new, |time| time.strftime("%Y-%m-%d").to_string())
}

/// Says what is wrong with a certificate.
pub fn explain(error: &Error) -> String {
    match error {
        Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) => {
            format!("the certificate expired on {}", date(*not_after))
        }
        Error::InvalidCertificate(CertificateError::NotValidYetContext { not_before, .. }) => {
            format!("the certificate is not valid before {}: check the clocks", date(*not_before))
        }
        Error::InvalidCertificate(CertificateError::UnknownIssuer) => {
            "the certificate is not from a CA in ca.crt".to_owned()
        }
        Error::InvalidCertificate(CertificateError::Revoked) => "the certificate was revoked in ca.crl".to_owned(),
        other => Flaw::of(other).map_or_else(|| other.to_string(), |flaw| format!("the certificate {flaw}")),
    }
}

impl ClientCertVerifier for CertificateVerifier {
    fn client_auth_mandatory(&self) -> bool {
        self.is_required
    }

    fn root_hint_subjects(&self) -> &[DistinguishedName] {
        &self.subjects
    }

    fn verify_client_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        now: UnixTime,
    ) -> Result<ClientCertVerified, Error> {
        self.verify(certificate, intermediates, now).map(|()| ClientCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.trust.verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.trust.schemes()
    }
}
