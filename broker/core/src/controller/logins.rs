//! The logins of browsers, so that each holds on every node. Nothing here lets anybody log in: only the browser has its cookie.
//! No backup and no mirror has them.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use prost::Message;
use rpds::RedBlackTreeMapSync;

use super::change::{Change, Kind};
use super::image::Image;
use super::rejected;
use crate::rejection::Rejection;

/// Most logins, and their bytes.
const LOGINS: usize = 10_000;
const LOGIN_BYTES: usize = 32 << 20;
/// Maximum number of logins of one user.
const USER_LOGINS: usize = 100;
const USER_LOGIN_BYTES: usize = 512 << 10;

/// One login. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct StoredLogin {
    /// A digest of the cookie.
    #[prost(bytes = "vec", tag = "1")]
    pub id: Vec<u8>,
    /// The name of the user.
    #[prost(string, tag = "2")]
    pub user: String,
    /// A digest of the cookie and the user's password, with which the login ends.
    #[prost(bytes = "vec", tag = "3")]
    pub password_check: Vec<u8>,
    /// When it ends, in ms since 1970.
    #[prost(int64, tag = "4")]
    pub ends_ms: i64,
    /// The groups in the user's token.
    #[prost(string, repeated, tag = "5")]
    pub token_groups: Vec<String>,
    /// Whether the user is in no others.
    #[prost(bool, tag = "6")]
    pub has_all_groups: bool,
    /// What people call the user, if the identity provider has said that.
    #[prost(string, optional, tag = "7")]
    pub name: Option<String>,
    /// With this, the identity provider can move `ends_ms`.
    #[prost(message, optional, tag = "8")]
    pub renewal: Option<Renewal>,
}

/// What renews a login. Fields may be added, but never changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct Renewal {
    /// The refresh token, encrypted with a key that only the cookie has.
    #[prost(bytes = "vec", tag = "1")]
    pub sealed_token: Vec<u8>,
    /// When the login ends in any case, in ms since 1970.
    #[prost(int64, tag = "2")]
    pub last_ms: i64,
    /// Counts the updates.
    #[prost(uint64, tag = "3")]
    pub version: u64,
    /// Until then, only one node asks the provider. Providers end a login whose refresh token is used twice.
    #[prost(int64, tag = "4")]
    pub claimed_until_ms: i64,
}

/// A step of a renewal. It has only what changes, because the controller's log keeps it. Fields may be added, but never changed or
/// removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct LoginUpdate {
    /// That of the login.
    #[prost(bytes = "vec", tag = "1")]
    pub id: Vec<u8>,
    /// The [`Renewal::version`] that it follows.
    #[prost(uint64, tag = "2")]
    pub version: u64,
    /// See [`Renewal::claimed_until_ms`].
    #[prost(int64, tag = "3")]
    pub claimed_until_ms: i64,
    /// See [`StoredLogin::ends_ms`].
    #[prost(int64, optional, tag = "4")]
    pub ends_ms: Option<i64>,
    /// See [`Renewal::sealed_token`].
    #[prost(bytes = "vec", optional, tag = "5")]
    pub sealed_token: Option<Vec<u8>>,
    /// These count only together with `has_all_groups`.
    #[prost(string, repeated, tag = "6")]
    pub token_groups: Vec<String>,
    /// Is there if the groups have changed.
    #[prost(bool, optional, tag = "7")]
    pub has_all_groups: Option<bool>,
}

impl StoredLogin {
    /// Returns when it ends in any case.
    pub fn last_ms(&self) -> i64 {
        self.renewal.as_ref().map_or(self.ends_ms, |renewal| renewal.last_ms)
    }
}

/// Logins by their ids. Expired ones stay until the next one starts.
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

    /// Makes an update. Returns false if [`Self::updated`] rejects it.
    pub fn update(&mut self, update: &LoginUpdate) -> bool {
        let Some(login) = self.updated(update) else { return false };
        self.insert(login);
        true
    }

    /// Returns the ids of the logins that end when a new one starts: those that have expired, and the oldest of a user with too many.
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

    pub(super) fn as_changes(&self) -> impl Iterator<Item = Change> {
        self.0.values().map(|sized| Kind::Login(sized.login.clone()).into())
    }
}

pub(super) fn start(image: &Image, login: StoredLogin, now: Timestamp) -> (Vec<Change>, Result<(), Rejection>) {
    let displaced = match image.logins.displaced_by(&login, now) {
        Ok(displaced) => displaced,
        Err(rejection) => return (Vec::new(), rejected(rejection)),
    };
    let mut changes: Vec<Change> = displaced.into_iter().map(|id| Kind::LoginEnded(id).into()).collect();
    changes.push(Kind::Login(login).into());
    (changes, Ok(()))
}

pub(super) fn update(image: &Image, update: LoginUpdate) -> (Vec<Change>, Result<(), Rejection>) {
    if image.logins.updated(&update).is_none() {
        let message = "the login has ended, or another node renews it".to_owned();
        return (Vec::new(), rejected(Rejection::new(ErrorCode::InvalidUpdateVersion, message)));
    }
    (vec![Kind::LoginUpdated(update).into()], Ok(()))
}

pub(super) fn end(image: &Image, id: Vec<u8>) -> Vec<Change> {
    if image.logins.get(&id).is_some() { vec![Kind::LoginEnded(id).into()] } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller::backup::SavedState;

    fn login(user: &str, number: u8) -> StoredLogin {
        StoredLogin { id: vec![number], user: user.to_owned(), ends_ms: 1000 + i64::from(number), ..Default::default() }
    }

    #[test]
    fn a_user_displaces_only_own_logins_and_expired_ones() {
        let mut logins = Logins::default();
        logins.insert(login("bob", 0));
        (1..=100).for_each(|number| logins.insert(login("ann", number)));
        assert_eq!(logins.displaced_by(&login("ann", 200), Timestamp(0)), Ok(vec![vec![1]]));
        assert_eq!(logins.displaced_by(&login("bob", 200), Timestamp(0)), Ok(vec![]));
        assert_eq!(logins.displaced_by(&login("cy", 200), Timestamp(1000)), Ok(vec![vec![0]]));
        let large = StoredLogin { token_groups: vec!["g".repeat(USER_LOGIN_BYTES)], ..login("bob", 200) };
        assert_eq!(logins.displaced_by(&large, Timestamp(0)), Ok(vec![vec![0]]));
    }

    #[test]
    fn one_of_two_renewals_counts_and_none_brings_a_login_back() {
        let renewal = Renewal { last_ms: 9000, ..Renewal::default() };
        let mut logins = Logins::default();
        logins.insert(StoredLogin { renewal: Some(renewal), ..login("ann", 1) });
        assert_eq!(logins.displaced_by(&login("bob", 2), Timestamp(5000)), Ok(vec![]));

        let claim = LoginUpdate { id: vec![1], claimed_until_ms: 6000, ..LoginUpdate::default() };
        assert!(logins.update(&claim) && !logins.update(&claim));
        assert!(logins.update(&LoginUpdate { version: 1, ends_ms: Some(20_000), ..claim.clone() }));
        assert_eq!(logins.get(&[1]).map(|login| login.ends_ms), Some(9000));

        logins.remove(&[1]);
        assert!(!logins.update(&LoginUpdate { version: 2, ..claim }));
    }

    #[test]
    fn a_snapshot_has_the_logins_and_a_backup_does_not() {
        let mut image = Image::default();
        image.fold(Kind::Login(login("ann", 1)).into());
        assert!(image.as_changes().contains(&Kind::Login(login("ann", 1)).into()));
        assert_eq!(SavedState::of(&image), SavedState::of(&Image::default()));
    }
}
