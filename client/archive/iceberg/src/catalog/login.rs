//! Sends requests to a REST catalog as its user, and explains the answers.

use std::time::{Duration, Instant};

use bytes::Bytes;
use highwater_bucket::FailureKind;
use highwater_bucket::s3::{Signer, User};
use highwater_http::{Authorities, HttpClient, Proxy, RequestError};
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE};
use http::{HeaderValue, Method, Request, StatusCode, Uri};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use tokio::sync::Mutex;

use crate::limits::{CATALOG_TIME, CREDENTIALS_TIME, METADATA_BYTES, QUOTED_CHARS};
use crate::{CatalogAddress, Error, Login, Result, Secret, variable};

const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~');

pub(super) struct Session {
    http: HttpClient,
    proof: Proof,
}

enum Proof {
    None,
    Token(Secret),
    OAuth(OAuth),
    Signature(Signer),
}

struct OAuth {
    url: String,
    /// The request for a token, without the secret.
    form: String,
    secret: Secret,
    token: Mutex<Option<IssuedToken>>,
}

struct IssuedToken {
    text: String,
    /// When to renew the token: after half of its lifetime.
    renew_at: Instant,
}

/// The keys for S3 that a request wants to use.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Keys {
    Vended,
    Own,
}

pub(super) struct Answer {
    pub status: StatusCode,
    pub body: Bytes,
    /// The secret that the request contained, which must be kept out of error messages.
    secret: Option<String>,
}

impl Session {
    /// Creates a session with a REST catalog. `base` is the catalog's URL up to `/v1`.
    pub(super) fn new(address: &CatalogAddress, base: &str) -> Result<Self> {
        let proof = match &address.login {
            Login::None => Proof::None,
            Login::Token(token) => Proof::Token(token.clone()),
            Login::OAuth { client_id, secret, scope, token_url } => {
                let url = token_url.as_deref().map(|url| checked_url("the URL for tokens", url)).transpose()?;
                let form = format!(
                    "grant_type=client_credentials&client_id={}&scope={}",
                    encode(client_id),
                    encode(scope.as_deref().unwrap_or("catalog"))
                );
                let url = url.map_or_else(|| format!("{base}/oauth/tokens"), str::to_owned);
                Proof::OAuth(OAuth { url, form, secret: secret.clone(), token: Mutex::new(None) })
            }
            Login::SigV4 { service, region } => {
                let region = region.clone().or(address.options.region.clone());
                let credentials = address.options.credentials();
                let signer =
                    Signer::new(service, region, credentials, User::Command, Proxy::of_environment(), &variable);
                Proof::Signature(signer.map_err(Error::Invalid)?)
            }
        };
        let authorities = variable("AWS_CA_BUNDLE").map(|path| Authorities::of_file("AWS_CA_BUNDLE", path.into()));
        Ok(Self { http: HttpClient::through(Proxy::of_environment(), authorities.unwrap_or_default()), proof })
    }

    /// Sends a GET, or a POST if there is a body.
    pub(super) async fn send(&self, url: &str, body: Option<&Value>) -> Result<Answer> {
        let answer = self.send_with_login(url, body, Keys::Vended).await?;
        // Polaris rejects the wish for keys if its store cannot hand out any.
        if answer.status == StatusCode::BAD_REQUEST {
            return self.send_with_login(url, body, Keys::Own).await;
        }
        Ok(answer)
    }

    async fn send_with_login(&self, url: &str, body: Option<&Value>, keys: Keys) -> Result<Answer> {
        let answer = self.send_once(url, body, keys).await?;
        // A token may end before its time. Iceberg's own status for that is 419.
        if let Proof::OAuth(oauth) = &self.proof
            && matches!(answer.status.as_u16(), 401 | 419)
        {
            *oauth.token.lock().await = None;
            return self.send_once(url, body, keys).await;
        }
        Ok(answer)
    }

    async fn send_once(&self, url: &str, body: Option<&Value>, keys: Keys) -> Result<Answer> {
        let mut request = request(url, body.map(|body| ("application/json", body.to_string())))?;
        if keys == Keys::Vended {
            request.headers_mut().insert("x-iceberg-access-delegation", HeaderValue::from_static("vended-credentials"));
        }

        let token = self.token().await?;
        if let Some(token) = &token {
            let Ok(value) = HeaderValue::try_from(format!("Bearer {token}")) else {
                return Err(Error::Invalid("the catalog's token has a line break or another control character".into()));
            };
            request.headers_mut().insert(AUTHORIZATION, value);
        }
        if let Proof::Signature(signer) = &self.proof {
            signer.sign(&mut request).await.map_err(|failure| {
                let kind = if failure.kind == FailureKind::Denied { Error::Denied } else { Error::Unavailable };
                kind(format!("cannot sign a request to the catalog: {failure}"))
            })?;
        }
        let session_token = request.headers().get("x-amz-security-token").and_then(|token| token.to_str().ok());
        let secret = token.or(session_token.map(str::to_owned));
        self.exchange(request, secret).await
    }

    async fn token(&self) -> Result<Option<String>> {
        match &self.proof {
            Proof::None | Proof::Signature(_) => Ok(None),
            Proof::Token(token) => Ok(Some(token.read()?.trim().to_owned())),
            Proof::OAuth(oauth) => self.oauth_token(oauth).await.map(Some),
        }
    }

    async fn oauth_token(&self, oauth: &OAuth) -> Result<String> {
        // The lock is held during the request, so that others wait for its token.
        let mut current = oauth.token.lock().await;
        if let Some(token) = &*current
            && token.renew_at > Instant::now()
        {
            return Ok(token.text.clone());
        }

        let secret = oauth.secret.read()?;
        let form = format!("{}&client_secret={}", oauth.form, encode(&secret));
        let request = request(&oauth.url, Some(("application/x-www-form-urlencoded", form)))?;
        let answer = self.exchange(request, Some(secret)).await?;
        let token = answer.issued_token(&oauth.url)?;
        Ok(current.insert(token).text.clone())
    }

    async fn exchange(&self, request: Request<Bytes>, secret: Option<String>) -> Result<Answer> {
        let server = request.uri().authority().map_or(String::new(), ToString::to_string);
        let failed = |error: RequestError| {
            let hint = if error.is_unknown_issuer() { "; name its CA in AWS_CA_BUNDLE" } else { "" };
            Error::Unavailable(format!("the request to the catalog at {server} failed: {error}{hint}"))
        };
        let response = self.http.send(request, CATALOG_TIME, METADATA_BYTES).await.map_err(failed)?;
        Ok(Answer { status: response.status, body: response.body.map_err(failed)?, secret })
    }
}

impl Answer {
    /// Whether the response body is JSON. A catalog answers in JSON, while a proxy that cannot reach it does not.
    pub(super) fn is_json(&self) -> bool {
        serde_json::from_slice::<serde::de::IgnoredAny>(&self.body).is_ok()
    }

    /// Returns the body of a successful response, or else an error. `action` completes the message "cannot …".
    pub(super) fn success(self, action: &str) -> Result<Bytes> {
        let (kind, advice): (fn(String) -> Error, _) = match self.status.as_u16() {
            200..=299 => return Ok(self.body),
            300..=399 => (Error::Invalid, "; use the URL that it redirects to"),
            401 | 419 => (Error::Denied, "; check the login for the catalog"),
            403 => (Error::Denied, "; check the permissions of the catalog's user"),
            404 if !self.is_json() => (Error::Unavailable, "; check the catalog's URL, and the proxy before it"),
            408 | 429 | 500.. => (Error::Unavailable, ""),
            _ => (Error::Invalid, ""),
        };
        Err(kind(format!("cannot {action}: the catalog answered {}{}{advice}", self.status, self.message())))
    }

    fn issued_token(self, url: &str) -> Result<IssuedToken> {
        let action = format!("get a token from {url}");
        // OAuth2 rejects a wrong secret with 400.
        if self.status == StatusCode::BAD_REQUEST {
            let advice = "check the login for the catalog, and --catalog-scope";
            return Err(Error::Denied(format!(
                "cannot {action}: it answered {}{}; {advice}",
                self.status,
                self.message()
            )));
        }

        let json: Value = serde_json::from_slice(&self.success(&action)?).unwrap_or_default();
        let token = json["access_token"].as_str();
        let token = token.ok_or_else(|| Error::Invalid(format!("cannot {action}: its answer has none")))?;
        let seconds = json["expires_in"].as_u64().map(|seconds| seconds.min(u32::MAX.into()));
        let lifetime = seconds.map_or(CREDENTIALS_TIME, Duration::from_secs);
        Ok(IssuedToken { text: token.to_owned(), renew_at: Instant::now() + lifetime / 2 })
    }

    /// Returns the server's own words, after a colon.
    fn message(&self) -> String {
        let json: Value = serde_json::from_slice(&self.body).unwrap_or_default();
        let texts = [&json["error"]["message"], &json["error_description"], &json["message"], &json["error"]];
        let Some(text) = texts.into_iter().find_map(Value::as_str) else { return String::new() };
        let text = match self.secret.as_deref().filter(|secret| !secret.is_empty()) {
            Some(secret) => text.replace(secret, "(hidden)").replace(&encode(secret), "(hidden)"),
            None => text.to_owned(),
        };
        let quoted: String = text.chars().filter(|character| !character.is_control()).take(QUOTED_CHARS).collect();
        format!(": {quoted}")
    }
}

/// Encodes a name for a path, a query or a form.
pub(super) fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

/// Checks that a URL is HTTP or HTTPS, without credentials, a query or a fragment. The error does not repeat the URL,
/// which may contain a password.
pub(super) fn checked_url<'a>(what: &str, url: &'a str) -> Result<&'a str> {
    let url = url.trim();
    let is_http = url.parse::<Uri>().is_ok_and(|uri| matches!(uri.scheme_str(), Some("http" | "https")));
    if !is_http || url.contains(['@', '?', '#']) {
        return Err(Error::Invalid(format!("write {what} as https://HOST/PATH, without a password or a query")));
    }
    Ok(url)
}

fn request(url: &str, body: Option<(&str, String)>) -> Result<Request<Bytes>> {
    let builder = Request::builder().uri(url).header(ACCEPT, "application/json");
    let request = match body {
        Some((kind, body)) => builder.method(Method::POST).header(CONTENT_TYPE, kind).body(body.into()),
        None => builder.body(Bytes::new()),
    };
    request.map_err(|error| Error::Invalid(format!("cannot send a request to {url}: {error}")))
}
