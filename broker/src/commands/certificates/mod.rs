//! `highwater certificates`: a CA, and a directory with a certificate for each node and client. Existing ones are kept.

mod renewal;

use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use highwater_common::units;
use highwater_keystore::Trust;
use highwater_services::tls::certificate::crypto_provider;
use highwater_services::tls::verifier::{CertificateVerifier, explain};
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair, KeyUsagePurpose,
    PKCS_ECDSA_P256_SHA256,
};
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer, ServerName, UnixTime};

use self::renewal::Renewal;

/// The lifetime of a CA, and the default and maximum for the certificates that it signs. It is long because an expired
/// certificate stops a cluster, and a short period gains little for a key that never leaves its node.
const LIFETIME: Duration = Duration::from_secs(10 * 365 * 24 * 60 * 60);
/// The minimum for `--lifetime`.
const SHORTEST_LIFETIME: Duration = Duration::from_secs(60 * 60);
/// How far a certificate's start of validity is backdated, because the clocks of other hosts may be behind.
const CLOCK_SKEW: Duration = Duration::from_secs(24 * 60 * 60);
const CA_NAME: &str = "Highwater CA";
/// The names by which every node can be reached from its own host.
const LOCAL: [&str; 3] = ["localhost", "127.0.0.1", "::1"];
const PUBLIC: u32 = 0o644;
/// The file mode of private keys. The group may read them, because a container may run as another user of the same
/// group.
const SECRET: u32 = 0o640;

/// Arguments of `highwater certificates`.
#[derive(clap::Args, Clone, Debug)]
pub struct CertificatesArguments {
    /// Directory for the CA, with a directory for each node and client in it.
    dir: PathBuf,
    /// Host names of the nodes, separated by commas. Each gets a directory of its name.
    #[arg(long, value_name = "HOSTS", value_delimiter = ',', value_parser = trimmed, required_unless_present_any = ["client", "Renewal"])]
    nodes: Vec<String>,
    /// Add a host name or address that clients use, to the certificates of all new nodes.
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = trimmed)]
    host: Vec<String>,
    #[command(flatten)]
    renewal: Renewal,
    /// Create a client certificate for this name. May be used several times.
    #[arg(long, value_name = "NAME")]
    client: Vec<String>,
    /// Let new and renewed certificates expire after this long, from 1h to 3650d. By default, a new one lasts 3650d,
    /// and a renewed one as long as the one that it replaces.
    #[arg(long, value_name = "DURATION", value_parser = lifetime, conflicts_with_all = ["new_ca", "drop_old_ca"])]
    lifetime: Option<Duration>,
}

fn lifetime(text: &str) -> Result<Duration, String> {
    let lifetime = units::span(text)?;
    if !(SHORTEST_LIFETIME..=LIFETIME).contains(&lifetime) {
        return Err("choose 1h to 3650d".to_owned());
    }
    Ok(lifetime)
}

/// Parses an item of a list, which may have a space before it.
fn trimmed(text: &str) -> Result<String, std::convert::Infallible> {
    Ok(text.trim().to_owned())
}

/// Why creating or renewing certificates failed.
#[derive(Debug, thiserror::Error)]
pub enum CertificatesError {
    /// A name cannot be used.
    #[error("{0}")]
    Name(String),
    /// A file cannot be read or written.
    #[error("{}: {source}", path.display())]
    File {
        /// The path of the file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The directory has a CA that cannot sign.
    #[error("{0}")]
    Ca(String),
    /// A certificate cannot be made.
    #[error("cannot create a certificate: {0}")]
    Create(#[from] rcgen::Error),
}

/// Whether a certificate is for a node or for a client.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Node,
    Client,
}

/// What the certificate of a node or a client says.
struct Leaf<'a> {
    name: &'a str,
    hosts: Vec<String>,
    purpose: Purpose,
    lifetime: Duration,
}

/// The CA that signs certificates, and the CA certificates that are trusted. Two are trusted while a new CA replaces
/// the old one.
struct Authority {
    certificate: String,
    issuer: Issuer<'static, KeyPair>,
}

/// Runs `highwater certificates`: creates the missing certificates, and prints what it did.
pub fn run(arguments: &CertificatesArguments) -> Result<(), CertificatesError> {
    check_names(arguments)?;
    if !arguments.host.is_empty() && arguments.nodes.is_empty() && !arguments.renewal.renew {
        eprintln!("highwater: --host has no effect without --nodes or --renew: only certificates of nodes have hosts");
    }

    let dir = &arguments.dir;
    arguments.renewal.run(dir, &arguments.host, arguments.lifetime)?;
    std::fs::create_dir_all(dir).map_err(|source| CertificatesError::File { path: dir.clone(), source })?;
    if arguments.nodes.is_empty() && arguments.client.is_empty() {
        return Ok(());
    }
    let ca = dir.join("ca.crt");
    if ca.exists() {
        println!("kept {}", ca.display());
    }
    let authority = Authority::open(dir)?;
    let lifetime = arguments.lifetime.unwrap_or(LIFETIME);
    for node in &arguments.nodes {
        let hosts = std::iter::once(node.as_str()).chain(LOCAL).chain(arguments.host.iter().map(String::as_str));
        let mut names: Vec<String> = Vec::new();
        for host in hosts {
            if !names.iter().any(|name| name == host) {
                names.push(host.to_owned());
            }
        }
        authority.create(&dir.join(node), Leaf { name: node, hosts: names, purpose: Purpose::Node, lifetime })?;
    }
    for client in &arguments.client {
        let own = dir.join(client);
        if renewal::is_of_node(&own) {
            return Err(CertificatesError::Name(format!(
                "{} belongs to a node: give the client another name",
                own.display()
            )));
        }
        authority.create(&own, Leaf { name: client, hosts: Vec::new(), purpose: Purpose::Client, lifetime })?;
    }
    Ok(())
}

fn check_names(arguments: &CertificatesArguments) -> Result<(), CertificatesError> {
    for host in arguments.nodes.iter().chain(&arguments.host) {
        if ServerName::try_from(host.as_str()).is_err() {
            return Err(CertificatesError::Name(format!("{host:?} is not a host name or an IP address")));
        }
    }
    for client in &arguments.client {
        let is_file_name = !client.is_empty() && !client.starts_with('.') && !client.contains(['/', '\0']);
        if !is_file_name || client.chars().any(char::is_control) {
            return Err(CertificatesError::Name(format!(
                "{client:?} cannot be the name of a client and its directory"
            )));
        }
        if client.to_uppercase().starts_with("CN=") {
            return Err(CertificatesError::Name(format!("leave out CN= in {client}: the certificate has it")));
        }
        if arguments.nodes.contains(client) {
            return Err(CertificatesError::Name(format!("{client} is a node already: give the client another name")));
        }
    }
    Ok(())
}

impl Authority {
    /// Reads the CA of a directory, or creates one.
    fn open(dir: &Path) -> Result<Self, CertificatesError> {
        let certificate = dir.join("ca.crt");
        let key = dir.join("ca.key");
        match (certificate.exists(), key.exists()) {
            (false, false) => {}
            (true, true) => return Self::read(&certificate, &key),
            (has_certificate, _) => {
                let missing = if has_certificate { key } else { certificate };
                return Err(CertificatesError::Ca(format!(
                    "{} is missing: put it back, or use an empty directory for a new CA",
                    missing.display()
                )));
            }
        }

        let (authority, secret) = create_ca()?;
        write(&key, &secret, SECRET)?;
        write(&certificate, &authority.certificate, PUBLIC)?;
        println!("created {} and {}; keep {} off the nodes", certificate.display(), key.display(), key.display());
        Ok(authority)
    }

    fn read(certificate: &Path, key: &Path) -> Result<Self, CertificatesError> {
        let text = read(certificate)?;
        let unusable = |why: String| CertificatesError::Ca(format!("cannot use {}: {why}", key.display()));
        let secret =
            PrivateKeyDer::from_pem_slice(read(key)?.as_bytes()).map_err(|error| unusable(error.to_string()))?;
        let pair = KeyPair::try_from(&secret).map_err(|error| unusable(error.to_string()))?;
        let issuer = Issuer::new(ca_params(&pair)?, pair);
        let authority = Self { certificate: text, issuer };
        authority.check().map_err(|why| {
            CertificatesError::Ca(format!(
                "{} cannot be extended, because this command did not create it or its key is another: {why}",
                certificate.display()
            ))
        })?;
        Ok(authority)
    }

    /// Returns this authority with only the certificate of the signing CA, so that the previous CA is no longer
    /// trusted.
    fn alone(self) -> Result<Self, CertificatesError> {
        let mut issuer = self.issuer;
        for certificate in certificates_in(&self.certificate)? {
            let alone = Self { certificate: pem("CERTIFICATE", &certificate), issuer };
            if alone.check().is_ok() {
                return Ok(alone);
            }
            issuer = alone.issuer;
        }
        Err(CertificatesError::Ca("ca.crt has no certificate for the key in ca.key".to_owned()))
    }

    /// Signs a certificate and verifies it as a client would.
    fn check(&self) -> Result<(), String> {
        let hosts = vec!["localhost".to_owned()];
        let params = leaf_params(Leaf { name: "localhost", hosts, purpose: Purpose::Node, lifetime: LIFETIME });
        let pair = generate_key().map_err(|error| error.to_string())?;
        let signed =
            params.and_then(|params| params.signed_by(&pair, &self.issuer)).map_err(|error| error.to_string())?;
        self.verify(signed.der())
    }

    /// Checks whether a certificate is from one of the trusted CAs, and may be presented now.
    fn verify(&self, certificate: &CertificateDer<'_>) -> Result<(), String> {
        let authorities = certificates_in(&self.certificate).map_err(|error| error.to_string())?;
        let verifier = CertificateVerifier::new(Trust::new(authorities, &crypto_provider())?, true);
        verifier.verify(certificate, &[], UnixTime::now()).map_err(|error| explain(&error))
    }

    /// Creates a directory with `ca.crt`, `tls.crt` and `tls.key`.
    fn create(&self, dir: &Path, leaf: Leaf<'_>) -> Result<(), CertificatesError> {
        let ca = dir.join("ca.crt");
        let certificate = dir.join("tls.crt");
        let key = dir.join("tls.key");
        if ca.exists() && read(&ca)? != self.certificate {
            return Err(CertificatesError::Ca(format!(
                "{} is from another CA: delete the directory, and run this again",
                dir.display()
            )));
        }
        if ca.exists() && certificate.exists() && key.exists() {
            println!("kept {}; for a new certificate, delete the directory and run this again", dir.display());
            return Ok(());
        }
        std::fs::create_dir_all(dir).map_err(|source| CertificatesError::File { path: dir.to_owned(), source })?;
        self.sign(dir, leaf)?;
        println!("created {}", dir.display());
        Ok(())
    }

    /// Writes the files of a node or a client, with a new key.
    fn sign(&self, dir: &Path, leaf: Leaf<'_>) -> Result<(), CertificatesError> {
        let pair = generate_key()?;
        let signed = leaf_params(leaf)?.signed_by(&pair, &self.issuer)?;
        write(&dir.join("tls.key"), &pem("PRIVATE KEY", pair.serialized_der()), SECRET)?;
        write(&dir.join("tls.crt"), &pem("CERTIFICATE", signed.der()), PUBLIC)?;
        write(&dir.join("ca.crt"), &self.certificate, PUBLIC)
    }
}

/// Returns a new CA, and its key in PEM format.
fn create_ca() -> Result<(Authority, String), CertificatesError> {
    let pair = generate_key()?;
    let params = ca_params(&pair)?;
    let certificate = pem("CERTIFICATE", params.self_signed(&pair)?.der());
    let key = pem("PRIVATE KEY", pair.serialized_der());
    Ok((Authority { certificate, issuer: Issuer::new(params, pair) }, key))
}

fn certificates_in(text: &str) -> Result<Vec<CertificateDer<'static>>, CertificatesError> {
    let found: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(text.as_bytes()).collect();
    found.map_err(|error| CertificatesError::Ca(format!("a certificate is damaged: {error}")))
}

/// Returns the parameters of a CA certificate. The CA's name is derived from its key, so it is the same whenever that
/// CA signs again, and differs between CAs.
fn ca_params(pair: &KeyPair) -> Result<CertificateParams, rcgen::Error> {
    let id: String =
        CertificateParams::default().key_identifier(pair).iter().take(4).map(|byte| format!("{byte:02x}")).collect();
    let mut params = params(&format!("{CA_NAME} {id}"), Vec::new(), LIFETIME)?;
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    Ok(params)
}

fn leaf_params(leaf: Leaf<'_>) -> Result<CertificateParams, rcgen::Error> {
    let mut params = params(leaf.name, leaf.hosts, leaf.lifetime)?;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = match leaf.purpose {
        Purpose::Node => vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth],
        Purpose::Client => vec![ExtendedKeyUsagePurpose::ClientAuth],
    };
    params.use_authority_key_identifier_extension = true;
    Ok(params)
}

fn params(name: &str, hosts: Vec<String>, lifetime: Duration) -> Result<CertificateParams, rcgen::Error> {
    let mut params = CertificateParams::new(hosts)?;
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, name);
    let now = SystemTime::now();
    params.not_before = (now - CLOCK_SKEW).into();
    params.not_after = (now + lifetime).into();
    Ok(params)
}

/// Generates an ECDSA P-256 key pair. Every client supports this algorithm, and it is the cheapest for the node.
fn generate_key() -> Result<KeyPair, rcgen::Error> {
    KeyPair::generate_for(&PKCS_ECDSA_P256_SHA256)
}

fn pem(label: &str, der: &[u8]) -> String {
    let text = STANDARD.encode(der);
    let mut pem = format!("-----BEGIN {label}-----\n");
    for line in text.as_bytes().chunks(64) {
        pem.push_str(&String::from_utf8_lossy(line));
        pem.push('\n');
    }
    pem + &format!("-----END {label}-----\n")
}

fn read(path: &Path) -> Result<String, CertificatesError> {
    highwater_text::file::read(path).map_err(|source| CertificatesError::File { path: path.to_owned(), source })
}

fn write(path: &Path, text: &str, mode: u32) -> Result<(), CertificatesError> {
    let open = std::fs::OpenOptions::new().write(true).create(true).truncate(true).mode(mode).open(path);
    let written = open.and_then(|mut file| file.write_all(text.as_bytes()));
    written.map_err(|source| CertificatesError::File { path: path.to_owned(), source })
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser, Debug)]
    struct CommandLine {
        #[command(flatten)]
        arguments: CertificatesArguments,
    }

    #[test]
    fn a_certificate_keeps_its_lifetime_when_it_is_renewed() {
        let dir = tempfile::tempdir().expect("a directory");
        let parse = |flags: &str| {
            let path = dir.path().to_str().expect("text");
            CommandLine::try_parse_from(["certificates", path].into_iter().chain(flags.split(' ')))
        };
        let days_left = |file: &str| {
            let certificate = CertificateDer::from_pem_file(dir.path().join(file)).expect("a certificate");
            let expiry = highwater_keystore::expiry(&certificate).expect("a time");
            (expiry.as_secs() - UnixTime::now().as_secs()).div_ceil(24 * 60 * 60)
        };

        run(&parse("--nodes a").expect("parses").arguments).expect("creates the CA");
        for (flags, days) in [
            ("--client ann --lifetime 90d", [3650, 3650, 90]),
            ("--renew", [3650, 3650, 90]),
            ("--renew --lifetime 365d", [3650, 365, 365]),
        ] {
            run(&parse(flags).expect(flags).arguments).expect(flags);
            assert_eq!(["ca.crt", "a/tls.crt", "ann/tls.crt"].map(days_left), days, "{flags}");
        }

        for flags in ["--renew --lifetime 59m", "--renew --lifetime 3651d", "--new-ca --lifetime 1d"] {
            assert!(parse(flags).is_err(), "{flags}");
        }
    }
}
