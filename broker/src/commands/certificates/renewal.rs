//! Replaces certificates, and the CA that signs them, in three steps. Between the steps the nodes read the new files, so that each
//! certificate in use is from a CA that all of them trust.

use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_keystore::validity_period;
use rustls::pki_types::{CertificateDer, ServerName};
use webpki::{EndEntityCert, Error, InvalidNameContext};

use super::{
    Authority, CLOCK_SKEW, CertificatesError, LIFETIME, Leaf, PUBLIC, Purpose, SECRET, SHORTEST_LIFETIME,
    certificates_in, create_ca, read, write,
};

/// The name of the file with the key of a new CA that does not sign certificates yet.
const NEXT_KEY: &str = "next-ca.key";

/// What to do with existing certificates.
#[derive(clap::Args, Clone, Copy, Debug)]
#[group(multiple = false)]
pub(super) struct Renewal {
    /// Create a second CA, which all nodes and clients then trust as well.
    #[arg(long)]
    pub(super) new_ca: bool,
    /// Replace all certificates of nodes and clients. If there is a second CA, it signs them.
    #[arg(long)]
    pub(super) renew: bool,
    /// Stop trusting the old CA, after --new-ca and --renew.
    #[arg(long)]
    pub(super) drop_old_ca: bool,
}

impl Renewal {
    /// Runs the requested renewal step, and prints the next step.
    pub(super) fn run(self, dir: &Path, hosts: &[String], lifetime: Option<Duration>) -> Result<(), CertificatesError> {
        if (self.new_ca || self.renew || self.drop_old_ca) && !dir.join("ca.crt").exists() {
            return Err(CertificatesError::Ca(format!("{} has no CA: there is nothing to renew", dir.display())));
        }
        if self.new_ca {
            add_ca(dir)?;
            println!(
                "every ca.crt has two CAs now; give the files to all nodes and clients, wait until highwater_tls_authorities is 2 \
                 on each node, and run this with --renew"
            );
        }
        if self.renew {
            renew(dir, hosts, lifetime)?;
        }
        if self.drop_old_ca {
            drop_old_ca(dir)?;
        }
        Ok(())
    }
}

fn add_ca(dir: &Path) -> Result<(), CertificatesError> {
    let next = dir.join(NEXT_KEY);
    if next.exists() {
        return Err(CertificatesError::Ca("there is a second CA already: run this with --renew".to_owned()));
    }
    let trusted = Authority::open(dir)?.certificate;
    let (new_ca, key) = create_ca()?;
    trust_everywhere(dir, &(trusted + &new_ca.certificate))?;
    // Written last, because it allows --renew.
    write(&next, &key, SECRET)
}

fn renew(dir: &Path, more_hosts: &[String], lifetime: Option<Duration>) -> Result<(), CertificatesError> {
    let next = dir.join(NEXT_KEY);
    let key = dir.join("ca.key");
    if next.exists() {
        std::fs::rename(&next, &key).map_err(|source| CertificatesError::File { path: next, source })?;
    }
    let authority = Authority::open(dir)?;
    for directory in directories(dir)? {
        let certificate = leaf(&directory)?;
        let name = directory.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut hosts = names(&certificate);
        let purpose = if hosts.is_empty() { Purpose::Client } else { Purpose::Node };
        if purpose == Purpose::Node {
            hosts.extend(more_hosts.iter().filter(|host| !hosts.contains(host)).cloned().collect::<Vec<_>>());
        }
        let lifetime = lifetime.unwrap_or_else(|| lifetime_of(&certificate));
        authority.sign(&directory, Leaf { name: &name, hosts, purpose, lifetime })?;
        println!("renewed {}", directory.display());
    }
    let has_old_ca = certificates_in(&authority.certificate)?.len() > 1;
    println!(
        "give the files to all nodes and clients{}",
        if has_old_ca { ", and when each has them, run this with --drop-old-ca" } else { "" }
    );
    Ok(())
}

/// Returns the lifetime with which a certificate was created, within the range of `--lifetime`.
fn lifetime_of(certificate: &CertificateDer<'_>) -> Duration {
    let Some(period) = validity_period(certificate) else { return LIFETIME };
    period.saturating_sub(CLOCK_SKEW).clamp(SHORTEST_LIFETIME, LIFETIME)
}

fn drop_old_ca(dir: &Path) -> Result<(), CertificatesError> {
    if dir.join(NEXT_KEY).exists() {
        return Err(CertificatesError::Ca("the new CA has signed nothing yet: run this with --renew first".to_owned()));
    }
    let trusted = Authority::open(dir)?;
    if certificates_in(&trusted.certificate)?.len() == 1 {
        return Err(CertificatesError::Ca("there is only one CA".to_owned()));
    }
    let current = trusted.alone()?;
    for directory in directories(dir)? {
        if current.verify(&leaf(&directory)?).is_err() {
            return Err(CertificatesError::Ca(format!(
                "{} is from the old CA: run this with --renew first",
                directory.join("tls.crt").display()
            )));
        }
    }
    trust_everywhere(dir, &current.certificate)?;
    println!("every ca.crt has only the new CA; give the files to all nodes and clients");
    Ok(())
}

/// Replaces `ca.crt` with `authorities` in `dir`, and in the subdirectory of each node and client.
fn trust_everywhere(dir: &Path, authorities: &str) -> Result<(), CertificatesError> {
    write(&dir.join("ca.crt"), authorities, PUBLIC)?;
    directories(dir)?.iter().try_for_each(|directory| write(&directory.join("ca.crt"), authorities, PUBLIC))
}

/// Returns the directories of nodes and clients.
fn directories(dir: &Path) -> Result<Vec<PathBuf>, CertificatesError> {
    let wrong = |source| CertificatesError::File { path: dir.to_owned(), source };
    let entries = std::fs::read_dir(dir).map_err(wrong)?.collect::<Result<Vec<_>, _>>().map_err(wrong)?;
    let mut found: Vec<PathBuf> = entries.iter().map(|entry| entry.path()).collect();
    found.retain(|path| path.join("tls.crt").exists() && path.join("tls.key").exists());
    found.sort();
    Ok(found)
}

/// Whether a directory has the certificate of a node.
pub(super) fn is_of_node(directory: &Path) -> bool {
    leaf(directory).is_ok_and(|certificate| !names(&certificate).is_empty())
}

fn leaf(directory: &Path) -> Result<CertificateDer<'static>, CertificatesError> {
    let path = directory.join("tls.crt");
    let found = certificates_in(&read(&path)?)?;
    found.into_iter().next().ok_or_else(|| CertificatesError::Ca(format!("{} has no certificate", path.display())))
}

/// Returns the host names and IP addresses in a certificate. It reads them from the error of a name check that is meant
/// to fail, because only that error exposes the addresses.
fn names(certificate: &CertificateDer<'_>) -> Vec<String> {
    let other = ServerName::try_from("name.invalid").expect("a host name");
    let Ok(certificate) = EndEntityCert::try_from(certificate) else { return Vec::new() };
    let Err(Error::CertNotValidForName(InvalidNameContext { presented, .. })) =
        certificate.verify_is_valid_for_subject_name(&other)
    else {
        return Vec::new();
    };

    let mut names = Vec::new();
    for text in &presented {
        // They look like `DnsName("hw-1")` and `IpAddress(127.0.0.1)`.
        let mut parts = text.split(['(', ')', '"']).filter(|part| !part.is_empty());
        let Some(name) = parts.nth(1) else { continue };
        match name.parse::<std::net::IpAddr>() {
            Ok(address) => names.push(address.to_string()),
            Err(_) => names.push(name.to_owned()),
        }
    }
    names
}
