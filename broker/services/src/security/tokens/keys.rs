//! The keys of an identity provider (JWKS, RFC 7517). They are read again while the node runs, because providers change them.

use std::sync::Arc;
use std::time::Duration;

use highwater_http::Proxy;
use highwater_keystore::tokens::{Claims, KeySet, SignedToken};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::source;
use crate::config::{KeySource, TokenSettings};
use crate::security::limits::KEY_WAIT;

/// The keys of an identity provider, as they were read last. While reading fails, the old ones stay.
pub(super) struct KeyStore {
    pub(super) settings: TokenSettings,
    keys: Mutex<Arc<KeySet>>,
    /// Minimum interval between reloads of the signing keys that tokens trigger.
    interval: Duration,
    /// Requests a refetch of the signing keys, because a token could not be verified with any of the current ones.
    read_request: Notify,
    /// When the last completed fetch of the keys began.
    last: watch::Sender<Option<Instant>>,
}

impl KeyStore {
    /// Creates the store. A key file is read at once and has to exist, while an identity provider may start later than
    /// this node.
    pub(super) fn open(settings: &TokenSettings, interval: Duration) -> Result<Self, String> {
        let keys = match &settings.keys {
            KeySource::File(path) => source::read_file(path).and_then(|text| KeySet::parse(&text)),
            KeySource::Https(_) => source::authorities(settings).read().map(|_| KeySet::default()),
        };
        let keys = keys.map_err(|reason| format!("cannot use the keys in {}: {reason}", settings.keys))?;
        Ok(Self {
            settings: settings.clone(),
            keys: Mutex::new(Arc::new(keys)),
            interval,
            read_request: Notify::new(),
            last: watch::Sender::new(None),
        })
    }

    /// Verifies a token's signature, and returns its claims. The signing key may be newer than the cached keys, so a
    /// token is rejected only after they were fetched again. All waiting logins share that fetch.
    pub(super) async fn verify(&self, token: &SignedToken<'_>) -> Result<Claims, String> {
        let arrival = Instant::now();
        if let Ok(claims) = token.verify(&self.current_keys()) {
            return Ok(claims);
        }

        self.read_request.notify_one();
        // Without an answer in time, the login fails.
        drop(timeout(KEY_WAIT, self.last.subscribe().wait_for(|began| *began >= Some(arrival))).await);
        token.verify(&self.current_keys())
    }

    fn current_keys(&self) -> Arc<KeySet> {
        Arc::clone(&self.keys.lock())
    }

    /// Reloads the identity provider's signing keys regularly, and when a token is signed by an unknown key.
    pub(super) async fn keep_current(self: Arc<Self>, proxy: Proxy) {
        let (mut retry, longest) = self.settings.retry;
        loop {
            let began = Instant::now();
            match source::read(&self.settings, &proxy).await.and_then(|text| KeySet::parse(&text)) {
                Ok(keys) => *self.keys.lock() = Arc::new(keys),
                Err(reason) => {
                    let source = &self.settings.keys;
                    let known = self.keys.lock().len();
                    tracing::warn!(%source, %reason, known, "failed to read the keys for tokens; the node keeps those it has");
                }
            }
            // After the keys are stored, because this wakes the logins that wait for them.
            self.last.send_replace(Some(began));

            let pause = if self.keys.lock().is_empty() { retry } else { self.settings.refresh };
            retry = retry.saturating_mul(2).min(longest);
            let read_request = async {
                self.read_request.notified().await;
                sleep_until(began + self.interval).await;
            };
            tokio::select! {
                () = sleep(pause) => {}
                () = read_request => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_keystore::tokens::{KEY_SET_BYTES, KEYS};
    use serde_json::json;

    use super::*;

    fn write(settings: &TokenSettings, names: &[&str]) {
        let key = |name: &&str| json!({ "kty": "RSA", "kid": name, "n": "AQAB", "e": "AQAB" });
        let text = json!({ "keys": names.iter().map(key).collect::<Vec<_>>() }).to_string();
        let KeySource::File(path) = &settings.keys else { panic!("a file") };
        std::fs::write(path, text).expect("writes");
    }

    fn settings(dir: &std::path::Path) -> TokenSettings {
        TokenSettings {
            keys: KeySource::File(dir.join("keys.json")),
            authorities: None,
            trust_passwords: crate::config::StorePasswords::default(),
            issuer: None,
            audiences: Vec::new(),
            clock_skew: Duration::ZERO,
            user_claim: "sub".to_owned(),
            refresh: Duration::from_secs(3600),
            retry: (Duration::from_millis(100), Duration::from_secs(10)),
        }
    }

    #[test]
    fn a_file_that_is_no_set_of_keys_stops_the_start() {
        let dir = tempfile::tempdir().expect("a directory");
        let settings = settings(dir.path());
        let error = |reason: &str| {
            let error = KeyStore::open(&settings, Duration::ZERO).err().expect(reason);
            assert!(error.contains("keys.json: ") && error.contains(reason), "{error}");
        };
        error("No such file");
        write(&settings, &[]);
        error("there is no RSA or EC key for signatures");
        write(&settings, &["a"; KEYS + 1]);
        error("there are 101 keys, more than 100");
        write(&settings, &[&"a".repeat(KEY_SET_BYTES)]);
        error("the set of keys has more than 1048576 bytes");
    }
}
