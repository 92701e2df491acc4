//! TLS to brokers: which CA to trust, which certificate to present, and what a failed handshake means.

mod pem;
mod source;

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use highwater_keystore::{Expected, Flaw, KeyStore, Passwords, ServerVerifier, Trust, certified_key};
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName};
use rustls::sign::SingleCertAndKey;
use rustls::{AlertDescription, CertificateError, ClientConfig, Error as TlsError, RootCertStore};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

use self::source::{Password, Source};
use crate::error::{Error, Kind, Result};
use crate::property;

/// Says how to connect with TLS. Files are read again for each connection, so new ones need no restart.
///
/// ```
/// use highwater_client::{Client, Tls};
///
/// let builder = Client::builder("broker.example:9093").tls(Tls::directory("tls/orders"));
/// ```
#[derive(Clone, Debug, Default)]
#[must_use]
pub struct Tls {
    is_enabled: bool,
    /// The CAs that are trusted; those of the system if there is none.
    ca: Option<Source>,
    ca_password: Password,
    certificate: Option<Source>,
    key: Option<Source>,
    store_password: Password,
    key_password: Password,
    server_name: Option<String>,
    accepts_any_host: bool,
}

impl Tls {
    /// Trusts the CAs that the operating system trusts.
    pub fn system() -> Self {
        Self { is_enabled: true, ..Self::default() }
    }

    /// Trusts the CAs and the certificates of brokers in a file: PEM, DER, or a PKCS#12 key store without a password.
    pub fn ca(file: impl Into<PathBuf>) -> Self {
        Self { ca: Some(Source::File(file.into())), ..Self::system() }
    }

    /// Takes everything from a directory as `highwater certificates` makes it: `ca.crt`, and `tls.crt` and `tls.key` if they exist.
    pub fn directory(path: impl AsRef<Path>) -> Self {
        let path = path.as_ref();
        let certificate = path.join("tls.crt");
        let key = path.join("tls.key");
        let tls = Self::ca(path.join("ca.crt"));
        if certificate.exists() || key.exists() { tls.certificate(certificate, key) } else { tls }
    }

    /// Presents a certificate to the broker. Both are PEM files, and may be the same.
    ///
    /// ```
    /// # use highwater_client::*;
    /// let tls = Tls::ca("tls/ca.crt").certificate("tls/orders.crt", "tls/orders.key");
    /// ```
    pub fn certificate(mut self, certificate: impl Into<PathBuf>, key: impl Into<PathBuf>) -> Self {
        self.certificate = Some(Source::File(certificate.into()));
        self.key = Some(Source::File(key.into()));
        self
    }

    /// Expects this name in the certificates of brokers, and not the host that the client connects to.
    ///
    /// ```
    /// # use highwater_client::*;
    /// // Connect through a tunnel on this host.
    /// let builder = Client::builder("localhost:9093").tls(Tls::ca("tls/ca.crt").server_name("broker.example"));
    /// ```
    pub fn server_name(mut self, name: impl Into<String>) -> Self {
        self.server_name = Some(name.into());
        self
    }

    /// Sets a property by the name of librdkafka or of Kafka's Java client.
    pub(crate) fn set(&mut self, key: &str, value: &str) -> Result<()> {
        let file = if value.is_empty() { None } else { Some(Source::File(PathBuf::from(value))) };
        let text = if value.is_empty() { None } else { Some(Source::Text(value.to_owned())) };
        match key {
            "ssl.ca.location" | "ssl.truststore.location" => self.ca = file,
            "ssl.ca.pem" | "ssl.truststore.certificates" => self.ca = text,
            "ssl.certificate.location" => self.certificate = file,
            "ssl.certificate.pem" | "ssl.keystore.certificate.chain" => self.certificate = text,
            "ssl.key.location" => self.key = file,
            "ssl.key.pem" | "ssl.keystore.key" => self.key = text,
            "ssl.keystore.location" => (self.certificate, self.key) = (file.clone(), file),
            "ssl.truststore.password" => self.ca_password = Password::new(value),
            "ssl.keystore.password" => self.store_password = Password::new(value),
            "ssl.key.password" => self.key_password = Password::new(value),
            "ssl.endpoint.identification.algorithm" => {
                self.accepts_any_host = match value.to_ascii_lowercase().as_str() {
                    "" | "none" => true,
                    "https" => false,
                    _ => return Err(property::invalid_value(key, value, "https, or empty for any host")),
                }
            }
            // The type of a key store shows in its content.
            _ if ["pem", "pkcs12", "jks"].contains(&value.to_ascii_lowercase().as_str()) => {}
            _ => return Err(property::invalid_value(key, value, "PEM, PKCS12 or JKS")),
        }
        Ok(())
    }

    pub(crate) fn enable(&mut self, is_enabled: bool) {
        self.is_enabled = is_enabled;
    }

    pub(crate) fn is_enabled(&self) -> bool {
        self.is_enabled
    }

    /// Checks the files, so that a wrong path is an error at the start and not a broker that cannot be reached.
    pub(crate) fn check(&self) -> Result<()> {
        if self.is_enabled { self.config().map(drop) } else { Ok(()) }
    }

    /// Performs the client's TLS handshake on a socket. The error is a message for the user that explains the failure.
    pub(crate) async fn connect(&self, address: &str, stream: TcpStream) -> Result<TlsStream<TcpStream>> {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
        let host = self.server_name.as_deref().unwrap_or(host);
        let name = ServerName::try_from(host.to_owned())
            .map_err(|error| config_error(format!("{host} is not a host name")).with_source(error))?;
        let connector = TlsConnector::from(Arc::new(self.config()?));
        connector.connect(name, stream).await.map_err(|error| {
            let error = explain(error);
            let why = match error.kind() {
                io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => {
                    "it closed the connection during the TLS handshake: if the port has no TLS, connect without. \
                     Otherwise the broker rejects new connections: run `highwater cluster health` on its host to see \
                     why"
                    .to_owned()
                }
                _ => error.to_string(),
            };
            Error::new(Kind::Connect, why).with_source(error)
        })
    }

    fn config(&self) -> Result<ClientConfig> {
        let provider = Arc::new(crypto_provider());
        let expected = if self.accepts_any_host { Expected::AnyHost } else { Expected::NamedHost };
        let verifier = ServerVerifier { trust: Arc::new(self.trusted(&provider)?), expected };
        let builder = ClientConfig::builder_with_provider(Arc::clone(&provider))
            .with_safe_default_protocol_versions()
            .map_err(|error| config_error(error.to_string()).with_source(error))?;
        let builder = builder.dangerous().with_custom_certificate_verifier(Arc::new(verifier));
        let passwords = Passwords { store: self.store_password.text(), key: self.key_password.text() };
        match (&self.certificate, &self.key) {
            (Some(certificate), Some(key)) => {
                let chain = read_from(certificate, |store| store.chain(&passwords))?;
                let secret = read_from(key, |store| store.key(&passwords))?;
                let certified = certified_key(chain, secret, &provider)
                    .map_err(|why| config_error(format!("cannot use {certificate} with {key}: {why}")))?;
                Ok(builder.with_client_cert_resolver(Arc::new(SingleCertAndKey::from(certified))))
            }
            (None, None) => Ok(builder.with_no_client_auth()),
            _ => Err(config_error(
                "a client certificate needs its private key: set both ssl.certificate.location and ssl.key.location",
            )),
        }
    }

    fn trusted(&self, provider: &CryptoProvider) -> Result<Trust> {
        let Some(source) = &self.ca else {
            let trust = Trust::new(Vec::new(), provider).map_err(config_error)?;
            let trust = trust.with_system(rustls_native_certs::load_native_certs().certs);
            let none = "this system trusts no CA: name the CA of the brokers";
            return if trust.is_empty() { Err(config_error(none)) } else { Ok(trust) };
        };
        let given = source.read()?.certificates(&Passwords { store: self.ca_password.text(), key: None });
        given.and_then(|given| Trust::new(given, provider)).map_err(|why| config_error(format!("{source}: {why}")))
    }
}

/// Internal methods of [`Tls`] that prepare its settings for other hosts.
pub trait TlsExt {
    /// Returns these TLS settings for connections to other servers. It keeps the CAs and the client certificate, but
    /// verifies the server's certificate against the host that the client connects to.
    fn for_other_hosts(self) -> Self;

    /// Returns these TLS settings as properties that work on another host: PEM text without passwords instead of files.
    fn as_properties(&self) -> Result<Vec<(String, String)>>;
}

impl TlsExt for Tls {
    fn for_other_hosts(self) -> Self {
        Self { server_name: None, accepts_any_host: false, ..self }
    }

    fn as_properties(&self) -> Result<Vec<(String, String)>> {
        let passwords = Passwords { store: self.store_password.text(), key: self.key_password.text() };
        let ca_passwords = Passwords { store: self.ca_password.text(), key: None };

        let mut properties = Vec::new();
        if let Some(source) = &self.ca {
            let certificates = read_from(source, |store| store.certificates(&ca_passwords))?;
            properties.push(("ssl.ca.pem".to_owned(), pem::certificates(&certificates)));
        }
        if let Some(source) = &self.certificate {
            let chain = read_from(source, |store| store.chain(&passwords))?;
            properties.push(("ssl.certificate.pem".to_owned(), pem::certificates(&chain)));
        }
        if let Some(source) = &self.key {
            let key = read_from(source, |store| store.key(&passwords))?;
            properties.push(("ssl.key.pem".to_owned(), pem::key(&key)));
        }
        if self.accepts_any_host {
            properties.push(("ssl.endpoint.identification.algorithm".to_owned(), "none".to_owned()));
        }
        Ok(properties)
    }
}

/// Returns whether a server speaks TLS. Any complaint about a certificate shows that it does.
pub(crate) async fn is_spoken(address: std::net::SocketAddr) -> bool {
    let Ok(stream) = TcpStream::connect(address).await else { return false };
    let builder =
        ClientConfig::builder_with_provider(Arc::new(crypto_provider())).with_safe_default_protocol_versions();
    let Ok(builder) = builder else { return false };
    let config = builder.with_root_certificates(RootCertStore::empty()).with_no_client_auth();
    match TlsConnector::from(Arc::new(config)).connect(ServerName::from(address.ip()), stream).await {
        Ok(_) => true,
        Err(error) => {
            let reason = error.get_ref().and_then(|inner| inner.downcast_ref::<TlsError>());
            matches!(reason, Some(TlsError::InvalidCertificate(_) | TlsError::AlertReceived(_)))
        }
    }
}

/// Returns when a certificate expires.
pub(crate) fn expiry(certificate: &CertificateDer<'_>) -> Option<SystemTime> {
    SystemTime::UNIX_EPOCH.checked_add(Duration::from_secs(highwater_keystore::expiry(certificate)?.as_secs()))
}

/// Returns the `rustls` crypto provider that the client uses, which is `ring`.
#[allow(deprecated, reason = "`ring` has no post-quantum key exchange; the alternative, aws-lc, is a large C build")]
fn crypto_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

/// Rewrites a TLS error to say what is wrong. Other errors stay as they are.
pub(crate) fn explain(error: io::Error) -> io::Error {
    let kind = error.kind();
    let Some(source) = error.get_ref().and_then(|inner| inner.downcast_ref::<TlsError>()) else { return error };
    let why = match source {
        TlsError::InvalidCertificate(reason) => {
            Flaw::of(source).map_or_else(|| explain_certificate(reason), |flaw| format!("its certificate {flaw}"))
        }
        TlsError::AlertReceived(alert) => explain_alert(*alert),
        TlsError::InvalidMessage(_) => "it does not speak TLS: connect without TLS, or to another port".to_owned(),
        other => other.to_string(),
    };
    io::Error::new(kind, ExplainedTlsError { why, source: source.clone() })
}

/// An error of TLS, with a text that tells the user what to do.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
struct ExplainedTlsError {
    why: String,
    source: TlsError,
}

fn explain_certificate(reason: &CertificateError) -> String {
    const DAY: u64 = 24 * 60 * 60;
    match reason {
        CertificateError::UnknownIssuer | CertificateError::BadSignature => {
            "its certificate is not from a CA that this client trusts: name the CA with --tls DIR or ssl.ca.location"
                .to_owned()
        }
        CertificateError::NotValidForNameContext { expected, presented } => {
            let names: Vec<&str> = presented.iter().filter_map(|name| bare_name(name)).collect();
            let expected = expected.to_str();
            if names.is_empty() {
                return format!("its certificate names no host: add {expected} to it as a subjectAltName");
            }
            let advice = "connect by one of these names, or add this one to the certificate";
            format!("its certificate is for {}, not for {expected}: {advice}", names.join(", "))
        }
        CertificateError::ExpiredContext { time, not_after } => {
            let days = time.as_secs().saturating_sub(not_after.as_secs()) / DAY;
            format!("its certificate expired {days} days ago: renew it, or correct the clock of this host")
        }
        CertificateError::Expired => "its certificate has expired".to_owned(),
        CertificateError::NotValidYet | CertificateError::NotValidYetContext { .. } => {
            "its certificate is not valid yet: compare the clocks of both hosts".to_owned()
        }
        other => format!("its certificate is not valid: {other}"),
    }
}

/// Returns the name or address in a text such as `DnsName("hw-1")` or `IpAddress(127.0.0.1)`.
fn bare_name(presented: &str) -> Option<&str> {
    presented.split(['(', ')', '"']).filter(|part| !part.is_empty()).nth(1)
}

/// Reads a key store, and returns what `extract` takes from it.
fn read_from<T>(source: &Source, extract: impl FnOnce(KeyStore) -> std::result::Result<T, String>) -> Result<T> {
    let store = source.read()?;
    extract(store).map_err(|why| config_error(format!("{source}: {why}")))
}

fn config_error(why: impl Into<String>) -> Error {
    Error::new(Kind::Config, why)
}

fn explain_alert(alert: AlertDescription) -> String {
    match alert {
        AlertDescription::CertificateRequired => "it wants a client certificate, and this client has none".to_owned(),
        AlertDescription::UnknownCA | AlertDescription::DecryptError => {
            "it does not trust the CA of this client's certificate".to_owned()
        }
        AlertDescription::CertificateExpired => "this client's certificate has expired".to_owned(),
        AlertDescription::CertificateRevoked => "this client's certificate was revoked".to_owned(),
        AlertDescription::CertificateUnknown | AlertDescription::BadCertificate => {
            "it does not accept this client's certificate: its log says why".to_owned()
        }
        other => format!("it ended the TLS connection: {other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::UnixTime;

    use super::*;

    #[test]
    fn an_unusable_certificate_is_explained() {
        let at = |days: u64| UnixTime::since_unix_epoch(std::time::Duration::from_secs(days * 24 * 60 * 60));
        let expired = CertificateError::ExpiredContext { time: at(20_003), not_after: at(20_000) };
        assert!(explain_certificate(&expired).starts_with("its certificate expired 3 days ago: renew"));
        let other = CertificateError::NotValidForNameContext {
            expected: ServerName::try_from("db.example").expect("a name"),
            presented: vec!["DnsName(\"hw-1\")".to_owned(), "IpAddress(127.0.0.1)".to_owned()],
        };
        assert!(
            explain_certificate(&other).starts_with("its certificate is for hw-1, 127.0.0.1, not for db.example: ")
        );
    }

    #[test]
    fn properties_have_the_names_of_both_libraries() {
        let mut tls = Tls::default();
        for (key, value) in
            [("ssl.keystore.location", "a.pem"), ("ssl.ca.location", "ca.pem"), ("ssl.keystore.type", "PEM")]
        {
            tls.set(key, value).expect(key);
        }
        assert!(!tls.is_enabled() && tls.check().is_ok(), "without security.protocol there is no TLS, as in Kafka");
        tls.enable(true);
        assert!(tls.is_enabled() && tls.certificate == tls.key && tls.key == Some(Source::File("a.pem".into())));
        assert!(tls.check().expect_err("no such file").to_string().contains("ca.pem"));
        assert_eq!(tls.set("ssl.truststore.type", "BKS").expect_err("not supported").kind(), Kind::Config);
    }

    /// A client properties file for Kafka's tools usually names key stores of Java.
    #[test]
    fn key_stores_of_java_need_their_password() {
        const DIR: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../protocol/keystore/testdata");
        let mut tls = Tls::system();
        for (key, value) in [
            ("ssl.truststore.location", format!("{DIR}/keytool-trust.jks")),
            ("ssl.truststore.type", "JKS".to_owned()),
            ("ssl.keystore.location", format!("{DIR}/keytool.jks")),
            ("ssl.keystore.password", "changeit".to_owned()),
            ("ssl.endpoint.identification.algorithm", String::new()),
        ] {
            tls.set(key, &value).expect(key);
        }
        let error = tls.check().expect_err("no password").to_string();
        assert!(error.contains("keytool-trust.jks: the key store has a password: set ssl."), "{error}");
        tls.set("ssl.truststore.password", "changeit").expect("a password");
        tls.check().expect("both key stores are read");
        assert!(!format!("{tls:?}").contains("changeit"));

        let mut elsewhere = Tls::system();
        for (key, value) in tls.as_properties().expect("both key stores are read") {
            elsewhere.set(&key, &value).expect("a property");
        }
        elsewhere.check().expect("it needs neither files nor passwords");
        assert!(elsewhere.accepts_any_host && matches!(elsewhere.key, Some(Source::Text(_))));
    }
}
