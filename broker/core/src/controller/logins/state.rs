//! The logins in the image, and their limits.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use prost::Message;
use rpds::RedBlackTreeMapSync;

use super::stored::{LoginUpdate, StoredLogin};
use crate::controller::change::{Change, Kind};
use crate::rejection::Rejection;

/// Maximum number of logins in the cluster.
const LOGINS: usize = 10_000;

const LOGIN_BYTES: usize = 32 << 20;

/// Maximum number of logins of one user.
const USER_LOGINS: usize = 100;

pub(super) const USER_LOGIN_BYTES: usize = 512 << 10;

/// Browser logins by their ids. Expired logins are removed only when a new login starts.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Logins(RedBlackTreeMapSync<Vec<u8>, SizedLogin>);

#[derive(Clone, PartialEq, Eq, Debug)]
struct SizedLogin {
    login: StoredLogin,
    bytes: usize,
}

impl Logins {
    /// Finds a login.
    pub fn get(&self, id: &[u8]) -> Option<&StoredLogin> {
        self.0.get(id).map(|sized| &sized.login)
    }

    /// Adds a login.
    pub fn insert(&mut self, login: StoredLogin) {
        self.0.insert_mut(login.id.clone(), SizedLogin { bytes: login.encoded_len(), login });
    }

    /// Removes a login.
    pub fn remove(&mut self, id: &[u8]) {
        self.0.remove_mut(id);
    }

    /// Returns all logins.
    pub fn iter(&self) -> impl Iterator<Item = &StoredLogin> {
        self.0.values().map(|sized| &sized.login)
    }

    /// Returns a login as it would be after an update, unless it has ended or another update has come first.
    pub fn updated(&self, update: &LoginUpdate) -> Option<StoredLogin> {
        let mut login = self.get(&update.id)?.clone();
        let renewal = login.renewal.as_mut().filter(|renewal| renewal.version == update.version)?;
        renewal.version += 1;
        renewal.claimed_until_ms = update.claimed_until_ms;
        if let Some(token) = &update.sealed_token {
            renewal.sealed_token.clone_from(token);
        }

        if let Some(ends_ms) = update.ends_ms {
            login.ends_ms = ends_ms.min(renewal.last_ms);
        }
        if let Some(has_all_groups) = update.has_all_groups {
            login.token_groups.clone_from(&update.token_groups);
            login.has_all_groups = has_all_groups;
        }
        Some(login)
    }

    /// Applies an update. Returns false if [`Self::updated`] rejects it.
    pub fn update(&mut self, update: &LoginUpdate) -> bool {
        let Some(login) = self.updated(update) else { return false };
        self.insert(login);
        true
    }

    /// Returns the ids of the logins that end when a new one starts: those that have expired, and the oldest of a user
    /// with too many.
    pub fn displaced_by(&self, new: &StoredLogin, now: Timestamp) -> Result<Vec<Vec<u8>>, Rejection> {
        let mut displaced = Vec::new();
        let mut of_user = Vec::new();
        let mut bytes_of_others = 0;
        for sized in self.0.values() {
            if sized.login.last_ms() <= now.0 {
                displaced.push(sized.login.id.clone());
            } else if sized.login.user == new.user {
                of_user.push(sized);
            } else {
                bytes_of_others += sized.bytes;
            }
        }

        of_user.sort_by_key(|sized| std::cmp::Reverse(sized.login.last_ms()));
        let mut bytes_of_user = new.encoded_len() + of_user.iter().map(|sized| sized.bytes).sum::<usize>();
        while (of_user.len() >= USER_LOGINS || bytes_of_user > USER_LOGIN_BYTES)
            && let Some(oldest) = of_user.pop()
        {
            bytes_of_user -= oldest.bytes;
            displaced.push(oldest.login.id.clone());
        }

        if self.0.size() - displaced.len() >= LOGINS || bytes_of_others + bytes_of_user > LOGIN_BYTES {
            let message = format!(
                "the sessions have reached their limit of {LOGINS}, or of {LOGIN_BYTES} bytes: try again later"
            );
            return Err(Rejection::new(ErrorCode::ThrottlingQuotaExceeded, message));
        }
        Ok(displaced)
    }

    pub(in crate::controller) fn as_changes(&self) -> impl Iterator<Item = Change> {
        self.0.values().map(|sized| Kind::Login(sized.login.clone()).into())
    }
}
