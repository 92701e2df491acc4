//! Checks the certificates of servers: of brokers for our client, and of other nodes and identity providers for the broker.

use std::sync::Arc;

use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::client::verify_server_name;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::ParsedCertificate;
use rustls::{CertificateError, DigitallySignedStruct, Error, SignatureScheme};

use crate::certificate::owner;
use crate::trust::{Purpose, Trust};
use crate::version1::readable;

/// Accepts servers with a trusted certificate.
#[derive(Debug)]
pub struct ServerVerifier {
    /// The trust store that a server's certificate is verified against.
    pub trust: Arc<Trust>,
    /// The requirement for the name in the server's certificate.
    pub expected: Expected,
}

/// Which server name a TLS connection expects in the certificate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Expected {
    /// A server whose certificate names the host.
    NamedHost,
    /// A server of any name: `ssl.endpoint.identification.algorithm` is empty.
    AnyHost,
    /// Another node, whose certificate may be one for clients. The caller checks which node it is, after the handshake.
    Node,
}

impl ServerVerifier {
    /// Checks that a certificate is valid for a host. If it has no DNS names, its common name is used instead, as in
    /// Java and OpenSSL. A version 1 certificate has no other field for the host.
    fn verify_host(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
    ) -> Result<(), Error> {
        let readable = readable(certificate);
        let Err(error) = verify_server_name(&ParsedCertificate::try_from(&readable)?, host) else { return Ok(()) };
        let Error::InvalidCertificate(CertificateError::NotValidForNameContext { expected, presented }) = &error else {
            return Err(error);
        };
        let has_host_names = presented.iter().any(|name| name.starts_with("DnsName"));
        let ServerName::DnsName(host) = host else { return Err(error) };
        if has_host_names || !self.trust.vouches_for_common_name(certificate, intermediates) {
            return Err(error);
        }

        let Some(name) = common_name(certificate) else { return Err(error) };
        if matches_host(&name, host.as_ref()) {
            return Ok(());
        }

        let mut presented = presented.clone();
        presented.push(format!("DnsName({name:?})"));
        Err(CertificateError::NotValidForNameContext { expected: expected.clone(), presented }.into())
    }
}

/// Returns whether a name in a certificate matches a host. A leading `*.` matches exactly one label, and only in front
/// of a domain with at least two labels.
fn matches_host(name: &str, host: &str) -> bool {
    if let Some(domain) = name.strip_prefix("*.")
        && domain.contains('.')
        && let Some((_, host_domain)) = host.split_once('.')
    {
        return domain.eq_ignore_ascii_case(host_domain);
    }
    name.eq_ignore_ascii_case(host)
}

/// Returns the most specific common name.
fn common_name(certificate: &CertificateDer<'_>) -> Option<String> {
    let owner = owner(certificate)?;
    let name = owner.iter().filter(|attribute| attribute.oid.to_string() == "2.5.4.3").last()?;
    String::from_utf8(name.value.value().to_vec()).ok()
}

impl ServerCertVerifier for ServerVerifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        host: &ServerName<'_>,
        _: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let purpose = match self.expected {
            Expected::NamedHost | Expected::AnyHost => Purpose::Server,
            Expected::Node => Purpose::Any,
        };
        self.trust.verify(certificate, intermediates, now, purpose)?;
        if self.expected == Expected::NamedHost {
            self.verify_host(certificate, intermediates, host)?;
        }
        Ok(ServerCertVerified::assertion())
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tests::{foreign, provider};

    #[test]
    fn the_common_name_counts_only_where_nothing_else_names_a_host() {
        let accepts = |trust: Trust, name: &str, host: &str| {
            let verifier = ServerVerifier { trust: Arc::new(trust), expected: Expected::NamedHost };
            let chain = foreign(name);
            let host = ServerName::try_from(host).expect("a host");
            verifier.verify_server_cert(&chain[0], &chain[1..], &host, &[], UnixTime::now()).is_ok()
        };
        let given = |name: &str| Trust::new(foreign(name), &provider()).expect("a certificate");
        assert!(accepts(given("ca"), "version1", "LocalHost"));
        assert!(!accepts(given("ca"), "version1", "other.example"));
        assert!(!accepts(given("ca"), "version1", "127.0.0.1"));
        assert!(accepts(given("self-signed"), "self-signed", "localhost"));
        assert!(!accepts(given("self-signed"), "self-signed", "self-signed"), "it has host names");
        assert!(!accepts(given("other-ca").with_system(foreign("ca")), "version1", "localhost"), "a public CA");
        assert!(!accepts(given("ca"), "behind-limited", "localhost"), "its CA is only for other hosts");
    }
}
