//! The CAs that the HTTP client trusts.

use std::path::PathBuf;
use std::sync::Arc;

use highwater_keystore::{Expected, KeyStore, Passwords, ServerVerifier, Trust};
use rustls::ClientConfig;
use rustls::pki_types::CertificateDer;
use tokio_rustls::TlsConnector;

type Certificates = Result<Vec<CertificateDer<'static>>, String>;

/// The CA certificates that are trusted in addition to the system's.
#[derive(Clone, Default)]
pub struct Authorities(Option<Source>);

#[derive(Clone)]
struct Source {
    /// The setting or variable that an error names.
    setting: &'static str,
    read: Arc<dyn Fn() -> Certificates + Send + Sync>,
}

impl Authorities {
    /// Trusts the CAs of `ssl.truststore`. The client calls `read` again from time to time, on a thread that may block.
    pub fn new(read: impl Fn() -> Certificates + Send + Sync + 'static) -> Self {
        Self(Some(Source { setting: "ssl.truststore", read: Arc::new(read) }))
    }

    /// Trusts the CAs of a file, or of `ca.crt` in a directory. `setting` is where the path comes from.
    pub fn of_file(setting: &'static str, path: PathBuf) -> Self {
        let read = move || {
            let path = if path.is_dir() { path.join("ca.crt") } else { path.clone() };
            let bytes = highwater_text::file::read_bytes(&path);
            let bytes = bytes.map_err(|error| format!("cannot read {}: {error}", path.display()))?;
            KeyStore::new(bytes).certificates(&Passwords::default())
        };
        Self(Some(Source { setting, read: Arc::new(read) }))
    }

    /// Reads all CAs.
    pub fn read(&self) -> Result<TlsConnector, String> {
        #[allow(deprecated, reason = "`ring` has no post-quantum key exchange; aws-lc is a large C build")]
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let trust = match &self.0 {
            None => Trust::new(Vec::new(), &provider)?,
            Some(Source { setting, read }) => {
                let trust = read().and_then(|given| Trust::new(given, &provider));
                trust.map_err(|why| format!("{setting}: {why}"))?
            }
        };
        let trust = trust.with_system(rustls_native_certs::load_native_certs().certs);

        let config = ClientConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
        let config = config.map_err(|error| error.to_string())?.dangerous();
        let verifier = ServerVerifier { trust: Arc::new(trust), expected: Expected::NamedHost };
        let config = config.with_custom_certificate_verifier(Arc::new(verifier));
        Ok(TlsConnector::from(Arc::new(config.with_no_client_auth())))
    }
}
