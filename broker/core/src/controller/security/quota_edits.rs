//! AlterClientQuotas, and the quotas that a restore or a mirror sets.

use std::collections::BTreeSet;

use highwater_protocol::acl_host::parse_address;
use highwater_protocol::capacity::{MAX_QUOTAS, check_length};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_client_quotas_request::{EntityData, EntryData, OpData};
use highwater_protocol::message::{
    AlterClientQuotasRequest, AlterClientQuotasResponse, alter_client_quotas_response as altered,
};

use super::quotas::{Entity, Name, QuotaKey, address_name, change};
use super::stored::QuotaChange;
use crate::controller::change::Change;
use crate::controller::errors::error_fields;
use crate::controller::image::Image;
use crate::controller::item_budget::ItemBudget;
use crate::rejection::Rejection;

/// The tolerance by which the value of an integer quota may differ from a whole number, as in Kafka.
const WHOLE: f64 = 1e-6;

impl QuotaKey {
    fn is_whole(self) -> bool {
        !matches!(self, Self::RequestPercentage | Self::ControllerMutationRate)
    }

    /// Returns the largest value of this quota. Kafka stores integer quotas in 32 or 64 bits.
    fn highest(self) -> f64 {
        match self {
            Self::ConnectionCreationRate => f64::from(i32::MAX),
            Self::ProducerByteRate | Self::ConsumerByteRate => i64::MAX as f64,
            Self::RequestPercentage | Self::ControllerMutationRate => f64::MAX,
        }
    }
}

/// AlterClientQuotas. Each entity is changed as a whole or not at all.
pub(in crate::controller) fn alter(
    image: &Image,
    request: &AlterClientQuotasRequest,
    free_bytes: usize,
) -> (Vec<Change>, AlterClientQuotasResponse) {
    let mut changes = Vec::new();
    let mut budget = budget(image).within_memory(free_bytes);
    let mut entries = Vec::new();
    for entry in &request.entries {
        let (error_code, error_message) = match checked(image, entry, &mut budget) {
            Ok(of_entry) => {
                changes.extend(of_entry);
                (0, None)
            }
            Err(rejection) => error_fields(rejection),
        };

        let entity = entry.entity.iter().map(|part| altered::EntityData {
            entity_type: part.entity_type.clone(),
            entity_name: part.entity_name.clone(),
        });
        entries.push(altered::EntryData { error_code, error_message, entity: entity.collect() });
    }

    if request.validate_only {
        changes.clear();
    }
    (changes, AlterClientQuotasResponse { entries, ..AlterClientQuotasResponse::default() })
}

/// Returns the change that sets a quota of a backup or a mirror.
pub(in crate::controller) fn restore(image: &Image, saved: QuotaChange) -> Result<Vec<Change>, Rejection> {
    let mut entity = Vec::new();
    for (kind, subject) in [("user", saved.user), ("client-id", saved.client_id), ("ip", saved.ip)] {
        if let Some(subject) = subject {
            entity.push(EntityData { entity_type: kind.to_owned(), entity_name: subject.name });
        }
    }

    let ops = vec![OpData { key: saved.key, value: saved.value.unwrap_or_default(), remove: false }];
    checked(image, &EntryData { entity, ops }, &mut budget(image))
}

fn budget(image: &Image) -> ItemBudget {
    ItemBudget::new(image.security.quotas.0.size(), MAX_QUOTAS, "users, clients and addresses with quotas")
}

fn invalid<T>(message: String) -> Result<T, Rejection> {
    Err(Rejection::new(ErrorCode::InvalidRequest, message))
}

fn checked(image: &Image, entry: &EntryData, budget: &mut ItemBudget) -> Result<Vec<Change>, Rejection> {
    let entity = entity_of(&entry.entity)?;
    let mut changes = Vec::new();
    let mut names = BTreeSet::new();
    for operation in &entry.ops {
        if !names.insert(&operation.key) {
            return invalid(format!("Duplicate configuration key {}", operation.key));
        }
        let key = match QuotaKey::from_name(&operation.key) {
            // There is no such quota to remove.
            None if operation.remove => continue,
            Some(key) if operation.remove => key,
            _ => checked_key(&entity, operation)?,
        };
        let value = (!operation.remove).then_some(operation.value);
        if image.security.quotas.get(&entity, key) != value {
            changes.push(change(&entity, key, value));
        }
    }

    if !changes.is_empty() && !image.security.quotas.0.contains_key(&entity) {
        check_new(image, &entity)?;
        budget.take()?;
    }
    Ok(changes)
}

/// Checks the names of an entity that gets its first quota.
fn check_new(image: &Image, entity: &Entity) -> Result<(), Rejection> {
    for (kind, name) in entity.parts() {
        if let Name::Only(name) = name {
            check_length(&format!("the {kind}"), name).or_else(invalid)?;
        }
    }
    match &entity.user {
        Some(Name::Only(user)) if user.starts_with("User:") && image.security.credentials.of_user(user).is_none() => {
            invalid(format!("no client can match the user {user:?}: in a quota, leave out User:"))
        }
        _ => Ok(()),
    }
}

fn entity_of(parts: &[EntityData]) -> Result<Entity, Rejection> {
    let mut entity = Entity::default();
    for EntityData { entity_type, entity_name } in parts {
        let part = match entity_type.as_str() {
            "user" => &mut entity.user,
            "client-id" => &mut entity.client_id,
            "ip" => &mut entity.ip,
            other => return invalid(format!("Unhandled client quota entity type: {other}")),
        };
        if part.is_some() {
            return invalid(format!("Invalid client quota entity, duplicate entity entry {entity_type}"));
        }
        if entity_name.as_ref().is_some_and(String::is_empty) {
            return invalid(format!("Empty {entity_type} not supported"));
        }
        *part = Some(entity_name.clone().map_or(Name::Default, Name::Only));
    }

    if let Some(Name::Only(address)) = &mut entity.ip {
        match parse_address(address) {
            Some(parsed) => *address = address_name(parsed),
            None => return invalid(format!("{address} is not a valid IP address")),
        }
    }

    match &entity {
        Entity { user: None, client_id: None, ip: None } => invalid("Invalid empty client quota entity".to_owned()),
        Entity { user: None, client_id: None, .. } | Entity { ip: None, .. } => Ok(entity),
        _ => invalid("Invalid quota entity combination: an ip stands alone".to_owned()),
    }
}

fn checked_key(entity: &Entity, operation: &OpData) -> Result<QuotaKey, Rejection> {
    let OpData { key: name, value, .. } = operation;
    let Some(key) = QuotaKey::from_name(name) else { return invalid(format!("Invalid configuration key {name}")) };
    let is_key_of_addresses = key == QuotaKey::ConnectionCreationRate;
    if is_key_of_addresses && entity.ip.is_none() {
        return invalid(format!("Invalid configuration key {name}: only addresses have it"));
    }
    if !is_key_of_addresses && entity.ip.is_some() {
        return invalid(format!("Invalid configuration key {name}: addresses do not have it"));
    }

    if value.is_nan() || *value <= 0.0 {
        return invalid(format!("Quota {name} must be greater than 0"));
    }
    if *value > key.highest() {
        return invalid(format!("Proposed value for {name} is too large"));
    }
    if key.is_whole() && (value - value.round()).abs() > WHOLE {
        return invalid(format!("{name} cannot be a fractional value."));
    }
    Ok(key)
}
