//! The error that encrypted keys and key stores share.

/// Why a key or a key store cannot be decrypted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum DecryptError {
    /// The input is truncated, or in another format.
    Damaged,
    /// The encryption algorithm is unsupported, such as RC4, or DES with MD5.
    Algorithm,
    /// Deriving the key from the password would take too long.
    Rounds,
    WrongPassword,
}
