//! The login sessions of browsers.
//!
//! A browser may reach any node, so its session has to be valid on all of them, and is therefore kept by the
//! controller. Each step of a renewal names the version that it follows, so that only one node at a time uses the
//! refresh token.
//!
//! Invariant: nothing that is stored here is enough to log in. Only the browser has the cookie; the controller has its
//! digest. Backups and mirrors leave sessions out.

pub(super) mod state;
pub(super) mod stored;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;

pub use self::state::Logins;
pub use self::stored::{LoginUpdate, Renewal, StoredLogin};
use super::change::{Change, Kind};
use super::errors::rejected;
use super::image::Image;
use crate::rejection::Rejection;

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
    use super::state::USER_LOGIN_BYTES;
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
