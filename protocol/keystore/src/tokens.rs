//! Reads signed tokens (JWT, RFC 7519) and the keys of an identity provider (JWKS, RFC 7517), and verifies signatures.

use base64::Engine;
use base64::alphabet::URL_SAFE;
use base64::engine::{DecodePaddingMode, GeneralPurpose, GeneralPurposeConfig};
use ring::signature::{self, RsaParameters, RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm};
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// Largest token: Kafka's default for `sasl.server.max.receive.size`.
pub const TOKEN_BYTES: usize = 512 * 1024;
/// Maximum size of a JWKS document.
pub const KEY_SET_BYTES: usize = 1 << 20;
/// Maximum number of keys in a JWKS document.
pub const KEYS: usize = 100;
const SHORTEST_RSA_BITS: usize = 2048;
/// How many characters of untrusted text an error message repeats.
const SHOWN_LETTERS: usize = 100;

/// URL-safe base64 with optional padding. Tokens should have none, but some providers write it.
const BASE64: GeneralPurpose = GeneralPurpose::new(
    &URL_SAFE,
    GeneralPurposeConfig::new().with_decode_padding_mode(DecodePaddingMode::Indifferent),
);

/// What a token says about its holder.
pub type Claims = Map<String, Value>;

/// A token in its parts. Its claims are not even parsed before its signature is verified.
pub struct SignedToken<'a> {
    header: Header,
    algorithm: Algorithm,
    signed: &'a str,
    claims: &'a str,
    signature: Vec<u8>,
}

#[derive(Deserialize)]
struct Header {
    alg: String,
    kid: Option<String>,
    /// The token's critical extensions, which a reader has to understand. We support none.
    crit: Option<IgnoredAny>,
}

#[derive(Clone, Copy)]
enum Algorithm {
    Rsa(&'static RsaParameters),
    /// An elliptic-curve algorithm, with the name of its curve.
    Curve(&'static str, &'static dyn VerificationAlgorithm),
}

/// The public keys with which an identity provider's tokens are verified (a JWKS). Several keys may have the same key
/// id, or none.
#[derive(Default, Debug)]
pub struct KeySet(Vec<Key>);

#[derive(Debug)]
struct Key {
    id: Option<String>,
    /// The only algorithm that this key may be used with, if the provider names one.
    algorithm: Option<String>,
    public: PublicKey,
}

#[derive(Debug)]
enum PublicKey {
    Rsa(RsaPublicKeyComponents<Vec<u8>>),
    Point { curve: String, point: Vec<u8> },
}

/// A key as it is published.
#[derive(Deserialize)]
struct Jwk {
    kty: String,
    kid: Option<String>,
    #[serde(rename = "use")]
    usage: Option<String>,
    key_ops: Option<Vec<String>>,
    alg: Option<String>,
    crv: Option<String>,
    n: Option<String>,
    e: Option<String>,
    x: Option<String>,
    y: Option<String>,
}

impl<'a> SignedToken<'a> {
    /// Splits a JSON Web Token into its parts, or returns why it is invalid whatever the key.
    pub fn parse(token: &'a str) -> Result<Self, String> {
        const MALFORMED: &str = "the token is not a signed JWT";
        if token.len() > TOKEN_BYTES {
            return Err(format!("the token has {} bytes, more than {TOKEN_BYTES}: give it fewer claims", token.len()));
        }

        let (signed, signature) = token.rsplit_once('.').ok_or(MALFORMED)?;
        let (header, claims) = signed.split_once('.').ok_or(MALFORMED)?;
        let header = BASE64.decode(header).map_err(|_| MALFORMED)?;
        let header: Header = serde_json::from_slice(&header).map_err(|_| MALFORMED)?;
        if header.crit.is_some() || claims.contains('.') {
            return Err(MALFORMED.to_owned());
        }

        let signature = BASE64.decode(signature).map_err(|_| MALFORMED)?;
        let algorithm = Algorithm::named(&header.alg).ok_or_else(|| {
            let known = "RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384 or EdDSA";
            format!("keys for tokens are not for its algorithm, {}: sign it with {known}", shown(&header.alg))
        })?;
        Ok(Self { header, algorithm, signed, claims, signature })
    }

    /// Verifies the token's signature against these keys, and returns its claims. Keys with a different key id are
    /// skipped; if the token or a key has no id, the signature alone decides.
    pub fn verify(&self, keys: &KeySet) -> Result<Claims, String> {
        let id = self.header.kid.as_ref();
        let mut reason = match id {
            Some(id) => format!("the key {} of the token is not among those of the identity provider", shown(id)),
            None => "there are no keys of the identity provider yet".to_owned(),
        };

        let mut has_fitted = false;
        for key in &keys.0 {
            let has_other_name = id.is_some() && key.id.is_some() && key.id.as_ref() != id;
            if has_other_name {
                continue;
            }

            match self.is_signed_by(key) {
                Some(Ok(())) => return self.claims(),
                Some(Err(why)) => {
                    reason = why;
                    has_fitted = true;
                }
                None if has_fitted => {}
                None => reason = format!("the key of the token is not for its algorithm, {}", self.header.alg),
            }
        }
        Err(reason)
    }

    /// Verifies the token's signature with one key. Returns `None` if the key is not for the token's algorithm.
    fn is_signed_by(&self, key: &Key) -> Option<Result<(), String>> {
        if key.algorithm.as_ref().is_some_and(|only| *only != self.header.alg) {
            return None;
        }
        let message = self.signed.as_bytes();
        let signature = &self.signature;
        let verified = match (&key.public, self.algorithm) {
            (PublicKey::Rsa(key), Algorithm::Rsa(_)) if key.n.len() * 8 < SHORTEST_RSA_BITS => {
                let bits = key.n.len() * 8;
                let advice = format!("it needs one of at least {SHORTEST_RSA_BITS} bits");
                return Some(Err(format!("the identity provider's RSA key of {bits} bits can be broken: {advice}")));
            }
            (PublicKey::Rsa(key), Algorithm::Rsa(parameters)) => key.verify(parameters, message, signature),
            (PublicKey::Point { curve, point }, Algorithm::Curve(name, algorithm)) if curve == name => {
                UnparsedPublicKey::new(algorithm, point).verify(message, signature)
            }
            _ => return None,
        };
        Some(verified.map_err(|_| "the signature of the token is wrong".to_owned()))
    }

    fn claims(&self) -> Result<Claims, String> {
        let claims = BASE64.decode(self.claims).ok().and_then(|claims| serde_json::from_slice(&claims).ok());
        claims.ok_or_else(|| "the claims of the token are not a JSON object".to_owned())
    }
}

impl Algorithm {
    fn named(name: &str) -> Option<Self> {
        Some(match name {
            "RS256" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA256),
            "RS384" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA384),
            "RS512" => Self::Rsa(&signature::RSA_PKCS1_2048_8192_SHA512),
            "PS256" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA256),
            "PS384" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA384),
            "PS512" => Self::Rsa(&signature::RSA_PSS_2048_8192_SHA512),
            "ES256" => Self::Curve("P-256", &signature::ECDSA_P256_SHA256_FIXED),
            "ES384" => Self::Curve("P-384", &signature::ECDSA_P384_SHA384_FIXED),
            "EdDSA" | "Ed25519" => Self::Curve("Ed25519", &signature::ED25519),
            _ => return None,
        })
    }
}

impl KeySet {
    /// Reads a set of keys, and leaves out those that cannot sign tokens.
    pub fn parse(text: &[u8]) -> Result<Self, String> {
        #[derive(Deserialize)]
        struct Published<'a> {
            #[serde(borrow)]
            keys: Vec<&'a RawValue>,
        }

        if text.len() > KEY_SET_BYTES {
            return Err(format!("the set of keys has more than {KEY_SET_BYTES} bytes"));
        }
        let text = text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text);
        let published: Published<'_> =
            serde_json::from_slice(text).map_err(|error| format!("this is no JWKS: {}", shown(&error.to_string())))?;
        if published.keys.len() > KEYS {
            return Err(format!("there are {} keys, more than {KEYS}", published.keys.len()));
        }

        let mut keys = Vec::new();
        for json in published.keys {
            let Ok(jwk) = serde_json::from_str::<Jwk>(json.get()) else { continue };
            if let Some(key) = jwk.into_key() {
                keys.push(key);
            }
        }
        if keys.is_empty() {
            return Err("there is no RSA or EC key for signatures".to_owned());
        }
        Ok(Self(keys))
    }

    /// Returns the number of keys.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there is no key.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

impl Jwk {
    /// Returns the key, if it can sign tokens.
    fn into_key(self) -> Option<Key> {
        if self.usage.is_some_and(|usage| usage != "sig") {
            return None;
        }
        if self.key_ops.is_some_and(|operations| !operations.iter().any(|operation| operation == "verify")) {
            return None;
        }

        let public = match (self.kty.as_str(), self.crv.as_deref()) {
            ("RSA", _) => PublicKey::Rsa(RsaPublicKeyComponents { n: number(&self.n)?, e: number(&self.e)? }),
            ("EC", Some("P-256")) => {
                PublicKey::Point { point: uncompressed_point(&self.x, &self.y, 32)?, curve: self.crv? }
            }
            ("EC", Some("P-384")) => {
                PublicKey::Point { point: uncompressed_point(&self.x, &self.y, 48)?, curve: self.crv? }
            }
            ("OKP", Some("Ed25519")) => PublicKey::Point { point: decoded(&self.x)?, curve: self.crv? },
            _ => return None,
        };
        Some(Key { id: self.kid, algorithm: self.alg, public })
    }
}

/// Decodes a base64 field of a key. Some providers use the standard alphabet instead of the URL-safe one.
fn decoded(field: &Option<String>) -> Option<Vec<u8>> {
    BASE64.decode(field.as_ref()?.trim_end_matches('=').replace('+', "-").replace('/', "_")).ok()
}

/// Returns a JSON Web Key's number without the leading zeros that Java's `BigInteger` adds.
fn number(field: &Option<String>) -> Option<Vec<u8>> {
    Some(decoded(field)?.into_iter().skip_while(|byte| *byte == 0).collect())
}

/// Encodes the coordinates of an elliptic-curve key as an uncompressed point, with `bytes` bytes for each coordinate.
fn uncompressed_point(x: &Option<String>, y: &Option<String>, bytes: usize) -> Option<Vec<u8>> {
    const UNCOMPRESSED: u8 = 4;
    let mut point = vec![UNCOMPRESSED];
    point.extend(coordinate(x, bytes)?);
    point.extend(coordinate(y, bytes)?);
    Some(point)
}

/// Returns an elliptic curve coordinate, padded with leading zeros to the curve's length.
fn coordinate(field: &Option<String>, bytes: usize) -> Option<Vec<u8>> {
    let number = number(field)?;
    let zeros = bytes.checked_sub(number.len())?;
    Some([vec![0; zeros], number].concat())
}

/// Returns the beginning of an untrusted text for an error message, with control characters replaced by `?`.
fn shown(text: &str) -> String {
    text.chars().take(SHOWN_LETTERS).map(|character| if character.is_control() { '?' } else { character }).collect()
}
