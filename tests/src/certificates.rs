//! Certificates for a test: those that `highwater certificates` makes, and those that it would not make.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer, DistinguishedName, DnType,
    IsCa, KeyIdMethod, KeyPair, RevokedCertParams, SerialNumber,
};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::{ClientConfig, RootCertStore, ServerConfig};
use tempfile::TempDir;

use crate::programs::binary;

/// The cryptography of TLS, which client and server configurations are built with.
#[allow(deprecated, reason = "`ring` has no post-quantum key exchange; the alternative, aws-lc, is a large C build")]
pub fn crypto_provider() -> Arc<CryptoProvider> {
    Arc::new(rustls::crypto::ring::default_provider())
}

/// A CA, with a directory for each node and client.
pub struct Certificates(TempDir);

impl Certificates {
    /// Creates a CA, and certificates for these nodes and for the client `orders`. Nodes on one host share a certificate.
    pub fn new(nodes: &[String]) -> Self {
        let all = Self(tempfile::tempdir().expect("a directory"));
        let mut hosts = nodes.to_vec();
        hosts.dedup();
        all.run(&["--nodes", &hosts.join(","), "--client", "orders"]);
        all
    }

    /// Runs the command again with other options, and returns its output.
    pub fn run(&self, options: &[&str]) -> String {
        let done = Command::new(binary()).arg("certificates").arg(self.0.path()).args(options).output();
        let done = done.expect("the binary runs");
        assert!(done.status.success(), "{options:?}: {}", String::from_utf8_lossy(&done.stderr));
        String::from_utf8(done.stdout).expect("text")
    }

    /// Returns the path of a node's or client's directory, or of a file.
    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    /// Returns the configuration of a server that has the certificate of a node.
    pub fn server_config(&self, node: &str) -> Arc<ServerConfig> {
        let (chain, key) = self.chain_and_key(node);
        let config = ServerConfig::builder_with_provider(crypto_provider()).with_safe_default_protocol_versions();
        let config = config.expect("known versions").with_no_client_auth().with_single_cert(chain, key);
        Arc::new(config.expect("they fit together"))
    }

    /// Returns the configuration of a client that trusts the CA, and presents the certificate of a node or client.
    pub fn client_config(&self, name: &str) -> ClientConfig {
        let mut roots = RootCertStore::empty();
        roots.add(CertificateDer::from_pem_file(self.path("ca.crt")).expect("a certificate")).expect("a CA");
        let (chain, key) = self.chain_and_key(name);
        let config = ClientConfig::builder_with_provider(crypto_provider()).with_safe_default_protocol_versions();
        let config = config.expect("known versions").with_root_certificates(roots);
        config.with_client_auth_cert(chain, key).expect("they fit together")
    }

    fn chain_and_key(&self, name: &str) -> (Vec<CertificateDer<'static>>, PrivateKeyDer<'static>) {
        let chain = CertificateDer::pem_file_iter(self.path(name).join("tls.crt")).expect("a file");
        let chain = chain.collect::<Result<Vec<_>, _>>().expect("certificates");
        let key = PrivateKeyDer::from_pem_file(self.path(name).join("tls.key")).expect("a key");
        (chain, key)
    }

    /// Returns the path of a directory or of a file as text.
    pub fn text(&self, name: &str) -> String {
        self.path(name).to_str().expect("a path of letters").to_owned()
    }
}

/// A CA for certificates that expire soon, or are revoked.
pub struct TestCa {
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl TestCa {
    /// Creates a CA.
    pub fn create() -> Self {
        let mut params = named("test CA", &[]);
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        Self { issuer: CertifiedIssuer::self_signed(params, key()).expect("signs itself") }
    }

    /// Writes a directory like that of a node, whose certificate names this host. Without a host, it is that of a client.
    pub fn write(&self, dir: &Path, name: &str, host: Option<&str>, serial: u64, expiry: SystemTime) {
        let (mut params, pair) = (named(name, host.as_slice()), key());
        params.serial_number = Some(SerialNumber::from(serial));
        params.not_after = expiry.into();
        let signed = params.signed_by(&pair, &self.issuer).expect("signs");
        std::fs::create_dir_all(dir).expect("a directory");
        write_pem(&dir.join("ca.crt"), "CERTIFICATE", self.issuer.as_ref().der());
        write_pem(&dir.join("tls.key"), "PRIVATE KEY", pair.serialized_der());
        write_pem(&dir.join("tls.crt"), "CERTIFICATE", signed.der());
    }

    /// Writes a list that revokes the certificate with this serial number, beside `ca.crt`.
    pub fn revoke(&self, dir: &Path, serial: u64) {
        let now = SystemTime::now();
        let revoked = RevokedCertParams {
            serial_number: SerialNumber::from(serial),
            revocation_time: now.into(),
            reason_code: None,
            invalidity_date: None,
        };
        let list = CertificateRevocationListParams {
            this_update: now.into(),
            next_update: in_a_year().into(),
            crl_number: SerialNumber::from(1),
            issuing_distribution_point: None,
            revoked_certs: vec![revoked],
            key_identifier_method: KeyIdMethod::Sha256,
        };
        write_pem(&dir.join("ca.crl"), "X509 CRL", list.signed_by(&self.issuer).expect("signs").der());
    }
}

/// A time at which no test runs any more.
pub fn in_a_year() -> SystemTime {
    SystemTime::now() + Duration::from_secs(365 * 24 * 60 * 60)
}

fn named(name: &str, hosts: &[&str]) -> CertificateParams {
    let mut params =
        CertificateParams::new(hosts.iter().map(|host| (*host).to_owned()).collect::<Vec<_>>()).expect("names");
    params.distinguished_name = DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    params
}

fn key() -> KeyPair {
    KeyPair::generate().expect("a key")
}

fn write_pem(path: &Path, label: &str, der: &[u8]) {
    let text = format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", STANDARD.encode(der));
    std::fs::write(path, text).expect("writes");
}
