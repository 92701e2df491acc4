//! An identity provider: it signs tokens for clients, and publishes its keys over HTTPS.

use std::io;
use std::net::TcpListener;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use serde_json::{Value, json};

use crate::certificates::Certificates;
use crate::http_server::{self, Connection, Response};
use crate::wait;

/// `iss` of its tokens.
pub const ISSUER: &str = "https://id.example/realms/shop";
/// `aud` of its tokens.
pub const AUDIENCE: &str = "kafka";
const DEADLINE: Duration = Duration::from_secs(20);

/// A key that signs tokens.
pub struct SigningKey {
    id: String,
    pair: EcdsaKeyPair,
}

impl SigningKey {
    /// Creates a key with this name.
    pub fn new(id: &str) -> Self {
        let (algorithm, random) = (&ECDSA_P256_SHA256_FIXED_SIGNING, SystemRandom::new());
        let generated = EcdsaKeyPair::generate_pkcs8(algorithm, &random).expect("the system has random numbers");
        let pair = EcdsaKeyPair::from_pkcs8(algorithm, generated.as_ref(), &random).expect("it was just written");
        Self { id: id.to_owned(), pair }
    }

    /// Returns a token with which a user can log in for some time.
    pub fn token(&self, user: &str, lifetime: Duration) -> String {
        let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970");
        let (issued, expires) = (now.as_secs_f64(), (now + lifetime).as_secs_f64());
        self.sign(&json!({ "sub": user, "iss": ISSUER, "aud": AUDIENCE, "iat": issued, "exp": expires }))
    }

    /// Returns a token with these claims.
    pub fn sign(&self, claims: &Value) -> String {
        let header = json!({ "alg": "ES256", "typ": "JWT", "kid": self.id });
        let signed = [&header, claims].map(|part| BASE64.encode(part.to_string())).join(".");
        let signature = self.pair.sign(&SystemRandom::new(), signed.as_bytes()).expect("the system has random numbers");
        format!("{signed}.{}", BASE64.encode(signature))
    }

    fn published(&self) -> Value {
        // An uncompressed point: 4, and the coordinates.
        let (x, y) = self.pair.public_key().as_ref()[1..].split_at(32);
        let [x, y] = [x, y].map(|coordinate| BASE64.encode(coordinate));
        json!({ "kty": "EC", "crv": "P-256", "use": "sig", "kid": self.id, "x": x, "y": y })
    }
}

/// Returns keys as an identity provider publishes them.
pub fn published(keys: &[&SigningKey]) -> String {
    json!({ "keys": keys.iter().map(|key| key.published()).collect::<Vec<_>>() }).to_string()
}

/// What the provider does with a request for its keys.
#[derive(Clone, Debug)]
pub enum Reply {
    /// Sends this text.
    Keys(String),
    /// Names another address.
    Redirect,
    /// Sends bytes until the other side has enough.
    Endless,
    /// Sends nothing, and waits until the other side closes the connection.
    Silent,
    /// Closes the connection.
    Close,
}

/// A provider whose keys can be fetched.
pub struct IdentityProvider {
    port: u16,
    reply: Arc<Mutex<Reply>>,
    requests: Arc<AtomicUsize>,
}

impl IdentityProvider {
    /// Starts a provider on `localhost`, which the certificates have to name.
    pub fn start(certificates: &Certificates, reply: Reply) -> Self {
        let config = certificates.server_config("localhost");
        let socket = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let reply = Arc::new(Mutex::new(reply));
        let requests = Arc::new(AtomicUsize::new(0));

        let current_reply = Arc::clone(&reply);
        let counter = Arc::clone(&requests);
        let address = http_server::serve(socket, Some(config), move |connection| {
            counter.fetch_add(1, Ordering::Relaxed);
            let reply = current_reply.lock().expect("no panic").clone();
            answer(connection, reply)
        });
        Self { port: address.port(), reply, requests }
    }

    /// Returns the address of its keys.
    pub fn url(&self) -> String {
        format!("https://localhost:{}/keys", self.port)
    }

    /// Changes what it does.
    pub fn set(&self, reply: Reply) {
        *self.reply.lock().expect("no panic") = reply;
    }

    /// Returns how often it was asked.
    pub fn requests(&self) -> usize {
        self.requests.load(Ordering::Relaxed)
    }

    /// Waits until it has been asked this many times more.
    pub fn wait_for_requests(&self, more: usize) {
        let goal = self.requests() + more;
        wait::until("the provider is asked for its keys", DEADLINE, || self.requests() >= goal);
    }
}

/// Answers one request.
fn answer(mut connection: Connection, reply: Reply) -> io::Result<()> {
    let request = connection.read_request()?;
    if !request.headers.contains_key("user-agent") {
        // As the common rules of AWS WAF do.
        return connection.send(&Response::new(403, ""));
    }

    match reply {
        Reply::Keys(text) => connection.send(&Response::new(200, text)),
        Reply::Redirect => connection.send(&Response::new(302, "").with_header("Location: /elsewhere")),
        Reply::Endless => {
            connection.send_bytes(b"HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n")?;
            loop {
                connection.send_bytes(&[b' '; 1 << 14])?;
            }
        }
        Reply::Silent => connection.wait_for_close(),
        Reply::Close => Ok(()),
    }
}
