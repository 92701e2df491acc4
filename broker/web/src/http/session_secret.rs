//! The random text in a session's cookie. Nodes store only what they derive from it.

use highwater_common::sso::random_text;
use ring::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use ring::hmac;

#[derive(Clone)]
pub(super) struct SessionSecret(pub(super) String);

impl SessionSecret {
    pub(super) fn random() -> Self {
        Self(random_text())
    }

    pub(super) fn id(&self) -> Vec<u8> {
        self.derive(b"id")
    }

    pub(super) fn derive(&self, purpose: &[u8]) -> Vec<u8> {
        hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, self.0.as_bytes()), purpose).as_ref().to_vec()
    }

    /// Encrypts a refresh token. The result begins with its random nonce.
    pub(super) fn seal(&self, token: &str) -> Vec<u8> {
        let mut nonce = [0; NONCE_LEN];
        getrandom::fill(&mut nonce).expect("the operating system gives random numbers");
        let mut bytes = token.as_bytes().to_vec();
        let sealed = self.key().seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes);
        sealed.expect("a token is short");
        [&nonce[..], &bytes].concat()
    }

    pub(super) fn open(&self, sealed: &[u8]) -> Option<String> {
        let (nonce, bytes) = sealed.split_first_chunk()?;
        let mut bytes = bytes.to_vec();
        let token = self.key().open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), &mut bytes).ok()?;
        String::from_utf8(token.to_vec()).ok()
    }

    fn key(&self) -> LessSafeKey {
        LessSafeKey::new(UnboundKey::new(&CHACHA20_POLY1305, &self.derive(b"refresh token")).expect("it has 32 bytes"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_its_own_cookie_opens_a_token() {
        let secret = SessionSecret::random();
        let sealed = secret.seal("hush");
        assert_eq!(secret.open(&sealed).as_deref(), Some("hush"));
        assert_eq!(SessionSecret::random().open(&sealed), None);
        assert_eq!(secret.open(&sealed[..5]), None);
    }
}
