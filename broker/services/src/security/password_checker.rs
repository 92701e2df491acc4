//! Checks passwords that clients send as they are (PLAIN), with the credentials for SCRAM: so there is one set of users.
//!
//! That is slow on purpose, so it runs in threads that come after all others, and correct passwords are remembered for a while.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Instant;

use highwater_core::controller::image::Image;
use highwater_core::controller::security::credentials::{Credential, ITERATIONS, ScramMechanism};
use highwater_protocol::ids::Timestamp;
use parking_lot::Mutex;
use ring::hmac;
use subtle::ConstantTimeEq;
use tokio::sync::oneshot;
use zeroize::Zeroizing;

use super::limits::{KNOWN_PASSWORD_TIME, KNOWN_PASSWORDS};
use super::password;
use crate::base::budget::counted_as;
use crate::base::platform;
use crate::base::sharing::{CallerId, Hold, Pool, Pools};

/// The niceness of the threads that hash passwords. They run at low priority, so that password guessing does not slow
/// down authenticated clients.
const NICENESS: i32 = 10;

/// Verifies PLAIN passwords. It caches correct ones as an HMAC of user, password and credential, so that an entry is
/// void once the credential changes.
pub struct PasswordChecker {
    key: hmac::Key,
    known: Mutex<BTreeMap<Vec<u8>, Instant>>,
    /// Limits the number of password checks that run at the same time.
    checks: Arc<Pool>,
}

impl PasswordChecker {
    pub fn new(pools: &Pools) -> Self {
        let mut key = [0; 32];
        getrandom::fill(&mut key).expect("the operating system gives random numbers");
        let processors = std::thread::available_parallelism().map_or(1, usize::from);
        Self {
            key: hmac::Key::new(hmac::HMAC_SHA256, &key),
            known: Mutex::default(),
            checks: pools.add("password_threads", processors / 2, Hold::Brief),
        }
    }

    /// Returns the user's SCRAM credential that a password matches, if any. During a rotation, that may be the old one.
    /// A failure takes the same time whether the password is wrong or the user does not exist.
    pub async fn fits(
        &self,
        image: &Image,
        now: Timestamp,
        address: IpAddr,
        user: &str,
        password: &[u8],
    ) -> Option<(ScramMechanism, Credential)> {
        for mechanism in ScramMechanism::ALL {
            for credential in accepted(image, user, mechanism, now) {
                if self.is_known(&self.entry(user, password, credential)) {
                    return Some((mechanism, credential.clone()));
                }
            }
        }

        for mechanism in ScramMechanism::ALL {
            // The current and the old password share their salt, so one hash is enough.
            let credentials = accepted(image, user, mechanism, now);
            // Without a credential the password is hashed all the same, so that the time does not reveal who exists.
            let (salt, iterations) = match credentials.first() {
                Some(credential) => (credential.salt.clone(), credential.iterations),
                None => (Vec::new(), *ITERATIONS.start()),
            };

            let copy = Zeroizing::new(password.to_vec());
            // The name of the user is only a claim so far.
            let check = self.checks.take(CallerId::new("", counted_as(address), user), 1).await;
            let hashed = in_thread(move || {
                let salted = password::salted(mechanism, &copy, &salt, iterations);
                password::credential_of_salted(mechanism, &salted, salt, iterations)
            });
            let hashed = hashed.await?;
            drop(check);

            for credential in credentials {
                if bool::from(hashed.stored_key.ct_eq(&credential.stored_key)) {
                    self.remember(self.entry(user, password, credential));
                    return Some((mechanism, credential.clone()));
                }
            }
        }
        None
    }

    fn entry(&self, user: &str, password: &[u8], credential: &Credential) -> Vec<u8> {
        let mut context = hmac::Context::with_key(&self.key);
        for part in [user.as_bytes(), &credential.stored_key, password] {
            context.update(&part.len().to_be_bytes());
            context.update(part);
        }
        context.sign().as_ref().to_vec()
    }

    fn is_known(&self, entry: &[u8]) -> bool {
        self.known.lock().get(entry).is_some_and(|since| since.elapsed() < KNOWN_PASSWORD_TIME)
    }

    fn remember(&self, entry: Vec<u8>) {
        let mut known = self.known.lock();
        if known.len() >= KNOWN_PASSWORDS {
            known.retain(|_, since| since.elapsed() < KNOWN_PASSWORD_TIME);
        }
        if known.len() < KNOWN_PASSWORDS {
            known.insert(entry, Instant::now());
        }
    }
}

/// Returns a user's current credential for a mechanism, and the old one unless it has expired.
fn accepted<'a>(image: &'a Image, user: &str, mechanism: ScramMechanism, now: Timestamp) -> Vec<&'a Credential> {
    let current = image.security.credentials.get(user, mechanism);
    let old = image.security.rotations.old_credential(user, mechanism, now);
    current.into_iter().chain(old).collect()
}

/// Runs something in a thread of its own with a low priority. Returns nothing if there can be no further thread.
async fn in_thread<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    let (done, result) = oneshot::channel();
    let run = move || {
        platform::set_thread_niceness(NICENESS);
        done.send(work())
    };
    std::thread::Builder::new().name("password".to_owned()).spawn(run).ok()?;
    result.await.ok()
}
