//! The client's side of SCRAM (RFC 5802 and RFC 7677), and the keys that a password becomes.

use std::num::NonZeroU32;
use std::sync::Arc;

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use ring::rand::SecureRandom;
use ring::{digest, hmac, pbkdf2, rand};

/// The fewest and the most rounds that are accepted from a broker. The first is RFC 7677's, the second librdkafka's.
const ITERATIONS: std::ops::RangeInclusive<u32> = 4096..=1_000_000;
const NONCE_BYTES: usize = 24;
/// Maximum number of cached SCRAM keys. A client has one password, and a broker one salt for it, until either changes.
const MAX_KEYS: usize = 8;
/// SCRAM's GS2 header for no channel binding and no authorization identity.
const HEADER: &str = "n,,";
/// [`HEADER`] in base64, as the client's last message repeats it.
const HEADER_BASE64: &str = "biws";

/// Fills a slice with random bytes.
pub(crate) fn fill_random(bytes: &mut [u8]) {
    rand::SystemRandom::new().fill(bytes).expect("the operating system gives random numbers");
}

/// A hash function for SCRAM.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum ScramMechanism {
    /// SCRAM-SHA-256.
    Sha256,
    /// SCRAM-SHA-512.
    Sha512,
}

impl ScramMechanism {
    /// Both SCRAM mechanisms.
    pub const ALL: [Self; 2] = [Self::Sha256, Self::Sha512];

    /// Returns the name that Kafka uses.
    pub fn name(self) -> &'static str {
        match self {
            Self::Sha256 => "SCRAM-SHA-256",
            Self::Sha512 => "SCRAM-SHA-512",
        }
    }

    /// Returns the number in Kafka's requests.
    pub(crate) fn number(self) -> i8 {
        match self {
            Self::Sha256 => 1,
            Self::Sha512 => 2,
        }
    }

    fn algorithms(self) -> (hmac::Algorithm, pbkdf2::Algorithm, &'static digest::Algorithm) {
        match self {
            Self::Sha256 => (hmac::HMAC_SHA256, pbkdf2::PBKDF2_HMAC_SHA256, &digest::SHA256),
            Self::Sha512 => (hmac::HMAC_SHA512, pbkdf2::PBKDF2_HMAC_SHA512, &digest::SHA512),
        }
    }

    /// Derives the salted password, which is as good as the password itself.
    pub(crate) fn salted_password(self, password: &str, salt: &[u8], iterations: NonZeroU32) -> Vec<u8> {
        let (_, pbkdf2, digest) = self.algorithms();
        let mut salted = vec![0; digest.output_len()];
        pbkdf2::derive(pbkdf2, iterations, salt, password.as_bytes(), &mut salted);
        salted
    }
}

impl std::fmt::Display for ScramMechanism {
    fn fmt(&self, to: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        to.write_str(self.name())
    }
}

/// The salt and the iteration count that a broker sends for a SCRAM login.
#[derive(Clone, PartialEq, Eq, Debug)]
struct Challenge {
    salt: Vec<u8>,
    iterations: NonZeroU32,
}

/// The SCRAM keys with which client and broker prove that they know the password.
struct Keys {
    client: hmac::Tag,
    server: hmac::Key,
}

/// A cache of SCRAM keys, by what they were derived from. Deriving takes milliseconds, so it happens once and not for
/// each connection.
#[derive(Default)]
pub(super) struct KeyCache(tokio::sync::Mutex<Vec<(KeySource, Arc<Keys>)>>);

#[derive(Clone, PartialEq, Eq)]
struct KeySource {
    mechanism: ScramMechanism,
    password: String,
    challenge: Challenge,
}

impl KeyCache {
    async fn keys(&self, source: KeySource) -> Arc<Keys> {
        // Connections that start together wait here for the first one.
        let mut known = self.0.lock().await;
        if let Some((_, keys)) = known.iter().find(|(other, _)| *other == source) {
            return Arc::clone(keys);
        }
        let wanted = source.clone();
        let deriving = tokio::task::spawn_blocking(move || Arc::new(Keys::derive(&wanted)));
        let keys = deriving.await.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        if known.len() >= MAX_KEYS {
            known.remove(0);
        }
        known.push((source, Arc::clone(&keys)));
        keys
    }
}

impl Keys {
    fn derive(KeySource { mechanism, password, challenge }: &KeySource) -> Self {
        let (algorithm, ..) = mechanism.algorithms();
        let salted = mechanism.salted_password(password, &challenge.salt, challenge.iterations);
        let salted = hmac::Key::new(algorithm, &salted);
        let server = hmac::sign(&salted, b"Server Key");
        Self { client: hmac::sign(&salted, b"Client Key"), server: hmac::Key::new(algorithm, server.as_ref()) }
    }
}

/// A SCRAM login whose client-first message has been built.
pub(super) struct ScramLogin {
    mechanism: ScramMechanism,
    nonce: String,
    first: String,
}

/// The client's last message, and how to check the broker's answer to it.
pub(super) struct Proof {
    pub(super) message: String,
    signed: String,
    keys: Arc<Keys>,
}

impl ScramLogin {
    pub(super) fn new(mechanism: ScramMechanism, user: &str) -> Self {
        let mut nonce = [0; NONCE_BYTES];
        fill_random(&mut nonce);
        Self::with_nonce(mechanism, user, BASE64_STANDARD.encode(nonce))
    }

    fn with_nonce(mechanism: ScramMechanism, user: &str, nonce: String) -> Self {
        let user = user.replace('=', "=3D").replace(',', "=2C");
        Self { mechanism, first: format!("n={user},r={nonce}"), nonce }
    }

    pub(super) fn first_message(&self) -> String {
        format!("{HEADER}{}", self.first)
    }

    /// Computes the client's final message, with its proof, from the broker's first message. The error says what is
    /// wrong with the broker's message.
    pub(super) async fn prove(&self, answer: &[u8], password: &str, cache: &KeyCache) -> Result<Proof, &'static str> {
        let answer = std::str::from_utf8(answer).map_err(|_| "it is not text")?;
        let (nonce, challenge) = self.parse(answer)?;
        let source = KeySource { mechanism: self.mechanism, password: password.to_owned(), challenge };
        let keys = cache.keys(source).await;
        let last = format!("c={HEADER_BASE64},r={nonce}");
        let signed = format!("{},{answer},{last}", self.first);
        let (algorithm, _, digest) = self.mechanism.algorithms();
        let stored = hmac::Key::new(algorithm, digest::digest(digest, keys.client.as_ref()).as_ref());
        let signature = hmac::sign(&stored, signed.as_bytes());
        let proof: Vec<u8> =
            keys.client.as_ref().iter().zip(signature.as_ref()).map(|(key, signature)| key ^ signature).collect();
        Ok(Proof { message: format!("{last},p={}", BASE64_STANDARD.encode(proof)), signed, keys })
    }

    fn parse<'a>(&self, answer: &'a str) -> Result<(&'a str, Challenge), &'static str> {
        let mut parts = answer.split(',');
        let nonce = attribute(parts.next(), "r=")?;
        let salt = attribute(parts.next(), "s=")?;
        let iterations = attribute(parts.next(), "i=")?;

        if !nonce.starts_with(&self.nonce) || nonce.len() == self.nonce.len() {
            return Err("its nonce does not continue this client's");
        }
        let salt = BASE64_STANDARD.decode(salt).map_err(|_| "its salt is not base64")?;
        let iterations = iterations.parse().ok().filter(|rounds| ITERATIONS.contains(rounds));
        let iterations =
            iterations.and_then(NonZeroU32::new).ok_or("it asks for fewer than 4096 rounds, or too many")?;
        Ok((nonce, Challenge { salt, iterations }))
    }
}

impl Proof {
    /// Returns whether the broker knows the password too. Otherwise somebody else may have answered.
    pub(super) fn is_confirmed_by(&self, answer: &[u8]) -> bool {
        let signature = answer.strip_prefix(b"v=").and_then(|text| BASE64_STANDARD.decode(text).ok());
        signature.is_some_and(|found| hmac::verify(&self.keys.server, self.signed.as_bytes(), &found).is_ok())
    }
}

/// Returns the value in one part of a SCRAM message, which must start with `prefix`.
fn attribute<'a>(part: Option<&'a str>, prefix: &str) -> Result<&'a str, &'static str> {
    part.and_then(|part| part.strip_prefix(prefix)).ok_or("a part is missing")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The example of RFC 7677, and the same for SHA-512.
    #[tokio::test]
    async fn the_proof_is_the_one_of_the_rfc() {
        let nonce = "rOprNGfwEbeRWgbNEkqO";
        let answer = format!("r={nonce}%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096");
        let login = ScramLogin::with_nonce(ScramMechanism::Sha256, "user", nonce.to_owned());
        assert_eq!(login.first_message(), format!("n,,n=user,r={nonce}"));
        let cache = KeyCache::default();
        let proof = login.prove(answer.as_bytes(), "pencil", &cache).await.expect("a good answer");
        assert!(proof.message.ends_with(",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="), "{}", proof.message);
        assert!(proof.is_confirmed_by(b"v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
        for wrong in [&b"v="[..], b"", b"v=AAAA", b"e=other-error"] {
            assert!(!proof.is_confirmed_by(wrong));
        }
        login.prove(answer.as_bytes(), "pencil", &cache).await.expect("a good answer");
        assert_eq!(cache.0.lock().await.len(), 1, "the keys are derived once");
    }

    #[test]
    fn a_wrong_challenge_is_refused() {
        let login = ScramLogin::with_nonce(ScramMechanism::Sha512, "a=b,c", "abc".to_owned());
        assert_eq!(login.first_message(), "n,,n=a=3Db=2Cc,r=abc");
        assert!(login.parse("r=abcd,s=AAAA,i=4096").is_ok());
        for wrong in [
            "r=abc,s=AAAA,i=4096",
            "r=xyz,s=AAAA,i=4096",
            "r=abcd,s=?,i=4096",
            "r=abcd,s=AAAA,i=1",
            "r=abcd,s=AAAA,i=4000000000",
            "r=abcd,s=AAAA",
            "m=x,r=abcd,s=AAAA,i=4096",
            "",
        ] {
            assert!(login.parse(wrong).is_err(), "{wrong}");
        }
    }
}
