//! An identity provider: it signs tokens for clients, and publishes its keys over HTTPS.

use std::io::{self, BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use ring::rand::SystemRandom;
use ring::signature::{ECDSA_P256_SHA256_FIXED_SIGNING, EcdsaKeyPair, KeyPair};
use rustls::{ServerConfig, ServerConnection, StreamOwned};
use serde_json::{Value, json};

use crate::certificates::Certificates;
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
    reply: Arc<std::sync::Mutex<Reply>>,
    requests: Arc<AtomicUsize>,
}

impl IdentityProvider {
    /// Starts a provider on `localhost`, which the certificates have to name.
    pub fn start(certificates: &Certificates, reply: Reply) -> Self {
        let config = certificates.server_config("localhost");
        let socket = TcpListener::bind("127.0.0.1:0").expect("a free port");
        let port = socket.local_addr().expect("is bound").port();
        let provider = Self { port, reply: Arc::new(reply.into()), requests: Arc::default() };
        let (reply, requests) = (Arc::clone(&provider.reply), Arc::clone(&provider.requests));
        std::thread::spawn(move || {
            for stream in socket.incoming().flatten() {
                requests.fetch_add(1, Ordering::Relaxed);
                let reply = reply.lock().expect("no panic").clone();
                // The other side may have had enough.
                drop(answer(stream, Arc::clone(&config), reply));
            }
        });
        provider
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

fn answer(stream: TcpStream, config: Arc<ServerConfig>, reply: Reply) -> io::Result<()> {
    stream.set_read_timeout(Some(DEADLINE))?;
    let connection = ServerConnection::new(config).map_err(io::Error::other)?;
    let mut stream = BufReader::new(StreamOwned::new(connection, stream));
    let (mut line, mut names_program) = (String::new(), false);
    while line != "\r\n" {
        line.clear();
        if stream.read_line(&mut line)? == 0 {
            return Ok(());
        }
        names_program |= line.to_lowercase().starts_with("user-agent:");
    }
    let head = |status: &str, more: &str| format!("HTTP/1.1 {status}\r\n{more}\r\n\r\n");
    match reply {
        // As the common rules of AWS WAF do.
        _ if !names_program => stream.get_mut().write_all(head("403 Forbidden", "Content-Length: 0").as_bytes())?,
        Reply::Keys(text) => {
            let head = head("200 OK", &format!("Content-Length: {}", text.len()));
            stream.get_mut().write_all((head + &text).as_bytes())?;
        }
        Reply::Redirect => {
            let head = head("302 Found", "Location: /elsewhere\r\nContent-Length: 0");
            stream.get_mut().write_all(head.as_bytes())?;
        }
        Reply::Endless => {
            stream.get_mut().write_all(head("200 OK", "Connection: close").as_bytes())?;
            loop {
                stream.get_mut().write_all(&[b' '; 1 << 14])?;
            }
        }
        Reply::Silent => drop(stream.read_line(&mut line)?),
        Reply::Close => {}
    }
    stream.get_mut().flush()
}
