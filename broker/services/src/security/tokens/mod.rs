//! Checks tokens of an identity provider (JWT, RFC 7519), with which clients log in by OAUTHBEARER (RFC 7628).

mod groups;
mod id_token;
mod keys;
mod provider;
mod source;

use std::sync::Arc;
use std::time::Duration;

use highwater_http::Proxy;
use highwater_keystore::tokens::{Claims, SignedToken};
use serde_json::Value;
use tokio::task::JoinHandle;

use self::keys::KeyStore;
pub(crate) use self::provider::TokenHolder;
pub use self::provider::{AccessToken, IdentityProvider};
use crate::base::clocks::Clocks;
use crate::config::{KafkaListener, TokenSettings};
use crate::security::limits::{KEY_INTERVAL, TOKEN_TIME};

/// The user and the remaining lifetime of a valid token.
#[derive(PartialEq, Eq, Debug)]
pub struct Token {
    pub user: String,
    /// How long the token is still valid.
    pub lifetime: Duration,
}

/// Checks the tokens of one identity provider.
pub struct TokenChecker(Arc<KeyStore>);

/// Everything that checks tokens on this node. Listeners with the same settings share a checker.
pub struct TokenCheckers(Vec<TokenChecker>);

impl TokenCheckers {
    pub fn open(listeners: &[KafkaListener]) -> Result<Self, String> {
        let mut all = Self(Vec::new());
        for settings in listeners.iter().filter_map(|listener| listener.login.as_ref()?.tokens.as_ref()) {
            if all.get(settings).is_none() {
                all.0.push(TokenChecker(Arc::new(KeyStore::open(settings, KEY_INTERVAL)?)));
            }
        }
        Ok(all)
    }

    pub fn get(&self, settings: &TokenSettings) -> Option<&TokenChecker> {
        self.0.iter().find(|checker| checker.0.settings == *settings)
    }

    /// Starts the tasks that keep the keys up to date.
    pub fn start(&self, proxy: Proxy) -> impl Iterator<Item = JoinHandle<()>> {
        self.0.iter().map(move |checker| tokio::spawn(Arc::clone(&checker.0).keep_current(proxy.clone())))
    }
}

impl TokenChecker {
    /// Checks a token, or returns why it is rejected. May wait for new keys.
    pub async fn check(&self, token: &str, clocks: &Clocks) -> Result<(Token, Claims), String> {
        let token = SignedToken::parse(token)?;
        let claims = self.0.verify(&token).await?;
        Ok((self.0.settings.check_now(&claims, clocks)?, claims))
    }
}

impl TokenSettings {
    /// Checks the claims at the current time. While the nodes' clocks disagree, the latest one decides about expiry,
    /// but does not make a token valid earlier.
    fn check_now(&self, claims: &Claims, clocks: &Clocks) -> Result<Token, String> {
        let clock = clocks.read();
        if clock.dispute_ms > 0 {
            self.check_times(claims, clock.best_guess().0 as f64 / 1000.0)?;
        }
        self.check(claims, clock.wall.0 as f64 / 1000.0)
    }

    /// Checks the claims of a signed token. `now` counts seconds since 1970, as claims do.
    fn check(&self, claims: &Claims, now: f64) -> Result<Token, String> {
        let lifetime = self.check_times(claims, now)?;

        if self.issuer.is_some() && claims.get("iss").and_then(Value::as_str) != self.issuer.as_deref() {
            return Err(differs(claims, "iss", "sasl.oauthbearer.expected.issuer"));
        }
        if !self.audiences.is_empty() && !self.has_expected_audience(claims) {
            return Err(differs(claims, "aud", "sasl.oauthbearer.expected.audience"));
        }

        match claims.get(&self.user_claim).and_then(Value::as_str) {
            Some(user) if !user.is_empty() => Ok(Token { user: user.to_owned(), lifetime }),
            _ => Err(format!("the token has no text in its claim {}, the user", self.user_claim)),
        }
    }

    /// Checks that a token is valid now. Returns how long it stays valid.
    fn check_times(&self, claims: &Claims, now: f64) -> Result<Duration, String> {
        let issued = time_claim(claims, "iat")?;
        let expires = time_claim(claims, "exp")?;
        let begins = if claims.contains_key("nbf") { time_claim(claims, "nbf")?.max(issued) } else { issued };

        let skew = self.clock_skew.as_secs_f64();
        if expires + skew <= now {
            return Err("the token has expired".to_owned());
        }
        if begins > now + skew {
            return Err("the token is not valid yet".to_owned());
        }

        // To a clock that is behind, a token may be good that has expired here.
        let left = if expires > now { expires - now } else { expires + skew - now };
        Ok(Duration::try_from_secs_f64(left).unwrap_or(Duration::MAX).min(TOKEN_TIME))
    }

    fn has_expected_audience(&self, claims: &Claims) -> bool {
        let is_expected = |claimed: &Value| self.audiences.iter().any(|audience| claimed == audience);
        match claims.get("aud") {
            Some(Value::Array(all)) => all.iter().any(is_expected),
            single => single.is_some_and(is_expected),
        }
    }
}

/// Returns a token claim that is a time in seconds since 1970, such as `exp`.
fn time_claim(claims: &Claims, claim: &str) -> Result<f64, String> {
    let time = claims.get(claim).and_then(Value::as_f64);
    time.ok_or_else(|| format!("the token has no time in its claim {claim}"))
}

fn differs(claims: &Claims, claim: &str, setting: &str) -> String {
    format!("{claim} of the token is {}, which is not in {setting}", claims.get(claim).unwrap_or(&Value::Null))
}

#[cfg(test)]
mod tests {
    use base64::Engine;
    use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
    use highwater_keystore::tokens::{KeySet, TOKEN_BYTES};
    use ring::rand::SystemRandom;
    use ring::signature::{
        self, ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, Ed25519KeyPair, KeyPair, RsaEncoding, RsaKeyPair,
        RsaPublicKeyComponents,
    };
    use rustls::pki_types::PrivatePkcs8KeyDer;
    use rustls::pki_types::pem::PemObject;
    use serde_json::json;

    use super::*;
    use crate::config::KeySource;

    /// Any time after 1970.
    const NOW: f64 = 1_800_000_000.0;

    fn encoded(bytes: impl AsRef<[u8]>) -> String {
        URL_SAFE_NO_PAD.encode(bytes)
    }

    /// An identity provider with a key of each type.
    struct Provider {
        rsa: RsaKeyPair,
        elliptic: EcdsaKeyPair,
        edwards: Ed25519KeyPair,
    }

    impl Provider {
        fn new() -> Self {
            let rsa = PrivatePkcs8KeyDer::from_pem_slice(include_bytes!("rsa.pem")).expect("PEM");
            let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
            let elliptic = EcdsaKeyPair::generate_pkcs8(algorithm, &random).expect("random numbers");
            Self {
                rsa: RsaKeyPair::from_pkcs8(rsa.secret_pkcs8_der()).expect("an RSA key"),
                elliptic: EcdsaKeyPair::from_pkcs8(algorithm, elliptic.as_ref(), &random).expect("just written"),
                edwards: Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("any seed"),
            }
        }

        fn modulus(&self) -> Vec<u8> {
            RsaPublicKeyComponents::<Vec<u8>>::from(self.rsa.public()).n
        }

        /// Returns the provider's key set, which includes keys that a broker has no use for.
        fn keys(&self) -> Value {
            let public = RsaPublicKeyComponents::<Vec<u8>>::from(self.rsa.public());
            let (n, e) = (encoded([&[0], &public.n[..]].concat()), encoded(public.e));
            let (x, y) = self.elliptic.public_key().as_ref()[1..].split_at(32);
            json!({ "keys": [
                { "kty": "RSA", "kid": "rsa", "use": "sig", "key_ops": ["verify"], "n": n, "e": e, "x5c": ["MII"] },
                { "kty": "RSA", "kid": "only RS512", "alg": "RS512", "n": n, "e": e },
                { "kty": "RSA", "kid": "encrypts", "use": "enc", "n": n, "e": e },
                { "kty": "RSA", "kid": "wraps", "key_ops": ["wrapKey"], "n": n, "e": e },
                { "kty": "EC", "kid": "ec", "crv": "P-256", "x": encoded(x), "y": encoded(y) },
                { "kty": "EC", "kid": "unknown curve", "crv": "secp256k1", "x": encoded(x), "y": encoded(y) },
                { "kty": "OKP", "kid": "ed", "crv": "Ed25519", "x": encoded(self.edwards.public_key()) },
                { "kty": "EC", "kid": "shared", "crv": "P-256", "x": encoded([&[0], x].concat()), "y": encoded(y) },
                { "kty": "RSA", "kid": "shared", "n": STANDARD.encode(&public.n), "e": "AAEAAQ==" },
                { "kty": "RSA", "kid": "short", "n": encoded(&public.n[..128]), "e": e },
                { "kty": "oct", "kid": "secret", "k": n },
                { "kty": "OKP" },
            ] })
        }

        /// Signs these claims with the algorithm that the header names.
        fn sign(&self, header: &Value, claims: &Value) -> String {
            let signed = format!("{}.{}", encoded(header.to_string()), encoded(claims.to_string()));
            let with_rsa = |encoding: &'static dyn RsaEncoding| {
                let mut signature = vec![0; self.rsa.public().modulus_len()];
                let random = SystemRandom::new();
                self.rsa.sign(encoding, &random, signed.as_bytes(), &mut signature).expect("signs");
                signature
            };
            let signature = match header["alg"].as_str().expect("text") {
                "RS256" => with_rsa(&signature::RSA_PKCS1_SHA256),
                "RS384" => with_rsa(&signature::RSA_PKCS1_SHA384),
                "RS512" => with_rsa(&signature::RSA_PKCS1_SHA512),
                "PS256" => with_rsa(&signature::RSA_PSS_SHA256),
                "PS384" => with_rsa(&signature::RSA_PSS_SHA384),
                "PS512" => with_rsa(&signature::RSA_PSS_SHA512),
                "EdDSA" => self.edwards.sign(signed.as_bytes()).as_ref().to_vec(),
                "ES256" => {
                    let signature = self.elliptic.sign(&SystemRandom::new(), signed.as_bytes()).expect("signs");
                    signature.as_ref().to_vec()
                }
                // As if the public key were a secret that both sides share.
                "HS256" => {
                    let key = ring::hmac::Key::new(ring::hmac::HMAC_SHA256, &self.modulus());
                    ring::hmac::sign(&key, signed.as_bytes()).as_ref().to_vec()
                }
                _ => Vec::new(),
            };
            format!("{signed}.{}", encoded(signature))
        }
    }

    fn settings() -> TokenSettings {
        TokenSettings {
            keys: KeySource::File("keys.json".into()),
            authorities: None,
            trust_passwords: Default::default(),
            issuer: Some("https://id.example".to_owned()),
            audiences: vec!["kafka".to_owned(), "events".to_owned()],
            clock_skew: Duration::from_secs(30),
            user_claim: "sub".to_owned(),
            refresh: Duration::from_secs(3600),
            retry: (Duration::from_millis(100), Duration::from_secs(10)),
        }
    }

    /// Returns the good claims with these changes. Null removes a claim.
    fn claims(changes: &Value) -> Value {
        let mut claims = json!({
            "sub": "orders", "iss": "https://id.example", "aud": ["other", "kafka"], "iat": NOW, "exp": NOW + 300.0
        });
        for (name, value) in changes.as_object().expect("an object") {
            claims[name] = value.clone();
        }
        claims.as_object_mut().expect("an object").retain(|_, value| !value.is_null());
        claims
    }

    /// Checks a token without waiting for keys.
    fn check(provider: &Provider, settings: &TokenSettings, token: &str) -> Result<Token, String> {
        let keys = KeySet::parse(provider.keys().to_string().as_bytes()).expect("keys");
        settings.check(&SignedToken::parse(token)?.verify(&keys)?, NOW)
    }

    #[test]
    fn tokens_of_the_identity_provider_are_good() {
        let provider = Provider::new();
        let good = |lifetime| Ok(Token { user: "orders".to_owned(), lifetime: Duration::from_secs(lifetime) });
        for (key, algorithm) in [
            ("rsa", "RS256"),
            ("rsa", "RS384"),
            ("rsa", "RS512"),
            ("rsa", "PS256"),
            ("only RS512", "RS512"),
            ("ec", "ES256"),
            ("rsa", "PS384"),
            ("rsa", "PS512"),
            ("ed", "EdDSA"),
            ("shared", "ES256"),
            ("shared", "RS256"),
        ] {
            let token = provider.sign(&json!({ "alg": algorithm, "kid": key }), &claims(&json!({})));
            assert_eq!(check(&provider, &settings(), &token), good(300), "{key} {algorithm}");
        }
        let header = json!({ "alg": "ES256", "kid": "ec" });
        // The clocks differ by a few seconds, and not all providers write the audience as a list.
        for (changes, lifetime) in [
            (json!({ "aud": "events" }), 300),
            (json!({ "iat": NOW + 29.0, "nbf": NOW + 29.0 }), 300),
            (json!({ "exp": NOW - 20.0 }), 10),
            (json!({ "exp": 1e30 }), TOKEN_TIME.as_secs()),
        ] {
            let token = provider.sign(&header, &claims(&changes));
            assert_eq!(check(&provider, &settings(), &token), good(lifetime), "{changes}");
        }
        let open = TokenSettings { issuer: None, audiences: Vec::new(), user_claim: "azp".to_owned(), ..settings() };
        let token = provider.sign(&header, &claims(&json!({ "iss": null, "aud": null, "sub": null, "azp": "orders" })));
        assert_eq!(check(&provider, &open, &token), good(300));
    }

    /// Providers with one key often give it no name, in their tokens or in their set of keys.
    #[test]
    fn keys_need_no_names() {
        let provider = Provider::new();
        let nameless = json!({ "keys": [{ "kty": "RSA", "n": encoded(provider.modulus()), "e": "AQAB" }] });
        for (keys, header) in [
            (provider.keys(), json!({ "alg": "RS256" })),
            (provider.keys(), json!({ "alg": "ES256" })),
            (nameless.clone(), json!({ "alg": "RS256" })),
            (nameless, json!({ "alg": "RS256", "kid": "a" })),
        ] {
            let keys = KeySet::parse(format!("\u{feff}{keys}").as_bytes()).expect("keys");
            let token = provider.sign(&header, &claims(&json!({})));
            assert_eq!(SignedToken::parse(&token).and_then(|token| token.verify(&keys)).map(drop), Ok(()), "{header}");
        }
        let token = Provider::new().sign(&json!({ "alg": "ES256" }), &claims(&json!({})));
        assert_eq!(check(&provider, &settings(), &token), Err("the signature of the token is wrong".to_owned()));
    }

    #[test]
    fn every_other_token_is_rejected_with_the_reason() {
        let provider = Provider::new();
        let header = |algorithm: &str, key: &str| json!({ "alg": algorithm, "kid": key });
        for (header, reason) in [
            (header("none", "rsa"), "not for its algorithm, none"),
            (header("HS256", "rsa"), "not for its algorithm, HS256"),
            (header("HS256", "secret"), "not for its algorithm, HS256"),
            (header("RS256", "ec"), "not for its algorithm, RS256"),
            (header("ES256", "rsa"), "not for its algorithm, ES256"),
            (header("RS256", "only RS512"), "not for its algorithm, RS256"),
            (header("RS256", "encrypts"), "is not among those"),
            (header("RS256", "wraps"), "is not among those"),
            (header("ES256", "unknown curve"), "is not among those"),
            (header("RS256", "of another provider"), "is not among those"),
            (header("RS256", "short"), "RSA key of 1024 bits can be broken"),
            (header("RS256", &"k".repeat(TOKEN_BYTES)), "bytes, more than 524288"),
            (json!({ "alg": "none" }), "not for its algorithm, none"),
            (json!({ "alg": "RS256", "kid": "rsa", "crit": ["b64"], "b64": false }), "not a signed JWT"),
        ] {
            let error = check(&provider, &settings(), &provider.sign(&header, &claims(&json!({})))).expect_err(reason);
            assert!(error.contains(reason), "{header}: {error}");
        }
        for (changes, reason) in [
            (json!({ "exp": NOW - 30.0 }), "has expired"),
            (json!({ "exp": null }), "no time in its claim exp"),
            (json!({ "exp": "never" }), "no time in its claim exp"),
            (json!({ "iat": null }), "no time in its claim iat"),
            (json!({ "iat": NOW + 86_400.0, "exp": NOW + 90_000.0 }), "not valid yet"),
            (json!({ "nbf": NOW + 31.0 }), "not valid yet"),
            (json!({ "nbf": "now" }), "no time in its claim nbf"),
            (json!({ "iss": "https://id.example/" }), r#"iss of the token is "https://id.example/""#),
            (json!({ "iss": ["https://id.example"] }), "sasl.oauthbearer.expected.issuer"),
            (json!({ "iss": null }), "iss of the token is null"),
            (json!({ "aud": "shop" }), r#"aud of the token is "shop""#),
            (json!({ "aud": null }), "sasl.oauthbearer.expected.audience"),
            (json!({ "sub": "" }), "no text in its claim sub"),
            (json!({ "sub": 7 }), "no text in its claim sub"),
        ] {
            let token = provider.sign(&header("RS256", "rsa"), &claims(&changes));
            let error = check(&provider, &settings(), &token).expect_err(reason);
            assert!(error.contains(reason), "{changes}: {error}");
        }
    }

    #[test]
    fn a_changed_token_is_rejected() {
        let provider = Provider::new();
        let token = provider.sign(&json!({ "alg": "ES256", "kid": "ec" }), &claims(&json!({})));
        for (place, letter) in token.char_indices() {
            let other = if letter == 'A' { "B" } else { "A" };
            let changed = format!("{}{other}{}", &token[..place], &token[place + 1..]);
            assert!(check(&provider, &settings(), &changed).is_err(), "letter {place}");
            assert!(check(&provider, &settings(), &token[..place]).is_err(), "the first {place}");
        }
        let parts: Vec<&str> = token.split('.').collect();
        for wrong in [parts[..2].join("."), format!("{}.", parts[..2].join(".")), format!("{token}.{}", parts[2])] {
            assert!(check(&provider, &settings(), &wrong).is_err(), "{wrong}");
        }
    }
}
