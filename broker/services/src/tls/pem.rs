//! Reads certificates and keys from where the settings say.

use highwater_keystore::KeyStore;
use rustls::pki_types::CertificateRevocationListDer;
use rustls::pki_types::pem::PemObject;
use webpki::OwnedCertRevocationList;

use crate::config::PemSource;

/// Reads a file, or takes the text of the setting itself.
pub(crate) fn read(source: &PemSource) -> Result<KeyStore, String> {
    let path = if matches!(source, PemSource::File(..)) { source.path() } else { None };
    let Some(path) = path else {
        let PemSource::Inline(text) = source else { return Err(format!("cannot read {source:?}")) };
        return Ok(KeyStore::new(text.as_str()));
    };
    highwater_text::file::read_bytes(&path)
        .map(KeyStore::new)
        .map_err(|error| format!("cannot read {}: {error}", path.display()))
}

/// Returns the lists of revoked certificates in a file.
pub(crate) fn revocation_lists(file: &KeyStore) -> Result<Vec<OwnedCertRevocationList>, String> {
    let damaged = |error: &dyn std::fmt::Display| format!("ca.crl is damaged: {error}");
    let text = file.pem().unwrap_or_default();
    let lists: Result<Vec<_>, _> = CertificateRevocationListDer::pem_slice_iter(text.as_bytes()).collect();
    let lists = lists.map_err(|error| damaged(&error))?;
    if lists.is_empty() {
        return Err(
            "ca.crl has no revocation list in PEM format; convert one in DER with `openssl crl -inform der -in FILE -out ca.crl`"
                .to_owned(),
        );
    }
    let parsed: Result<Vec<_>, _> = lists.iter().map(|list| OwnedCertRevocationList::from_der(list)).collect();
    parsed.map_err(|error| damaged(&error))
}
