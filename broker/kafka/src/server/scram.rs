//! The broker's side of a login by SCRAM (RFC 5802, RFC 7677). It stores nothing that anybody could log in with.

use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use highwater_core::controller::security::ClusterSecret;
use highwater_core::controller::security::credentials::{Credential, ITERATIONS, ScramMechanism};
use highwater_protocol::scram;
use ring::{digest, hmac};
use subtle::ConstantTimeEq;

use super::exchange::LoginError;

/// The client-first message of a SCRAM login.
#[derive(Debug)]
pub(crate) struct ClientFirst<'a> {
    /// The GS2 header, which says that the client uses no channel binding. Its last message repeats this.
    header: &'a str,
    /// The SCRAM client-first message without its GS2 header.
    bare: &'a str,
    pub(crate) user: String,
    nonce: &'a str,
}

/// A login that waits for the client's proof that it knows the password.
pub(crate) struct Challenge {
    mechanism: ScramMechanism,
    credential: Credential,
    header: String,
    nonce: String,
    /// The length of the client's part of the nonce.
    client_nonce_length: usize,
    /// The SCRAM client-first and server-first messages, which are part of what both sides sign.
    signed: String,
    /// The length of the client's first message within `signed`.
    client_length: usize,
}

impl<'a> ClientFirst<'a> {
    pub(crate) fn parse(message: &'a [u8]) -> Result<Self, LoginError> {
        let message = text(message)?;
        let mut parts = message.splitn(3, ',');
        let binding = parts.next();
        let other_user = parts.next();
        let bare = parts.next();
        let bare = bare.ok_or(LoginError::Malformed("the first SCRAM message has fewer than four parts"))?;
        if !matches!(binding, Some("n" | "y")) {
            return Err(LoginError::Malformed("channel binding is not supported"));
        }

        let mut attributes = bare.split(',');
        let user = attributes.next().and_then(|attribute| attribute.strip_prefix("n="));
        let user = user.and_then(name).ok_or(LoginError::Malformed("no valid user name"))?;
        let nonce = attributes.next().and_then(|attribute| attribute.strip_prefix("r="));
        let nonce = nonce.unwrap_or_default();
        if nonce.is_empty() || !nonce.bytes().all(|byte| byte.is_ascii_graphic()) {
            return Err(LoginError::Malformed("no valid nonce"));
        }
        if attributes.any(|attribute| attribute.eq_ignore_ascii_case("tokenauth=true")) {
            return Err(LoginError::Malformed("delegation tokens are not supported"));
        }

        match other_user {
            None | Some("") => {}
            Some(other) if other.strip_prefix("a=").and_then(name).is_some_and(|other| other == user) => {}
            Some(_) => return Err(LoginError::OtherUser),
        }

        let header = &message[..message.len() - bare.len()];
        Ok(Self { header, bare, user, nonce })
    }
}

impl Challenge {
    /// Creates the challenge for a client. `nonce` must be new and random.
    pub(crate) fn new(mechanism: ScramMechanism, first: &ClientFirst<'_>, credential: Credential, nonce: &str) -> Self {
        let nonce = format!("{}{nonce}", first.nonce);
        let salt = BASE64.encode(&credential.salt);
        let iterations = credential.iterations;
        let signed = format!("{},r={nonce},s={salt},i={iterations}", first.bare);
        let header = first.header.to_owned();
        let client_nonce_length = first.nonce.len();
        Self { mechanism, credential, header, nonce, client_nonce_length, signed, client_length: first.bare.len() }
    }

    /// Returns the broker's first message.
    pub(crate) fn message(&self) -> &str {
        &self.signed[self.client_length + 1..]
    }

    fn client_nonce(&self) -> &str {
        &self.nonce[..self.client_nonce_length]
    }

    pub(crate) fn mechanism(&self) -> ScramMechanism {
        self.mechanism
    }

    /// Checks the client's last message against the challenge's credential and against `old`, that of a rotation.
    /// Returns the broker's last message, which proves that the broker knows the user, and the credential that matches.
    pub(crate) fn verify<'a>(
        &'a self,
        message: &[u8],
        old: Option<&'a Credential>,
    ) -> Result<(String, &'a Credential), LoginError> {
        let Some((unproven, proof)) = text(message)?.rsplit_once(",p=") else {
            return Err(LoginError::Malformed("the last SCRAM message has no proof"));
        };

        let mut attributes = unproven.split(',');
        let header = attributes.next().and_then(|attribute| attribute.strip_prefix("c="));
        if header != Some(&BASE64.encode(&self.header)) {
            return Err(LoginError::Malformed("another channel binding than in the first message"));
        }
        let nonce = attributes.next().and_then(|attribute| attribute.strip_prefix("r=")).unwrap_or_default();
        // librdkafka before 2.6.1 repeats its own part. Apache Kafka before 4.0 accepts that, too.
        if nonce != self.nonce && nonce.strip_prefix(self.client_nonce()) != Some(&self.nonce) {
            return Err(LoginError::Malformed("another nonce than in the first message"));
        }

        let proof = BASE64.decode(proof).map_err(|_| LoginError::Malformed("the proof is not base64"))?;
        let signed = format!("{},{unproven}", self.signed);
        // There are always two checks, so that the time does not reveal a rotation.
        let old = old.unwrap_or(&self.credential);
        let is_current = self.is_proven(&self.credential, &proof, &signed);
        let is_old = self.is_proven(old, &proof, &signed);
        let credential = match (is_current, is_old) {
            (true, _) => &self.credential,
            (false, true) => old,
            (false, false) => return Err(LoginError::WrongPassword),
        };

        let server_signature = sign(self.mechanism, &credential.server_key, signed.as_bytes());
        Ok((format!("v={}", BASE64.encode(server_signature)), credential))
    }

    /// Whether a proof shows that the client knows the password of a credential.
    fn is_proven(&self, credential: &Credential, proof: &[u8], signed: &str) -> bool {
        // The proof is the client's key XOR its signature, and the node has stored the hash of that key.
        let signature = sign(self.mechanism, &credential.stored_key, signed.as_bytes());
        if proof.len() != signature.as_ref().len() {
            return false;
        }
        let client_key: Vec<u8> = proof.iter().zip(signature.as_ref()).map(|(proof, sign)| proof ^ sign).collect();
        let stored_key = digest::digest(digest_of(self.mechanism), &client_key);
        bool::from(stored_key.as_ref().ct_eq(&credential.stored_key))
    }
}

/// Returns a credential for a user who does not exist. It looks like those that Kafka's tools create, and is the same on every
/// broker, so that nobody learns which users exist.
pub(crate) fn false_credential(secret: &ClusterSecret, mechanism: ScramMechanism, user: &str) -> Credential {
    let random = sign(mechanism, &secret.0, format!("salt of {} {user}", mechanism.name()).as_bytes());
    let salt = scram::salt(*random.as_ref().first_chunk().expect("a signature is longer than a salt")).into_bytes();
    Credential {
        stored_key: random.as_ref().to_vec(),
        server_key: Vec::new(),
        salt,
        iterations: *ITERATIONS.start(),
        since: 0,
    }
}

fn digest_of(mechanism: ScramMechanism) -> &'static digest::Algorithm {
    match mechanism {
        ScramMechanism::Sha256 => &digest::SHA256,
        ScramMechanism::Sha512 => &digest::SHA512,
    }
}

fn sign(mechanism: ScramMechanism, key: &[u8], message: &[u8]) -> hmac::Tag {
    let algorithm = match mechanism {
        ScramMechanism::Sha256 => hmac::HMAC_SHA256,
        ScramMechanism::Sha512 => hmac::HMAC_SHA512,
    };
    hmac::sign(&hmac::Key::new(algorithm, key), message)
}

fn text(message: &[u8]) -> Result<&str, LoginError> {
    std::str::from_utf8(message).map_err(|_| LoginError::Malformed("the message is not UTF-8"))
}

/// Reads a user name, in which `=2C` is a comma and `=3D` an equals sign.
pub(crate) fn name(escaped: &str) -> Option<String> {
    let mut parts = escaped.split('=');
    let mut name = parts.next()?.to_owned();
    for part in parts {
        let (sign, rest) = match part.get(..2)? {
            "2C" => (',', &part[2..]),
            "3D" => ('=', &part[2..]),
            _ => return None,
        };
        name.push(sign);
        name.push_str(rest);
    }
    (!name.is_empty()).then_some(name)
}

#[cfg(test)]
mod tests {
    use highwater_services::security::password;

    use super::*;

    const CLIENT_NONCE: &str = "rOprNGfwEbeRWgbNEkqO";
    const NONCE: &str = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
    /// Example logins, each with the client's proof and the broker's signature: that of RFC 7677, and the same with
    /// SHA-512.
    const EXAMPLES: [(ScramMechanism, &str, &str); 2] = [
        (
            ScramMechanism::Sha256,
            "dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=",
            "6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=",
        ),
        (
            ScramMechanism::Sha512,
            "gMGXRcevScNtxZ6/8lQYpGtnsNAc3mGcmNomv+xnoOMw+3R2xNJdMNnzMlTN8PPC6wdp6dybEmDYXYTxwnYPJQ==",
            "ZQnYEgWQMFmmsM8aQMF0nDDCy/AgCzkwk8CmMZYcMg0vSVlKDanekLtifDSeVGT4+5ZxXnJq199RVG2rR7N7Zw==",
        ),
    ];

    fn credential(mechanism: ScramMechanism, text: &[u8]) -> Credential {
        let salt = BASE64.decode("W22ZaJ0SNY7soEsUEjb6gQ==").expect("base64");
        let salted = password::salted(mechanism, text, &salt, 4096);
        password::credential_of_salted(mechanism, &salted, salt, 4096)
    }

    fn challenge(mechanism: ScramMechanism) -> Challenge {
        challenge_for(mechanism, credential(mechanism, b"pencil"))
    }

    fn challenge_for(mechanism: ScramMechanism, credential: Credential) -> Challenge {
        let first = format!("n,,n=user,r={CLIENT_NONCE}");
        Challenge::new(mechanism, &ClientFirst::parse(first.as_bytes()).expect("good"), credential, NONCE)
    }

    #[test]
    fn the_examples_of_the_rfc_pass() {
        for (mechanism, proof, signature) in EXAMPLES {
            let challenge = challenge(mechanism);
            assert_eq!(challenge.message(), format!("r={CLIENT_NONCE}{NONCE},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096"));
            let last = format!("c=biws,r={CLIENT_NONCE}{NONCE},p={proof}");
            assert_eq!(
                challenge.verify(last.as_bytes(), None).expect("the right password").0,
                format!("v={signature}")
            );
        }
    }

    #[test]
    fn an_old_password_gets_the_signature_of_its_own_key() {
        for (mechanism, proof, signature) in EXAMPLES {
            let old = credential(mechanism, b"pencil");
            let challenge = challenge_for(mechanism, credential(mechanism, b"pen"));
            let last = format!("c=biws,r={CLIENT_NONCE}{NONCE},p={proof}");
            let verified = challenge.verify(last.as_bytes(), Some(&old)).expect("the old password");
            assert_eq!(verified, (format!("v={signature}"), &old));
            assert!(challenge.verify(last.as_bytes(), None).is_err());
        }
    }

    #[test]
    fn every_other_last_message_fails() {
        let whole = format!("{CLIENT_NONCE}{NONCE}");
        for (mechanism, proof, _) in EXAMPLES {
            let zeros = BASE64.encode(vec![0; digest_of(mechanism).output_len()]);
            for (message, reason) in [
                (format!("c=biws,r={whole},p={zeros}"), "wrong password"),
                (format!("c=biws,r={whole},p="), "wrong password"),
                (format!("c=biws,r={whole},x=1,p={proof}"), "wrong password"),
                (format!("c=biws,r={whole},p=?"), "not base64"),
                (format!("c=biws,r={whole}"), "no proof"),
                (format!("c=eSws,r={whole},p={proof}"), "another channel binding"),
                (format!("c=biws,r={CLIENT_NONCE},p={proof}"), "another nonce"),
                (format!("c=biws,r={NONCE},p={proof}"), "another nonce"),
                (format!("c=biws,r={CLIENT_NONCE}{CLIENT_NONCE},p={proof}"), "another nonce"),
                (format!("c=biws,r=,p={proof}"), "another nonce"),
                (format!("c=biws,r=x{whole},p={proof}"), "another nonce"),
                (format!("c=biws,r={CLIENT_NONCE}{whole},p={proof}"), "wrong password"),
                (String::new(), "no proof"),
            ] {
                let error = challenge(mechanism).verify(message.as_bytes(), None).expect_err(&message).to_string();
                assert!(error.contains(reason), "{message}: {error}");
            }
        }
    }

    #[test]
    fn every_changed_letter_of_the_last_message_makes_it_fail() {
        for (mechanism, proof, _) in EXAMPLES {
            let message = format!("c=biws,r={CLIENT_NONCE}{NONCE},p={proof}");
            let challenge = challenge(mechanism);
            for (place, character) in message.char_indices() {
                let other = if character == 'A' { "B" } else { "A" };
                let changed = format!("{}{other}{}", &message[..place], &message[place + 1..]);
                assert!(challenge.verify(changed.as_bytes(), None).is_err(), "{changed}");
                assert!(challenge.verify(&message.as_bytes()[..place], None).is_err(), "the first {place}");
            }
        }
    }

    #[test]
    fn first_messages_are_checked() {
        for (message, user) in [
            ("n,,n=user,r=abc", "user"),
            ("y,,n=user,r=abc", "user"),
            ("n,a=user,n=user,r=abc,more=1", "user"),
            ("n,,n=a=2Cb=3Dc,r=abc", "a,b=c"),
        ] {
            assert_eq!(ClientFirst::parse(message.as_bytes()).expect(message).user, user);
        }
        for (message, reason) in [
            ("p=tls-unique,,n=user,r=abc", "channel binding"),
            ("n,a=admin,n=user,r=abc", "another user"),
            ("n,,n=,r=abc", "user name"),
            ("n,,n=a=2cb,r=abc", "user name"),
            ("n,,n=a=,r=abc", "user name"),
            ("n,,m=1,n=user,r=abc", "user name"),
            ("n,,n=user,r=", "nonce"),
            ("n,,n=user", "nonce"),
            ("n,,n=user,r=abc,tokenauth=true", "delegation tokens"),
            ("n,", "fewer"),
            ("", "fewer"),
        ] {
            let error = ClientFirst::parse(message.as_bytes()).expect_err(message).to_string();
            assert!(error.contains(reason), "{message}: {error}");
        }
        assert!(ClientFirst::parse(&[b'n', b',', b',', 0xff]).is_err());
    }

    #[test]
    fn unknown_users_look_like_others() {
        let secret = ClusterSecret([7; 32]);
        for mechanism in ScramMechanism::ALL {
            let salt = |user| false_credential(&secret, mechanism, user).salt;
            assert_eq!(salt("a"), salt("a"));
            assert_ne!(salt("a"), salt("b"));
            assert!((20..=26).contains(&salt("a").len()));
        }
        let salts = ScramMechanism::ALL.map(|mechanism| false_credential(&secret, mechanism, "a").salt);
        assert_ne!(salts[0], salts[1]);
    }
}
