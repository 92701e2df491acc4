//! What a node adds to the HTTP client of `highwater-http`: where subscriptions and mirrors may connect, and the CAs of its settings.

mod addresses;
mod guard;
#[cfg(test)]
mod tests;

use highwater_http::Authorities;

pub(crate) use self::guard::{Guard, OwnPorts};
use crate::config::{PemSource, StorePasswords};
use crate::tls::pem;

/// Returns the CAs that a setting names.
pub(crate) fn authorities(source: Option<PemSource>, passwords: StorePasswords) -> Authorities {
    let Some(source) = source else { return Authorities::default() };
    Authorities::new(move || pem::read(&source)?.certificates(&passwords.text()))
}
