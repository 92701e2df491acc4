//! The CAs that the HTTP client trusts.

use std::path::PathBuf;
use std::sync::Arc;

use highwater_keystore::{KeyStore, Passwords, ServerVerifier, Trust};
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use tokio_rustls::TlsConnector;

type Certificates = Result<Vec<CertificateDer<'static>>, String>;

/// The CAs that count beside those of the system.
#[derive(Clone, Default)]
pub struct Authorities(Option<Arc<dyn Fn() -> Certificates + Send + Sync>>);

impl Authorities {
    /// The client calls `read` again from time to time, on a thread that may block.
    pub fn new(read: impl Fn() -> Certificates + Send + Sync + 'static) -> Self {
        Self(Some(Arc::new(read)))
    }

    /// Takes those of a file, or of `ca.crt` in a directory.
    pub fn of_file(path: PathBuf) -> Self {
        Self::new(move || {
            let path = if path.is_dir() { path.join("ca.crt") } else { path.clone() };
            let bytes = highwater_text::file::read_bytes(&path);
            let bytes = bytes.map_err(|error| format!("cannot read {}: {error}", path.display()))?;
            KeyStore::new(bytes).certificates(&Passwords::default())
        })
    }

    /// Reads all CAs.
    pub fn read(&self) -> Result<TlsConnector, String> {
        #[allow(deprecated, reason = "`ring` has no post-quantum key exchange; aws-lc is a large C build")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let given = self.0.as_ref().map_or(Ok(Vec::new()), |read| read());
        let trust = given.and_then(|given| Trust::new(given, &provider));
        let trust = trust.map_err(|why| format!("ssl.truststore: {why}"))?;
        let trust = trust.with_system(rustls_native_certs::load_native_certs().certs);

        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let config = config.map_err(|error| error.to_string())?.dangerous();
        let config = config.with_custom_certificate_verifier(Arc::new(ServerVerifier { trust, checks_host: true }));
        Ok(TlsConnector::from(Arc::new(config.with_no_client_auth())))
    }
}
