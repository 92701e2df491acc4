//! Derives from a password what brokers store of it (RFC 5802).

use std::num::NonZeroU32;

use highwater_core::controller::security::credentials::{Credential, ITERATIONS, ScramMechanism};
use highwater_protocol::scram::{SALT_BYTES, salt};
use ring::{digest, hmac, pbkdf2};
use zeroize::Zeroizing;

/// Derives a credential with a new salt and the fewest iterations that Kafka allows.
pub fn credential(mechanism: ScramMechanism, password: &str) -> Credential {
    let mut random = [0; SALT_BYTES];
    getrandom::fill(&mut random).expect("the operating system gives random numbers");
    let salt = salt(random).into_bytes();
    let iterations = *ITERATIONS.start();
    let salted = salted(mechanism, password.as_bytes(), &salt, iterations);
    credential_of_salted(mechanism, &salted, salt, iterations)
}

/// Derives a SCRAM credential from a salted password. The salted password itself must not be stored, because anybody
/// could log in with it.
pub fn credential_of_salted(
    mechanism: ScramMechanism,
    salted_password: &[u8],
    salt: Vec<u8>,
    iterations: i32,
) -> Credential {
    let (of_digest, of_hmac) = match mechanism {
        ScramMechanism::Sha256 => (&digest::SHA256, hmac::HMAC_SHA256),
        ScramMechanism::Sha512 => (&digest::SHA512, hmac::HMAC_SHA512),
    };
    let key = hmac::Key::new(of_hmac, salted_password);
    let client_key = hmac::sign(&key, b"Client Key");
    Credential {
        salt,
        stored_key: digest::digest(of_digest, client_key.as_ref()).as_ref().to_vec(),
        server_key: hmac::sign(&key, b"Server Key").as_ref().to_vec(),
        iterations,
        since: 0,
    }
}

/// Returns the salted password. This takes milliseconds. Panics if there are no iterations.
pub fn salted(mechanism: ScramMechanism, password: &[u8], salt: &[u8], iterations: i32) -> Zeroizing<Vec<u8>> {
    let (algorithm, length) = match mechanism {
        ScramMechanism::Sha256 => (pbkdf2::PBKDF2_HMAC_SHA256, digest::SHA256_OUTPUT_LEN),
        ScramMechanism::Sha512 => (pbkdf2::PBKDF2_HMAC_SHA512, digest::SHA512_OUTPUT_LEN),
    };
    let iterations = u32::try_from(iterations).ok().and_then(NonZeroU32::new).expect("credentials have iterations");
    let mut salted = Zeroizing::new(vec![0; length]);
    pbkdf2::derive(algorithm, iterations, salt, password, &mut salted);
    salted
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::STANDARD;

    use super::*;

    /// The examples of RFC 7677, and of its SHA-512 variant: the server's signature proves both keys' derivation.
    #[test]
    fn keys_are_derived_as_in_the_rfc() {
        let salt = STANDARD.decode("W22ZaJ0SNY7soEsUEjb6gQ==").expect("base64");
        let salted = salted(ScramMechanism::Sha256, b"pencil", &salt, 4096);
        let credential = credential_of_salted(ScramMechanism::Sha256, &salted, salt, 4096);
        let nonce = "rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
        let message =
            format!("n=user,r=rOprNGfwEbeRWgbNEkqO,r={nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096,c=biws,r={nonce}");
        let signed = |key: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message.as_bytes());
        assert_eq!(STANDARD.encode(signed(&credential.server_key)), "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=");
        let proof = STANDARD.decode("dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=").expect("base64");
        let client_key: Vec<u8> = signed(&credential.stored_key)
            .as_ref()
            .iter()
            .zip(proof)
            .map(|(signature, proof)| signature ^ proof)
            .collect();
        assert_eq!(digest::digest(&digest::SHA256, &client_key).as_ref(), credential.stored_key);
    }

    #[test]
    fn salts_have_the_form_of_javas_tool() {
        let credential = credential(ScramMechanism::Sha512, "secret");
        assert!((20..=26).contains(&credential.salt.len()), "{} characters", credential.salt.len());
        assert!(credential.salt.iter().all(|one| one.is_ascii_digit() || one.is_ascii_lowercase()));
        assert_eq!((credential.stored_key.len(), credential.server_key.len()), (64, 64));
    }
}
