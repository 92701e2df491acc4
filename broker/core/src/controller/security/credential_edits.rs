//! AlterUserScramCredentials.

use std::collections::btree_map::BTreeMap;

use highwater_protocol::capacity::{MAX_USERS, check_length};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::AlterUserScramCredentialsResponse;
use highwater_protocol::message::alter_user_scram_credentials_response::AlterUserScramCredentialsResult;

use super::credentials::{CredentialEdit, ITERATIONS, ScramMechanism, change};
use super::stored::CredentialRemovedChange;
use crate::controller::change::{Change, Kind};
use crate::controller::errors::error_fields;
use crate::controller::image::Image;
use crate::controller::item_budget::ItemBudget;
use crate::controller::subscriptions::owner_state::pause_those_of;
use crate::rejection::Rejection;

/// Length limit of a salt.
const SALT_BYTES: usize = 1024;

/// The combined result of the edits of one user in a request.
struct UserOutcome<'a> {
    last_edit: &'a CredentialEdit,
    changes: Result<Vec<Change>, Rejection>,
}

impl CredentialEdit {
    /// Whether this edit sets a new credential for the same mechanism whose credential the edit `before` removes.
    fn replaces(&self, before: &Self) -> bool {
        before.credential.is_none() && self.credential.is_some() && self.mechanism == before.mechanism
    }
}

/// Changes credentials. As in Kafka there is one result for each user, and a user who is named twice gets an error. But
/// a removal may be followed by a new credential for the same mechanism: live connections end, and the user exists all
/// the time.
pub(in crate::controller) fn alter(
    image: &Image,
    edits: &[CredentialEdit],
    free_bytes: usize,
) -> (Vec<Change>, AlterUserScramCredentialsResponse) {
    let mut outcomes: BTreeMap<&str, UserOutcome<'_>> = BTreeMap::new();
    for edit in edits {
        let earlier = outcomes.remove(edit.user.as_str());
        let changes = add_edit(image, earlier, edit);
        outcomes.insert(&edit.user, UserOutcome { last_edit: edit, changes });
    }

    let mut changes = Vec::new();
    let mut results = Vec::new();
    let mut budget = ItemBudget::new(image.security.credentials.count(), MAX_USERS, "users").within_memory(free_bytes);
    for (user, mut outcome) in outcomes {
        // A user from a node's configuration is the way back into a cluster that nobody can administer.
        let counts_against_limit = image.security.credentials.of_user(user).is_none() && !outcome.last_edit.only_if_new;
        if outcome.changes.is_ok()
            && counts_against_limit
            && let Err(rejection) = budget.take()
        {
            outcome.changes = Err(rejection);
        }

        let (error_code, error_message) = match outcome.changes {
            Ok(of_user) => {
                changes.extend(of_user);
                let had_one_password = image.security.credentials.of_user(user).is_some_and(|all| all.len() == 1);
                if had_one_password && outcome.last_edit.credential.is_none() {
                    changes.extend(pause_those_of(image, user));
                }
                (0, None)
            }
            Err(rejection) => error_fields(rejection),
        };
        results.push(AlterUserScramCredentialsResult { user: user.to_owned(), error_code, error_message });
    }

    let response = AlterUserScramCredentialsResponse { results, ..AlterUserScramCredentialsResponse::default() };
    (changes, response)
}

/// Returns the changes of a user after one more edit.
fn add_edit(image: &Image, earlier: Option<UserOutcome<'_>>, edit: &CredentialEdit) -> Result<Vec<Change>, Rejection> {
    let mut changes = Vec::new();
    if let Some(earlier) = earlier {
        // A new user gets a credential for each mechanism.
        let is_further_mechanism = edit.only_if_new && earlier.changes.is_ok();
        if !is_further_mechanism && !edit.replaces(earlier.last_edit) {
            let message = "A user credential cannot be altered twice in the same request";
            return Err(Rejection::new(ErrorCode::DuplicateResource, message.to_owned()));
        }
        changes = earlier.changes.unwrap_or_default();
    }

    changes.extend(checked(image, edit)?);
    Ok(changes)
}

pub(super) fn checked(image: &Image, edit: &CredentialEdit) -> Result<Option<Change>, Rejection> {
    let unacceptable = |message: &str| Err(Rejection::new(ErrorCode::UnacceptableCredential, message.to_owned()));
    if edit.user.is_empty() {
        return unacceptable("Username must not be empty");
    }
    let Some(mechanism) = ScramMechanism::from_number(edit.mechanism) else {
        return Err(Rejection::new(ErrorCode::UnsupportedSaslMechanism, "Unknown SCRAM mechanism".to_owned()));
    };
    let existing = image.security.credentials.get(&edit.user, mechanism);
    match &edit.credential {
        None if existing.is_none() => Err(Rejection::new(
            ErrorCode::ResourceNotFound,
            "Attempt to delete a user credential that does not exist".to_owned(),
        )),
        None => {
            let gone = CredentialRemovedChange { user: edit.user.clone(), mechanism: i32::from(edit.mechanism) };
            Ok(Some(Kind::CredentialRemoved(gone).into()))
        }
        Some(_) if edit.only_if_new && image.security.credentials.of_user(&edit.user).is_some() => Ok(None),
        Some(new) if new.iterations < *ITERATIONS.start() => unacceptable("Too few iterations"),
        Some(new) if new.iterations > *ITERATIONS.end() => unacceptable("Too many iterations"),
        Some(new) if new.salt.len() > SALT_BYTES => {
            unacceptable(&format!("the salt has {} bytes, and the limit is {SALT_BYTES}", new.salt.len()))
        }
        Some(new) => match check_length("the user's name", &edit.user) {
            Err(reason) if image.security.credentials.of_user(&edit.user).is_none() => unacceptable(&reason),
            _ => Ok(Some(change(&edit.user, mechanism, new, 0))),
        },
    }
}
