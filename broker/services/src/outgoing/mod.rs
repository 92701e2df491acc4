//! What a node adds to the HTTP client of `highwater-http`: where subscriptions and mirrors may connect, and the CAs of its settings.

mod addresses;
mod guard;
#[cfg(test)]
mod tests;

use highwater_http::Authorities;
use highwater_keystore::Trust;
use rustls::pki_types::CertificateDer;

pub use self::guard::{Guard, OwnPorts};
use crate::config::{PemSource, StorePasswords};
use crate::tls::certificate::crypto_provider;
use crate::tls::pem;

/// Returns the CAs that a setting names.
pub fn authorities(source: Option<PemSource>, passwords: StorePasswords) -> Authorities {
    let Some(source) = source else { return Authorities::default() };
    Authorities::new(move || read_certificates(&source, &passwords))
}

/// Checks that the CAs of a setting can be read and trusted. Unlike [`Authorities::read`], the error names no setting.
pub fn check_authorities(source: &PemSource, passwords: &StorePasswords) -> Result<(), String> {
    let certificates = read_certificates(source, passwords)?;
    Trust::new(certificates, &crypto_provider())?;
    Ok(())
}

fn read_certificates(source: &PemSource, passwords: &StorePasswords) -> Result<Vec<CertificateDer<'static>>, String> {
    pem::read(source)?.certificates(&passwords.text())
}
