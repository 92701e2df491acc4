//! The certificates of this node, and whom they let in. Their files are read again while the node runs, so new ones need no restart.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

use highwater_keystore::{KeyStore, Trust, expiry};
use parking_lot::Mutex;
use rustls::SupportedProtocolVersion;
use rustls::client::ClientConfig;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::server::{NoServerSessionStorage, ParsedCertificate, ServerConfig};
use rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio::sync::watch;
use webpki::CertRevocationList;

use super::identity::nodes_named_by;
use super::limits::{CERTIFICATE_CHECK, EXPIRY_NOTICE, EXPIRY_WARNING};
use super::verifier::{CertificateVerifier, date, explain};
use super::{certificate_name, pem};
use crate::base::clocks::Clocks;
use crate::base::page::Page;
use crate::config::{ClientAuth, Config, PeerAddress, PemSource, TlsSettings};

/// The certificate, key and CAs that the TLS settings name, as they were last read.
#[derive(Clone, PartialEq, Eq)]
struct CertificateFiles {
    certificate: KeyStore,
    key: KeyStore,
    authorities: Option<KeyStore>,
    revoked: Option<KeyStore>,
}

/// The TLS configurations that new connections use.
struct TlsCredentials {
    chain: Vec<CertificateDer<'static>>,
    server: Arc<ServerConfig>,
    /// The TLS client configuration for connections to other nodes.
    client: Option<Arc<ClientConfig>>,
    authorities: Vec<CertificateDer<'static>>,
}

/// The certificate files as they were last read. Unusable files are reported only at the second reading, because they
/// may be half written at the first.
struct LastReading {
    files: Result<CertificateFiles, String>,
    is_settled: bool,
    /// Why the files are not used, once that has been logged.
    problem: Option<String>,
}

/// A certificate with its key, from the settings of a listener or of the port for other nodes.
pub struct Certificate {
    settings: TlsSettings,
    /// The listeners that present this certificate, with the hosts that they advertise.
    listeners: Vec<(String, String)>,
    /// The nodes of the cluster, if this certificate is used to authenticate nodes to each other.
    nodes: Option<NodeList>,
    current: Mutex<Arc<TlsCredentials>>,
    last: Mutex<LastReading>,
    failures: AtomicU64,
    warned_of_expiry: Mutex<Option<Instant>>,
    renewals: watch::Sender<()>,
    clocks: Clocks,
}

/// The nodes of the cluster, and which of them is this one.
struct NodeList {
    nodes: Mutex<Vec<PeerAddress>>,
    own: i32,
}

/// All certificates of this node. Listeners with the same settings share one.
#[derive(Clone, Default)]
pub struct Certificates(Vec<Arc<Certificate>>);

impl Certificates {
    /// Reads all certificates that the configuration names.
    pub fn open(config: &Config, clocks: &Clocks) -> Result<Self, String> {
        let mut all = Self::default();
        let of_listeners = config.listeners.iter().filter_map(|listener| listener.tls.as_ref());
        for settings in of_listeners.chain(&config.peer_tls).chain(&config.tls) {
            if all.get(settings).is_none() {
                all.0.push(Arc::new(Certificate::open(settings, config, clocks)?));
            }
        }
        Ok(all)
    }

    pub fn get(&self, settings: &TlsSettings) -> Option<Arc<Certificate>> {
        self.0.iter().find(|certificate| certificate.settings == *settings).cloned()
    }

    /// Returns, for each certificate whose files have changed but cannot be used, the reason.
    pub fn unusable(&self) -> impl Iterator<Item = String> {
        self.0.iter().filter_map(|certificate| certificate.last.lock().problem.clone())
    }

    /// Returns the listeners whose certificate lacks their advertised host, with that host.
    pub fn missing_hosts(&self) -> impl Iterator<Item = &(String, String)> {
        self.0.iter().flat_map(|certificate| certificate.missing_hosts())
    }

    pub fn write_metrics(&self, page: &mut Page) {
        if self.0.is_empty() {
            return;
        }
        let name = "highwater_tls_certificate_expiry_seconds";
        page.family(name, "gauge", "Unix time at which the certificates in a file expire.");
        let expiries: BTreeMap<String, UnixTime> =
            self.0.iter().flat_map(|certificate| certificate.expiries()).collect();
        for (file, expiry) in expiries {
            page.sample(name, &format!("file=\"{file}\""), expiry.as_secs());
        }
        let authorities = self.0.iter().map(|certificate| certificate.current.lock().authorities.len()).max();
        page.family(
            "highwater_tls_authorities",
            "gauge",
            "CAs that this node trusts: two while a new one replaces another.",
        );
        page.sample("highwater_tls_authorities", "", authorities.unwrap_or_default());
        let failures: u64 = self.0.iter().map(|certificate| certificate.failures.load(Ordering::Relaxed)).sum();
        let name = "highwater_tls_reload_failures_total";
        page.family(name, "counter", "New certificates that could not be used. The log has the reasons.");
        page.sample(name, "", failures);
    }

    /// Reloads changed certificate files regularly, until the node stops. Files are compared by content, because
    /// Kubernetes updates them by swapping a symlink.
    pub async fn reload_when_changed(self) {
        let mut checks = tokio::time::interval(CERTIFICATE_CHECK);
        loop {
            checks.tick().await;
            let all = self.clone();
            let check = tokio::task::spawn_blocking(move || {
                for certificate in &all.0 {
                    certificate.reload();
                    certificate.warn_of_expiry();
                }
            });
            if check.await.is_err() {
                tracing::error!("reading the certificates failed unexpectedly");
            }
        }
    }
}

impl Certificate {
    fn open(settings: &TlsSettings, config: &Config, clocks: &Clocks) -> Result<Self, String> {
        let users = config.listeners.iter().filter(|listener| listener.tls.as_ref() == Some(settings));
        let listeners: Vec<_> = users.map(|listener| (listener.name.clone(), listener.host.clone())).collect();
        let is_for_nodes = config.peer_tls.as_ref() == Some(settings) || config.tls.as_ref() == Some(settings);
        let nodes = is_for_nodes.then(|| NodeList { nodes: Mutex::new(config.nodes.clone()), own: config.node_id });
        let user =
            listeners.first().map_or("the port for other nodes".to_owned(), |(name, _)| format!("listener {name}"));
        let named = |reason: String| format!("{user} has no usable certificate: {reason}");
        let files = CertificateFiles::read(settings).map_err(named)?;
        let credentials = TlsCredentials::new(settings, &files, nodes.as_ref(), clocks).map_err(named)?;
        let certificate = Self {
            settings: settings.clone(),
            listeners,
            nodes,
            current: Mutex::new(Arc::new(credentials)),
            last: Mutex::new(LastReading { files: Ok(files), is_settled: true, problem: None }),
            failures: AtomicU64::default(),
            warned_of_expiry: Mutex::default(),
            renewals: watch::Sender::default(),
            clocks: clocks.clone(),
        };
        certificate.warn_of_other_host();
        Ok(certificate)
    }

    /// The configuration for a new connection of a client.
    pub fn current(&self) -> Arc<ServerConfig> {
        Arc::clone(&self.current.lock().server)
    }

    /// The configuration for a new connection to another node, if this certificate is for that.
    pub fn for_connecting(&self) -> Option<Arc<ClientConfig>> {
        self.current.lock().client.clone()
    }

    /// Returns a receiver that is notified of each new certificate.
    pub fn renewals(&self) -> watch::Receiver<()> {
        self.renewals.subscribe()
    }

    /// Returns the principal of a client that has presented a certificate, as in `User:CN=orders`.
    pub fn principal(&self, certificate: &[u8], is_of_node: bool) -> Result<String, String> {
        certificate_name::principal(certificate, &self.settings.name_rules, is_of_node)
    }

    /// Returns which nodes of the cluster a verified certificate belongs to.
    pub fn nodes_named_by(&self, presented: &CertificateDer<'_>) -> Vec<i32> {
        self.nodes.as_ref().map_or(Vec::new(), |list| nodes_named_by(presented, &list.nodes.lock()))
    }

    /// Sets the nodes of the cluster.
    pub fn set_nodes(&self, nodes: &[PeerAddress]) {
        if let Some(list) = &self.nodes {
            *list.nodes.lock() = nodes.to_vec();
        }
    }

    /// Whether a verified certificate belongs to a node of the cluster. Its holder is then an administrator, because it
    /// could do even more through the peer port.
    pub fn is_of_node(&self, presented: &CertificateDer<'_>) -> bool {
        if !self.nodes_named_by(presented).is_empty() {
            return true;
        }
        // This node's own certificate counts, too.
        self.nodes.is_some() && self.current.lock().chain.first() == Some(presented)
    }

    /// Loads changed certificate files if they are usable. Unusable ones are reported once.
    fn reload(&self) {
        let files = CertificateFiles::read(&self.settings);
        let mut last = self.last.lock();
        let is_same = last.files == files;
        if is_same && last.is_settled {
            return;
        }
        *last = LastReading { files: files.clone(), is_settled: is_same, problem: last.problem.take() };
        let file = &self.settings.certificate;
        match files.and_then(|files| TlsCredentials::new(&self.settings, &files, self.nodes.as_ref(), &self.clocks)) {
            Ok(credentials) => {
                last.is_settled = true;
                last.problem = None;
                *self.current.lock() = Arc::new(credentials);
                self.renewals.send_replace(());
                tracing::info!(?file, "new connections get the new certificate");
                self.warn_of_other_host();
            }
            Err(_) if !is_same => {}
            Err(reason) => {
                self.failures.fetch_add(1, Ordering::Relaxed);
                last.problem = Some(reason.clone());
                tracing::error!(?file, %reason, "cannot use the new certificate; the node keeps the old one");
            }
        }
    }

    /// Returns the files with the time at which the first certificate in each expires.
    fn expiries(&self) -> Vec<(String, UnixTime)> {
        let credentials = self.current.lock();
        let mut expiries = Vec::new();
        expiries.extend(first_expiry(&self.settings.certificate, &credentials.chain));
        if let Some(source) = &self.settings.authorities {
            expiries.extend(first_expiry(source, &credentials.authorities));
        }
        expiries
    }

    /// Logs a warning if a certificate expires soon. Connections stay open after it expires, which would hide the
    /// problem until the next restart.
    fn warn_of_expiry(&self) {
        let mut warned = self.warned_of_expiry.lock();
        if warned.is_some_and(|at| at.elapsed() < EXPIRY_WARNING) {
            return;
        }
        let soon = UnixTime::now().as_secs() + EXPIRY_NOTICE.as_secs();
        for (file, expiry) in self.expiries().into_iter().filter(|(_, expiry)| expiry.as_secs() < soon) {
            *warned = Some(Instant::now());
            tracing::warn!(
                file,
                expires = date(expiry),
                "new connections fail once this certificate has expired, and so does a restart; replace it, for example with \
                 `highwater certificates DIR --renew`, or --new-ca for a CA"
            );
        }
    }

    /// Returns the listeners whose advertised host the certificate lacks, with that host. Clients compare the two.
    fn missing_hosts(&self) -> impl Iterator<Item = &(String, String)> {
        let credentials = Arc::clone(&self.current.lock());
        self.listeners.iter().filter(move |(_, host)| !names_host(&credentials.chain, host))
    }

    fn warn_of_other_host(&self) {
        for (listener, host) in self.missing_hosts() {
            tracing::warn!(
                listener,
                host,
                "the certificate does not name the advertised host, so clients will reject it; create one that does, or change \
                 advertised.listeners"
            );
        }
    }
}

/// Returns the name of a file, and when the first of its certificates expires.
fn first_expiry(source: &PemSource, certificates: &[CertificateDer<'_>]) -> Option<(String, UnixTime)> {
    let name = source.path().map_or_else(|| "(inline)".to_owned(), |path| path.display().to_string());
    let earliest = certificates.iter().filter_map(expiry).min_by_key(UnixTime::as_secs)?;
    Some((name, earliest))
}

/// Whether the first certificate of a chain is valid for a host.
fn names_host(chain: &[CertificateDer<'_>], host: &str) -> bool {
    let Some(Ok(certificate)) = chain.first().map(ParsedCertificate::try_from) else { return false };
    let Ok(name) = ServerName::try_from(host) else { return false };
    rustls::client::verify_server_name(&certificate, &name).is_ok()
}

impl CertificateFiles {
    fn read(settings: &TlsSettings) -> Result<Self, String> {
        Ok(Self {
            certificate: pem::read(&settings.certificate)?,
            key: pem::read(&settings.key)?,
            authorities: settings.authorities.as_ref().map(pem::read).transpose()?,
            revoked: settings.authorities.as_ref().and_then(revocations).as_ref().map(pem::read).transpose()?,
        })
    }
}

/// Returns the list of revoked certificates, which is beside the certificate of the CA, if there is one.
fn revocations(authorities: &PemSource) -> Option<PemSource> {
    let file = authorities.path().filter(|path| path.ends_with("ca.crt"))?.with_file_name("ca.crl");
    file.exists().then_some(PemSource::File(file, "ca.crl"))
}

impl TlsCredentials {
    fn new(
        settings: &TlsSettings,
        files: &CertificateFiles,
        nodes: Option<&NodeList>,
        clocks: &Clocks,
    ) -> Result<Self, String> {
        let provider = Arc::new(allowed_ciphers(&settings.cipher_suites)?);
        let versions = allowed_versions(&settings.protocols)?;
        let key = certified_key(settings, files, &provider)?;
        let chain = key.cert.clone();
        let resolver = Arc::new(SingleCertAndKey::from(key));
        let unfit = |error| format!("ssl.enabled.protocols and ssl.cipher.suites do not fit together: {error}");
        let server = ServerConfig::builder_with_details(Arc::clone(&provider), Arc::new(clocks.clone()))
            .with_protocol_versions(&versions)
            .map_err(unfit)?;
        if settings.client_auth == ClientAuth::None {
            let server = Arc::new(server.with_no_client_auth().with_cert_resolver(resolver));
            return Ok(Self { chain, server, client: None, authorities: Vec::new() });
        }

        let authorities = match &files.authorities {
            Some(store) => store.certificates(&settings.trust_passwords.text()).map_err(in_truststore)?,
            None => Vec::new(),
        };
        let verifier = Arc::new(verifier(settings, files, &authorities, &provider)?);
        let mut client = None;
        if let Some(nodes) = nodes {
            let now = UnixTime::since_unix_epoch(clocks.since_1970());
            check_for_nodes(&chain, &verifier, nodes, now)
                .map_err(|why| format!("{:?}: {why}", settings.certificate))?;
            let config = ClientConfig::builder_with_details(provider, Arc::new(clocks.clone()))
                .with_protocol_versions(&versions)
                .map_err(unfit)?;
            let config = config.dangerous().with_custom_certificate_verifier(Arc::new(verifier.for_other_nodes()));
            client = Some(Arc::new(config.with_client_cert_resolver(Arc::clone(&resolver) as _)));
        }
        let mut server = server.with_client_cert_verifier(verifier).with_cert_resolver(resolver);
        // A resumed session would not verify the client's certificate again.
        server.session_storage = Arc::new(NoServerSessionStorage {});
        server.send_tls13_tickets = 0;
        Ok(Self { chain, server: Arc::new(server), client, authorities })
    }
}

/// Checks this node's certificate as the other nodes will. Otherwise a wrong certificate would be noticed only at the
/// next restart.
fn check_for_nodes(
    chain: &[CertificateDer<'static>],
    verifier: &CertificateVerifier,
    list: &NodeList,
    now: UnixTime,
) -> Result<(), String> {
    let (leaf, intermediates) = chain.split_first().ok_or("there is no certificate in it")?;
    verifier.verify(leaf, intermediates, now).map_err(|error| explain(&error))?;
    let nodes = list.nodes.lock();
    match nodes.iter().find(|node| node.node_id == list.own) {
        Some(own) if !nodes_named_by(leaf, &nodes).contains(&own.node_id) => Err(format!(
            "it does not name {}, the host of this node in cluster.nodes, so other nodes would reject it; create one with \
             `highwater certificates DIR --nodes {}`",
            own.host, own.host
        )),
        _ => Ok(()),
    }
}

fn verifier(
    settings: &TlsSettings,
    files: &CertificateFiles,
    authorities: &[CertificateDer<'static>],
    provider: &CryptoProvider,
) -> Result<CertificateVerifier, String> {
    let trust = Trust::new(authorities.to_vec(), provider).map_err(in_truststore)?;
    let revoked = files.revoked.as_ref().map(pem::revocation_lists).transpose()?.unwrap_or_default();
    let revoked: Vec<_> = revoked.into_iter().map(CertRevocationList::Owned).collect();
    let trust = trust.with_revoked(revoked).ok_or("a revocation list in ca.crl is not from a CA in ca.crt")?;
    Ok(CertificateVerifier::new(trust, settings.client_auth == ClientAuth::Required))
}

/// Returns the rustls crypto provider, which is `ring`.
#[allow(deprecated, reason = "`ring` has no post-quantum key exchange; the alternative, aws-lc, is a large C build")]
pub fn crypto_provider() -> CryptoProvider {
    rustls::crypto::ring::default_provider()
}

fn in_truststore(reason: String) -> String {
    format!("ssl.truststore: {reason}")
}

fn certified_key(
    settings: &TlsSettings,
    files: &CertificateFiles,
    provider: &CryptoProvider,
) -> Result<CertifiedKey, String> {
    let passwords = settings.passwords.text();
    let chain = files.certificate.chain(&passwords);
    let key = files.key.key(&passwords);
    let chain = chain.map_err(|why| format!("{:?}: {why}", settings.certificate))?;
    let key = key.map_err(|why| format!("{:?}: {why}", settings.key))?;
    highwater_keystore::certified_key(chain, key, provider).map_err(|why| format!("{:?}: {why}", settings.key))
}

fn allowed_versions(names: &[String]) -> Result<Vec<&'static SupportedProtocolVersion>, String> {
    let known = [("TLSv1.2", &rustls::version::TLS12), ("TLSv1.3", &rustls::version::TLS13)];
    let mut versions = Vec::new();
    for (name, version) in known {
        if names.iter().any(|allowed| allowed.eq_ignore_ascii_case(name)) {
            versions.push(version);
        }
    }
    if versions.is_empty() {
        return Err(format!("ssl.enabled.protocols {}: TLSv1.2 and TLSv1.3 are supported", names.join(",")));
    }
    Ok(versions)
}

fn allowed_ciphers(names: &[String]) -> Result<CryptoProvider, String> {
    let mut provider = crypto_provider();
    // Java's names differ from these in the prefix of TLS 1.3 only.
    let java_name = |suite: rustls::CipherSuite| format!("{suite:?}").replace("TLS13_", "TLS_");
    let is_named = |suite| names.iter().any(|name| name.eq_ignore_ascii_case(&java_name(suite)));
    provider.cipher_suites.retain(|suite| names.is_empty() || is_named(suite.suite()));
    if provider.cipher_suites.is_empty() {
        let supported: Vec<String> =
            crypto_provider().cipher_suites.iter().map(|suite| java_name(suite.suite())).collect();
        return Err(format!("ssl.cipher.suites {}: supported are {}", names.join(","), supported.join(", ")));
    }
    Ok(provider)
}
