//! Starts, finishes and expires password rotations.

use highwater_protocol::capacity::{MAX_OVERLAP_DAYS, MAX_ROTATIONS};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;

use super::credentials::{UserCredentials, change, is_same_password, no_such_user};
use super::rotations::{NewPassword, Rotation};
use crate::controller::change::{Change, Kind};
use crate::controller::errors::rejected;
use crate::controller::image::Image;
use crate::controller::item_budget::ItemBudget;
use crate::rejection::Rejection;

const DAY_MS: i64 = 24 * 60 * 60 * 1000;
/// Maximum number of expired passwords that one log entry removes.
const EXPIRED_PER_ENTRY: usize = 1000;

/// Gives a user a new password, and keeps the current one as the old one. If the user already has the new password,
/// only the end of the overlap changes, so the request is safe to repeat. `wall` and `earliest` differ while the nodes'
/// clocks disagree.
pub(in crate::controller) fn start(
    image: &Image,
    new: &NewPassword,
    wall: Timestamp,
    earliest: Timestamp,
    free_bytes: usize,
) -> (Vec<Change>, Result<(), Rejection>) {
    match check_clocks(wall, earliest).and_then(|()| started(image, new, wall, free_bytes)) {
        Ok(changes) => (changes, Ok(())),
        Err(rejection) => (Vec::new(), rejected(rejection)),
    }
}

/// Revokes the old password of a user, if there is one.
pub(in crate::controller) fn finish(image: &Image, user: String) -> (Vec<Change>, Result<(), Rejection>) {
    if image.security.credentials.of_user(&user).is_none() {
        return (Vec::new(), rejected(no_such_user(&user)));
    }
    if image.security.rotations.get(&user).is_none() {
        return (Vec::new(), Ok(()));
    }
    (vec![Kind::RotationEnded(user).into()], Ok(()))
}

/// Removes the old passwords that have expired, so that no clock that is set back makes them valid again.
pub(in crate::controller) fn expire(image: &Image, earliest: Timestamp) -> Vec<Change> {
    let users = image.security.rotations.expired(earliest).take(EXPIRED_PER_ENTRY);
    users.map(|user| Kind::RotationEnded(user.to_owned()).into()).collect()
}

fn started(image: &Image, new: &NewPassword, now: Timestamp, free_bytes: usize) -> Result<Vec<Change>, Rejection> {
    let user = new.user.as_str();
    image.check_rotations()?;
    check_overlap(new.overlap_ms)?;
    let current = image.security.credentials.of_user(user).ok_or_else(|| no_such_user(user))?;
    check_salts(user, current, &new.credentials)?;

    let rotations = &image.security.rotations;
    let active = rotations.active(user, now);
    let ends = Timestamp(now.0.saturating_add(new.overlap_ms));
    if is_same_password(current, &new.credentials) {
        let moved = active.map(|rotation| Rotation { ends, ..rotation.clone() }.as_change(user));
        return Ok(moved.into_iter().collect());
    }
    if active.is_some() {
        let message = format!(
            "user {user} already has two passwords, and a third would lock out the clients that use one of them: \
             first run `highwater user rotation finish`, or cancel the rotation by setting the old password again"
        );
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }
    ItemBudget::new(rotations.count(), MAX_ROTATIONS, "old passwords").within_memory(free_bytes).take()?;

    let mut changes = Vec::new();
    for (mechanism, credential) in &new.credentials {
        changes.push(change(user, *mechanism, credential, 0));
    }
    // Last, because a changed credential removes the user's rotation.
    changes.push(Rotation { old: current.clone(), started: now, ends }.as_change(user));
    Ok(changes)
}

/// Rejects a rotation while clocks disagree. Its old password could expire at once, or far too late.
fn check_clocks(wall: Timestamp, earliest: Timestamp) -> Result<(), Rejection> {
    if wall == earliest {
        return Ok(());
    }
    let message = "the clocks of the nodes disagree, so the old password could expire at the wrong time: correct the \
                   clock that `highwater cluster health` names";
    Err(Rejection::new(ErrorCode::InvalidRequest, message.to_owned()))
}

fn check_overlap(overlap_ms: i64) -> Result<(), Rejection> {
    if (1..=MAX_OVERLAP_DAYS * DAY_MS).contains(&overlap_ms) {
        return Ok(());
    }
    let message = format!(
        "the old password cannot be kept for {overlap_ms} ms: choose more than 0, and at most {MAX_OVERLAP_DAYS} days"
    );
    Err(Rejection::new(ErrorCode::InvalidRequest, message))
}

fn check_salts(user: &str, current: &UserCredentials, new: &UserCredentials) -> Result<(), Rejection> {
    let shares_salts = current.iter().all(|(mechanism, current)| {
        new.get(mechanism).is_some_and(|new| new.salt == current.salt && new.iterations == current.iterations)
    });
    if shares_salts && current.len() == new.len() {
        return Ok(());
    }
    let message = format!(
        "SCRAM can accept two passwords only if they have the same mechanisms, salts and iteration counts, and those \
         of user {user} are others: run `highwater user password --keep-old`, which reads the current ones"
    );
    Err(Rejection::new(ErrorCode::UnacceptableCredential, message))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::controller::backup::SavedState;
    use crate::controller::change::FeatureChange;
    use crate::controller::security::credential_edits::alter;
    use crate::controller::security::credentials::{Credential, CredentialEdit, ScramMechanism};
    use crate::controller::supported::FORMATS;

    const OVERLAP_MS: i64 = 1000;

    fn password(key: &str) -> UserCredentials {
        let credential = Credential { stored_key: key.into(), iterations: 4096, ..Credential::default() };
        ScramMechanism::ALL.map(|mechanism| (mechanism, credential.clone())).into()
    }

    fn new_password(key: &str) -> NewPassword {
        NewPassword { user: "ann".to_owned(), credentials: password(key), overlap_ms: OVERLAP_MS }
    }

    fn fold(image: &mut Image, changes: Vec<Change>) {
        for change in changes {
            image.fold(change);
        }
    }

    /// Returns a cluster at this feature level, whose user `ann` has the password `first`.
    fn cluster(level: i32) -> Image {
        let mut image = Image::default();
        image.fold(Kind::Feature(FeatureChange { name: FORMATS.to_owned(), level }).into());
        for (mechanism, credential) in &password("first") {
            image.fold(change("ann", *mechanism, credential, 0));
        }
        image
    }

    /// Returns a cluster in which `ann` has rotated from `first` to `second` at the time 0.
    fn rotating() -> Image {
        let mut image = cluster(17);
        rotate(&mut image, &new_password("second"), 0).expect("starts");
        image
    }

    fn rotate(image: &mut Image, new: &NewPassword, now_ms: i64) -> Result<(), Rejection> {
        let (changes, reply) = start(image, new, Timestamp(now_ms), Timestamp(now_ms), usize::MAX);
        fold(image, changes);
        reply
    }

    /// Returns the passwords with which `ann` can log in, the current one first.
    fn accepted(image: &Image, now_ms: i64) -> Vec<&str> {
        let mechanism = ScramMechanism::Sha512;
        let current = image.security.credentials.get("ann", mechanism);
        let old = image.security.rotations.old_credential("ann", mechanism, Timestamp(now_ms));
        let credentials = current.into_iter().chain(old);
        credentials.map(|credential| str::from_utf8(&credential.stored_key).expect("text")).collect()
    }

    #[test]
    fn an_expired_password_stays_revoked_when_the_clock_is_set_back() {
        let mut image = rotating();
        assert_eq!(accepted(&image, OVERLAP_MS - 1), ["second", "first"]);
        assert_eq!(accepted(&image, OVERLAP_MS), ["second"]);
        assert!(expire(&image, Timestamp(OVERLAP_MS - 1)).is_empty());

        let changes = expire(&image, Timestamp(OVERLAP_MS));
        fold(&mut image, changes);
        assert_eq!(accepted(&image, 0), ["second"]);
    }

    #[test]
    fn a_repeated_request_moves_the_end_but_revives_no_password() {
        let mut image = rotating();
        rotate(&mut image, &new_password("second"), 500).expect("is accepted");
        assert_eq!(accepted(&image, 1499), ["second", "first"]);

        rotate(&mut image, &new_password("second"), 1500).expect("is accepted");
        assert_eq!(accepted(&image, 1500), ["second"]);
    }

    #[test]
    fn a_second_rotation_has_to_wait_for_the_end_of_the_first() {
        let mut image = rotating();
        let rejection = rotate(&mut image, &new_password("third"), 1).expect_err("there are two passwords");
        assert!(rejection.message.contains("user rotation finish"), "{rejection:?}");
        assert_eq!(accepted(&image, 1), ["second", "first"]);

        let (changes, reply) = finish(&image, "ann".to_owned());
        assert_eq!(reply, Ok(()));
        fold(&mut image, changes);
        assert_eq!(accepted(&image, 1), ["second"]);
        assert_eq!(finish(&image, "ann".to_owned()), (Vec::new(), Ok(())));

        rotate(&mut image, &new_password("third"), 1).expect("starts");
        assert_eq!(accepted(&image, 1), ["third", "second"]);
    }

    #[test]
    fn a_change_for_one_mechanism_revokes_the_old_password_for_all() {
        for credential in [password("third").remove(&ScramMechanism::Sha256), None] {
            let mut image = rotating();
            let mechanism = ScramMechanism::Sha256.number();
            let edit = CredentialEdit { user: "ann".to_owned(), mechanism, credential, only_if_new: false };
            let (changes, _) = alter(&image, &[edit], usize::MAX);
            fold(&mut image, changes);
            assert_eq!(accepted(&image, 0), ["second"]);
        }
    }

    #[test]
    fn a_rotation_that_cannot_work_changes_nothing() {
        let edited = |edit: fn(&mut Credential)| {
            let mut new = new_password("second");
            new.credentials.values_mut().for_each(edit);
            new
        };
        let mut one_mechanism = new_password("second");
        one_mechanism.credentials.remove(&ScramMechanism::Sha256);

        for (level, new, reason) in [
            (16, new_password("second"), "cluster upgrade finish"),
            (17, edited(|credential| credential.salt.push(1)), "SCRAM can accept"),
            (17, edited(|credential| credential.iterations += 1), "SCRAM can accept"),
            (17, one_mechanism, "SCRAM can accept"),
            (17, NewPassword { overlap_ms: 0, ..new_password("second") }, "more than 0"),
            (17, NewPassword { overlap_ms: 90 * DAY_MS + 1, ..new_password("second") }, "at most 90 days"),
            (17, NewPassword { user: "bob".to_owned(), ..new_password("second") }, "user bob"),
        ] {
            let mut image = cluster(level);
            let rejection = rotate(&mut image, &new, 0).expect_err(reason);
            assert!(rejection.message.contains(reason), "{rejection:?}");
            assert_eq!(accepted(&image, 0), ["first"]);
        }

        let (changes, reply) = start(&cluster(17), &new_password("second"), Timestamp(1), Timestamp(0), usize::MAX);
        assert!(changes.is_empty() && reply.is_err_and(|rejection| rejection.message.contains("clocks")));
    }

    #[test]
    fn a_snapshot_has_the_old_password_and_a_backup_does_not() {
        let image = rotating();
        let mut loaded = Image::default();
        fold(&mut loaded, image.as_changes());
        assert_eq!(loaded.security, image.security);
        assert_eq!(SavedState::of(&image), SavedState::of(&cluster(17)));
    }
}
