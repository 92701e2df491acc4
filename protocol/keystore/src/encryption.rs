//! Decrypts private keys in the format PKCS#8.

use pkcs8::EncryptedPrivateKeyInfoRef;
use pkcs8::der::Decode;
use rustls::pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer};

use crate::error::DecryptError;
use crate::pkcs12::Pkcs12;

/// The most PBKDF2 iterations that are accepted, which take some seconds. Tools write 2,048 to 600,000.
const MOST_ROUNDS: u32 = 10_000_000;

/// Decrypts an `EncryptedPrivateKeyInfo`.
pub(crate) fn decrypt_key(encrypted: &[u8], password: &str) -> Result<PrivateKeyDer<'static>, DecryptError> {
    let parsed = EncryptedPrivateKeyInfoRef::from_der(encrypted).ok();
    let rounds = parsed.as_ref().and_then(|key| Some(key.encryption_algorithm.pbes2()?.kdf.pbkdf2()?.iteration_count));
    match parsed.zip(rounds) {
        Some((_, rounds)) if rounds > MOST_ROUNDS => Err(DecryptError::Rounds),
        Some((key, _)) => {
            let key = key.decrypt(password).map_err(|_| DecryptError::WrongPassword)?;
            Ok(PrivatePkcs8KeyDer::from(key.as_bytes().to_vec()).into())
        }
        // Keys may also be encrypted in the ways of PKCS#12, which `pkcs8` does not know.
        None => Pkcs12::of_key(encrypted, password)?.key().ok_or(DecryptError::Damaged),
    }
}
