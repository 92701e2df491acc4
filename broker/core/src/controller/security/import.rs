//! Imports users with the keys that another cluster has stored for their passwords.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::capacity::{MAX_IMPORTED_USERS, MAX_USERS};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::import_users_request::{ImportedCredential, ImportedUser};
use highwater_protocol::message::import_users_response::ImportUsersResult;
use highwater_protocol::message::{ImportUsersRequest, ImportUsersResponse};
use highwater_protocol::scram::ImportOutcome;

use super::credential_edits::checked;
use super::credentials::{Credential, CredentialEdit, ITERATIONS, ScramMechanism};
use crate::controller::change::Change;
use crate::controller::errors::error_fields;
use crate::controller::image::Image;
use crate::controller::item_budget::ItemBudget;
use crate::rejection::Rejection;

/// Imports each user as a whole, or not at all.
pub(in crate::controller) fn import(
    image: &Image,
    request: &ImportUsersRequest,
    free_bytes: usize,
) -> (Vec<Change>, ImportUsersResponse) {
    let mut response = ImportUsersResponse::default();
    if let Err(rejection) = check_names(&request.users) {
        (response.error_code, response.error_message) = error_fields(rejection);
        return (Vec::new(), response);
    }

    let mut changes = Vec::new();
    let mut budget = ItemBudget::new(image.security.credentials.count(), MAX_USERS, "users").within_memory(free_bytes);
    for user in &request.users {
        let mut result = ImportUsersResult { name: user.name.clone(), ..ImportUsersResult::default() };
        match import_user(image, user, request.replace, &mut budget) {
            Ok((outcome, of_user)) => {
                result.outcome = outcome.number();
                changes.extend(of_user);
            }
            Err(rejection) => (result.error_code, result.error_message) = error_fields(rejection),
        }
        response.results.push(result);
    }
    if request.validate_only {
        changes.clear();
    }
    (changes, response)
}

fn check_names(users: &[ImportedUser]) -> Result<(), Rejection> {
    if users.len() > MAX_IMPORTED_USERS {
        let message =
            format!("the request has {} users, and the limit is {MAX_IMPORTED_USERS}: send several", users.len());
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }
    let mut names = BTreeSet::new();
    match users.iter().find(|user| !names.insert(&user.name)) {
        Some(user) => {
            Err(Rejection::new(ErrorCode::DuplicateResource, format!("the request names user {} twice", user.name)))
        }
        None => Ok(()),
    }
}

fn import_user(
    image: &Image,
    user: &ImportedUser,
    replace: bool,
    budget: &mut ItemBudget,
) -> Result<(ImportOutcome, Vec<Change>), Rejection> {
    let mut imported = credentials(user)?;
    let existing = image.security.credentials.of_user(&user.name);
    let outcome = match existing {
        None => ImportOutcome::Created,
        Some(existing) if are_equal(existing, &imported) => return Ok((ImportOutcome::Unchanged, Vec::new())),
        Some(_) if replace => ImportOutcome::Replaced,
        Some(_) => return Ok((ImportOutcome::Kept, Vec::new())),
    };

    let mut changes = Vec::new();
    for mechanism in ScramMechanism::ALL {
        let credential = imported.remove(&mechanism);
        // A mechanism that the import lacks is removed, or the old password would still work with it.
        if credential.is_some() || existing.is_some_and(|existing| existing.contains_key(&mechanism)) {
            let edit = CredentialEdit {
                user: user.name.clone(),
                mechanism: mechanism.number(),
                credential,
                only_if_new: false,
            };
            changes.extend(checked(image, &edit)?);
        }
    }
    if existing.is_none() {
        budget.take()?;
    }
    Ok((outcome, changes))
}

fn credentials(user: &ImportedUser) -> Result<BTreeMap<ScramMechanism, Credential>, Rejection> {
    let unacceptable = |message: String| Err(Rejection::new(ErrorCode::UnacceptableCredential, message));
    let mut credentials = BTreeMap::new();
    for ImportedCredential { mechanism, iterations, salt, stored_key, server_key } in &user.credentials {
        let Some(mechanism) = ScramMechanism::from_number(*mechanism) else {
            return Err(Rejection::new(
                ErrorCode::UnsupportedSaslMechanism,
                format!("SCRAM mechanism {mechanism} is unknown"),
            ));
        };
        let name = mechanism.name();
        let key_bytes = mechanism.key_bytes();
        if let Some(key) = [stored_key, server_key].into_iter().find(|key| key.len() != key_bytes) {
            return unacceptable(format!("a key has {} bytes, and those of {name} have {key_bytes}", key.len()));
        }
        if !ITERATIONS.contains(iterations) {
            let (min, max) = ITERATIONS.into_inner();
            return unacceptable(format!("{name} has {iterations} iterations, and must have {min} to {max}"));
        }

        let credential = Credential {
            salt: salt.to_vec(),
            stored_key: stored_key.to_vec(),
            server_key: server_key.to_vec(),
            iterations: *iterations,
            since: 0,
        };
        if credentials.insert(mechanism, credential).is_some() {
            return unacceptable(format!("the user has two credentials for {name}"));
        }
    }
    if credentials.is_empty() {
        return unacceptable("the user has no credential".to_owned());
    }
    Ok(credentials)
}

fn are_equal(existing: &BTreeMap<ScramMechanism, Credential>, imported: &BTreeMap<ScramMechanism, Credential>) -> bool {
    existing.len() == imported.len()
        && existing.iter().all(|(mechanism, credential)| {
            imported.get(mechanism) == Some(&Credential { since: 0, ..credential.clone() })
        })
}
