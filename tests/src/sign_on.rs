//! A provider of OpenID Connect at which the person agrees at once, and a browser for it.
//!
//! It is as strict as the strictest real ones: no device flow, a refresh token that works once, an ID token after a renewal only
//! for the scope `openid`, and groups only at UserInfo.

use std::collections::BTreeMap;
use std::net::TcpListener;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::SystemTime;

use serde_json::{Value, json};
use tempfile::TempDir;

use crate::caller::Caller;
use crate::http_server::{self, Request, Response};
use crate::identity_provider::{SigningKey, published};

/// The user of the person.
pub const PERSON: &str = "6f1c2a9e-41d7";
/// What each refresh token begins with.
pub const REFRESH_TOKEN: &str = "secret-refresh-token";

/// A running provider.
pub struct SignOnProvider {
    /// Its address.
    pub issuer: String,
    keys_url: String,
    state: Arc<Mutex<ProviderState>>,
    _dir: TempDir,
}

/// What tests change and look at.
pub struct ProviderState {
    /// The groups of the person.
    pub groups: Vec<&'static str>,
    /// How long tokens last.
    pub seconds: u64,
    /// Whether the person's login has ended.
    pub has_ended: bool,
    /// Whether it answers requests for tokens with 503.
    pub is_down: bool,
    /// Whether UserInfo answers with 429.
    pub is_user_info_busy: bool,
    /// Whether a renewal can bring an ID token.
    pub renews_id_tokens: bool,
    /// Whether a renewal has to name its scopes, as at Entra ID.
    pub needs_scopes: bool,
    /// Whether a login replaces the refresh token of the one before, and the rejection has the words of Dex.
    pub is_dex: bool,
    /// Whether it lists the endpoints of Dex.
    pub has_dex_endpoints: bool,
    /// How often it has issued tokens.
    pub issued: u32,
    issuer: String,
    key: SigningKey,
}

impl SignOnProvider {
    /// Starts one.
    pub fn start() -> Self {
        let socket = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let issuer = format!("http://{}", socket.local_addr().expect("is bound"));
        let key = SigningKey::new("a");
        let dir = tempfile::tempdir().expect("a folder");
        let keys = dir.path().join("keys");
        std::fs::write(&keys, published(&[&key])).expect("writes");

        let state = ProviderState {
            groups: vec!["shop"],
            seconds: 600,
            has_ended: false,
            is_down: false,
            is_user_info_busy: false,
            renews_id_tokens: true,
            needs_scopes: false,
            is_dex: false,
            has_dex_endpoints: false,
            issued: 0,
            issuer: issuer.clone(),
            key,
        };
        let state = Arc::new(Mutex::new(state));
        let shared = Arc::clone(&state);
        http_server::serve(socket, None, move |mut connection| {
            let request = connection.read_request()?;
            let (status, body) = shared.lock().expect("no panic").answer(&request);
            connection.send(&Response::new(status, body.to_string()).with_header("connection: close"))
        });
        Self { issuer, keys_url: format!("file://{}", keys.display()), state, _dir: dir }
    }

    /// Returns its state.
    pub fn state(&self) -> MutexGuard<'_, ProviderState> {
        self.state.lock().expect("no panic")
    }

    /// Returns the settings of a node that trusts it.
    pub fn settings(&self) -> Vec<(&str, &str)> {
        vec![
            ("sasl.enabled.mechanisms", "OAUTHBEARER,SCRAM-SHA-256,SCRAM-SHA-512"),
            ("sasl.oauthbearer.jwks.endpoint.url", &self.keys_url),
            ("sasl.oauthbearer.expected.issuer", &self.issuer),
            ("sasl.oauthbearer.expected.audience", "highwater"),
            ("sso.client.id", "highwater"),
            ("sso.url", "http://localhost"),
            ("sso.groups.claim", "groups"),
        ]
    }

    /// Returns the token of a service, which has no groups.
    pub fn service_token(&self) -> String {
        self.state().sign(json!({ "sub": "orders" }))
    }
}

impl ProviderState {
    fn answer(&mut self, request: &Request) -> (u16, Value) {
        let issuer = &self.issuer;
        match request.target() {
            "/userinfo" if self.is_user_info_busy => (429, Value::Null),
            "/userinfo" if request.headers.get("authorization").is_some_and(|token| token == "Bearer opaque") => {
                (200, json!({ "sub": PERSON, "groups": self.groups, "preferred_username": "annika" }))
            }
            "/userinfo" => (401, Value::Null),
            "/token" if self.is_down => (503, Value::Null),
            "/token" => self.tokens(&parameters(&String::from_utf8_lossy(&request.body))),
            _ => {
                let mut metadata = json!({
                    "issuer": issuer, "authorization_endpoint": format!("{issuer}/authorize"),
                    "token_endpoint": format!("{issuer}/token"), "userinfo_endpoint": format!("{issuer}/userinfo"),
                    "scopes_supported": ["openid", "offline_access"],
                });
                if self.has_dex_endpoints {
                    metadata["authorization_endpoint"] = json!(format!("{issuer}/auth"));
                    metadata["jwks_uri"] = json!(format!("{issuer}/keys"));
                }
                (200, metadata)
            }
        }
    }

    fn tokens(&mut self, form: &BTreeMap<String, String>) -> (u16, Value) {
        let mut tokens = json!({ "token_type": "Bearer", "access_token": "opaque", "expires_in": self.seconds });
        let mut has_id_token = true;
        match form["grant_type"].as_str() {
            // Like some providers, it takes the secret only in the body.
            "client_credentials" if form.get("client_secret").is_some_and(|secret| secret == "hush") => {
                self.issued += 1;
                tokens["access_token"] = json!(self.sign(json!({ "sub": form["client_id"] })));
                return (200, tokens);
            }
            "client_credentials" => return (401, json!({ "error": "invalid_client" })),
            "refresh_token" if self.needs_scopes && !form.contains_key("scope") => {
                return (400, json!({ "error": "invalid_request", "error_description": "AADSTS90009" }));
            }
            "refresh_token" => {
                let is_replaced = form["refresh_token"] != format!("{REFRESH_TOKEN}-{}", self.issued);
                if self.is_dex && (is_replaced || self.has_ended) {
                    let why = "Refresh token is invalid or has already been claimed by another client.";
                    return (400, json!({ "error": "invalid_request", "error_description": why }));
                }
                self.has_ended |= is_replaced;
                has_id_token = self.renews_id_tokens && form.get("scope").is_some_and(|scope| scope.contains("openid"));
            }
            _ => self.has_ended = false,
        }
        if self.has_ended {
            return (400, json!({ "error": "invalid_grant" }));
        }

        self.issued += 1;
        tokens["refresh_token"] = json!(format!("{REFRESH_TOKEN}-{}", self.issued));
        if has_id_token {
            // The code is the nonce, and the hash is that of `opaque`.
            let claims = json!({ "sub": PERSON, "nonce": form.get("code"), "at_hash": "bSKYhMEmi7CrMtjaMV0P5Q" });
            tokens["id_token"] = json!(self.sign(claims));
        }
        (200, tokens)
    }

    fn sign(&self, mut claims: Value) -> String {
        let now = SystemTime::UNIX_EPOCH.elapsed().expect("after 1970").as_secs_f64();
        claims["iss"] = json!(self.issuer);
        claims["aud"] = json!("highwater");
        claims["iat"] = json!(now);
        claims["exp"] = json!(now + self.seconds as f64);
        self.key.sign(&claims)
    }
}

/// Returns the query with which the provider sends a browser back from this address.
pub fn agree(address: &str) -> String {
    let parameters = parameters(address.split_once('?').expect("a query").1);
    format!("code={}&state={}", parameters["nonce"], parameters["state"])
}

/// Logs in to the console of a node. Returns a caller with the cookie of the session.
pub fn log_in_to_console(node: &Caller) -> Caller {
    let cookie = |line: Option<&str>| line.and_then(|line| line.split(';').next()).expect("a cookie").to_owned();
    let begun = node.get("/console/sso/login");
    let query = agree(begun.header("location").expect("it leads to the provider"));
    let done = node.with("cookie", &cookie(begun.header("set-cookie"))).get(&format!("/console/sso/callback?{query}"));
    assert_eq!(done.status, 303);
    node.with("cookie", &cookie(done.header("set-cookie")))
}

/// The values that tests need have no escapes.
fn parameters(query: &str) -> BTreeMap<String, String> {
    query
        .split('&')
        .filter_map(|pair| pair.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}
