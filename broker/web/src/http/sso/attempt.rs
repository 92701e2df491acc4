//! What a browser keeps in a cookie while it is at the identity provider. The cluster's secret signs it, which no backup has.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use highwater_common::sso::CodeSecrets;
use highwater_features::server::Server;
use highwater_protocol::error_code::ErrorCode;
use ring::hmac;
use serde::{Deserialize, Serialize};
use serde_json::json;
use subtle::ConstantTimeEq;

use crate::http::error::HttpError;
use crate::http::limits::{SIGN_ON_PAGE_BYTES, SIGN_ON_TIME};

#[derive(Serialize, Deserialize)]
pub(super) struct SignOnAttempt {
    pub(super) secrets: CodeSecrets,
    /// The console page to return to, as the part of its address after the `#`. So it cannot redirect to another site.
    pub(super) page: String,
    /// Whether the sign-on asks the identity provider for a refresh token.
    #[serde(default)]
    pub(super) is_renewable: bool,
    ends_ms: i64,
}

impl SignOnAttempt {
    pub(super) fn new(server: &Server, to: &str, is_renewable: bool) -> Result<Self, HttpError> {
        let is_page = to.is_empty() || (to.starts_with('#') && !to.contains(char::is_control));
        if !is_page {
            return Err(HttpError::invalid("the parameter to is no page of the console: write one such as #/topics"));
        }
        let page = match to.strip_prefix('#') {
            Some(page) if page.len() <= SIGN_ON_PAGE_BYTES => page,
            _ => "/",
        };
        let ends_ms = server.cluster().clocks().end_after(SIGN_ON_TIME);
        Ok(Self { secrets: CodeSecrets::random(), page: page.to_owned(), is_renewable, ends_ms })
    }

    /// Encodes and signs this sign-on attempt, and returns it as the value of its cookie.
    pub(super) fn sign(&self, server: &Server) -> Result<String, HttpError> {
        let text = URL_SAFE_NO_PAD.encode(json!(self).to_string());
        let no_secret = "the cluster has not stored its secret yet: try again";
        let signature =
            signature(server, &text).ok_or_else(|| HttpError::new(ErrorCode::BrokerNotAvailable, no_secret))?;
        Ok(format!("{text}.{signature}"))
    }

    /// Reads a cookie, unless it was changed or has expired.
    pub(super) fn verify(server: &Server, cookie: &str) -> Option<Self> {
        let (text, signed) = cookie.split_once('.')?;
        if !bool::from(signature(server, text)?.as_bytes().ct_eq(signed.as_bytes())) {
            return None;
        }
        let attempt: Self = serde_json::from_slice(&URL_SAFE_NO_PAD.decode(text).ok()?).ok()?;
        (!server.cluster().clocks().time_until(attempt.ends_ms).is_zero()).then_some(attempt)
    }
}

fn signature(server: &Server, text: &str) -> Option<String> {
    let key = hmac::Key::new(hmac::HMAC_SHA256, &server.image().security.secret.as_ref()?.0);
    Some(URL_SAFE_NO_PAD.encode(hmac::sign(&key, &[b"sign-on ", text.as_bytes()].concat())))
}
