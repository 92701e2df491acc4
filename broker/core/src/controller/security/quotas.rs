//! Quotas: how much users, clients and addresses may use of each broker.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use highwater_protocol::acl_host::parse_address;
use highwater_protocol::capacity::{MAX_QUOTAS, check_length};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_client_quotas_request::{EntityData, EntryData, OpData};
use highwater_protocol::message::alter_client_quotas_response as altered;
use highwater_protocol::message::{AlterClientQuotasRequest, AlterClientQuotasResponse};
use rpds::RedBlackTreeMapSync;

use super::super::change::{Change, Kind, QuotaChange, QuotaSubject};
use super::super::error_fields;
use super::super::image::Image;
use super::super::room::Room;
use crate::rejection::Rejection;

/// Values that are whole numbers may differ from one by this much, as in Kafka.
const WHOLE: f64 = 1e-6;

/// What a quota limits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum QuotaKey {
    /// Bytes of Produce requests per second.
    ProducerByteRate,
    /// Bytes of Fetch responses per second.
    ConsumerByteRate,
    /// Processor time of requests, with 100 for one core.
    RequestPercentage,
    /// Partitions created or deleted per second.
    ControllerMutationRate,
    /// New connections per second.
    ConnectionCreationRate,
}

impl QuotaKey {
    /// All quota keys.
    pub const ALL: [Self; 5] = [
        Self::ProducerByteRate,
        Self::ConsumerByteRate,
        Self::RequestPercentage,
        Self::ControllerMutationRate,
        Self::ConnectionCreationRate,
    ];

    /// Returns the name in Kafka's requests.
    pub fn name(self) -> &'static str {
        match self {
            Self::ProducerByteRate => "producer_byte_rate",
            Self::ConsumerByteRate => "consumer_byte_rate",
            Self::RequestPercentage => "request_percentage",
            Self::ControllerMutationRate => "controller_mutation_rate",
            Self::ConnectionCreationRate => "connection_creation_rate",
        }
    }

    /// Finds one by its name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|key| key.name() == name)
    }

    fn is_whole(self) -> bool {
        !matches!(self, Self::RequestPercentage | Self::ControllerMutationRate)
    }

    /// The largest value: Kafka stores whole numbers in 32 or 64 bits.
    fn highest(self) -> f64 {
        match self {
            Self::ConnectionCreationRate => f64::from(i32::MAX),
            Self::ProducerByteRate | Self::ConsumerByteRate => i64::MAX as f64,
            Self::RequestPercentage | Self::ControllerMutationRate => f64::MAX,
        }
    }
}

/// The names that the quota of an entity is for.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Name {
    /// All that have no quota of their own.
    Default,
    /// Only this one.
    Only(String),
}

/// A user, a client id, both, or an address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Entity {
    /// A user, without `User:`.
    pub user: Option<Name>,
    /// A client id.
    pub client_id: Option<Name>,
    /// An address. It stands alone.
    pub ip: Option<Name>,
}

/// A value above 0.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rate(pub f64);

/// No value is NaN.
impl Eq for Rate {}

/// All quotas.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Quotas(RedBlackTreeMapSync<Entity, BTreeMap<QuotaKey, Rate>>);

impl Name {
    fn from_subject(subject: QuotaSubject) -> Self {
        subject.name.map_or(Self::Default, Self::Only)
    }

    fn as_subject(&self) -> QuotaSubject {
        QuotaSubject { name: self.as_option() }
    }

    /// Returns the name, or `None` for the default, as in Kafka's requests.
    pub fn as_option(&self) -> Option<String> {
        match self {
            Self::Default => None,
            Self::Only(name) => Some(name.clone()),
        }
    }
}

impl Entity {
    fn of_address(name: Name) -> Self {
        Self { ip: Some(name), ..Self::default() }
    }

    /// Returns its parts by the types in Kafka's requests.
    pub fn parts(&self) -> impl Iterator<Item = (&'static str, &Name)> {
        let all = [("user", &self.user), ("client-id", &self.client_id), ("ip", &self.ip)];
        all.into_iter().filter_map(|(kind, name)| Some((kind, name.as_ref()?)))
    }
}

impl Quotas {
    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns all quotas, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&Entity, &BTreeMap<QuotaKey, Rate>)> {
        self.0.iter()
    }

    /// Returns one value.
    pub fn get(&self, entity: &Entity, key: QuotaKey) -> Option<f64> {
        self.0.get(entity)?.get(&key).map(|rate| rate.0)
    }

    /// Returns the quota of a client, and whom it is shared by. The most specific one wins.
    pub fn of_client(&self, user: &str, client_id: &str, key: QuotaKey) -> Option<(Entity, f64)> {
        let user = Name::Only(user.to_owned());
        let client_id = Name::Only(client_id.to_owned());
        let order = [
            (Some(&user), Some(&client_id)),
            (Some(&user), Some(&Name::Default)),
            (Some(&user), None),
            (Some(&Name::Default), Some(&client_id)),
            (Some(&Name::Default), Some(&Name::Default)),
            (Some(&Name::Default), None),
            (None, Some(&client_id)),
            (None, Some(&Name::Default)),
        ];
        for (of_user, of_client) in order {
            let entity = Entity { user: of_user.cloned(), client_id: of_client.cloned(), ip: None };
            let Some(rate) = self.get(&entity, key) else { continue };

            // Everybody whom a default applies to has a rate of their own.
            let sharing = Entity {
                user: of_user.map(|_| user.clone()),
                client_id: of_client.map(|_| client_id.clone()),
                ip: None,
            };
            return Some((sharing, rate));
        }
        None
    }

    /// Returns the quota for new connections of an address, and whom it is shared by. `host` stands for all addresses that the
    /// host of this one may use.
    pub fn of_address(&self, address: IpAddr, host: IpAddr) -> Option<(Entity, f64)> {
        let own = Entity::of_address(Name::Only(address_name(address)));
        if let Some(rate) = self.get(&own, QuotaKey::ConnectionCreationRate) {
            return Some((own, rate));
        }
        let rate = self.get(&Entity::of_address(Name::Default), QuotaKey::ConnectionCreationRate)?;
        Some((Entity::of_address(Name::Only(address_name(host))), rate))
    }

    pub(super) fn fold(&mut self, change: QuotaChange) {
        let Some((entity, key, value)) = read(change) else { return };
        let mut values = self.0.get(&entity).cloned().unwrap_or_default();
        match value {
            Some(value) => values.insert(key, Rate(value)),
            None => values.remove(&key),
        };
        if values.is_empty() {
            self.0.remove_mut(&entity);
        } else {
            self.0.insert_mut(entity, values);
        }
    }

    pub(in super::super) fn as_changes(&self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (entity, values) in self.iter() {
            for (key, rate) in values {
                changes.push(change(entity, *key, Some(rate.0)));
            }
        }
        changes
    }
}

/// Returns the only spelling under which an address has a quota.
pub fn address_name(address: IpAddr) -> String {
    address.to_canonical().to_string()
}

fn change(entity: &Entity, key: QuotaKey, value: Option<f64>) -> Change {
    Kind::Quota(stored(entity, key, value)).into()
}

pub(in super::super) fn stored(entity: &Entity, key: QuotaKey, value: Option<f64>) -> QuotaChange {
    QuotaChange {
        user: entity.user.as_ref().map(Name::as_subject),
        client_id: entity.client_id.as_ref().map(Name::as_subject),
        ip: entity.ip.as_ref().map(Name::as_subject),
        key: key.name().to_owned(),
        value,
    }
}

/// Returns `None` for a key of a newer release.
pub(in super::super) fn read(change: QuotaChange) -> Option<(Entity, QuotaKey, Option<f64>)> {
    let entity = Entity {
        user: change.user.map(Name::from_subject),
        client_id: change.client_id.map(Name::from_subject),
        ip: change.ip.map(Name::from_subject),
    };
    Some((entity, QuotaKey::from_name(&change.key)?, change.value))
}

/// AlterClientQuotas. Each entity is changed as a whole or not at all.
pub(in super::super) fn alter(
    image: &Image,
    request: &AlterClientQuotasRequest,
    free_bytes: usize,
) -> (Vec<Change>, AlterClientQuotasResponse) {
    let mut changes = Vec::new();
    let mut room = room(image).within_memory(free_bytes);
    let mut entries = Vec::new();
    for entry in &request.entries {
        let (error_code, error_message) = match checked(image, entry, &mut room) {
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
pub(in super::super) fn restore(image: &Image, saved: QuotaChange) -> Result<Vec<Change>, Rejection> {
    let mut entity = Vec::new();
    for (kind, subject) in [("user", saved.user), ("client-id", saved.client_id), ("ip", saved.ip)] {
        if let Some(subject) = subject {
            entity.push(EntityData { entity_type: kind.to_owned(), entity_name: subject.name });
        }
    }

    let ops = vec![OpData { key: saved.key, value: saved.value.unwrap_or_default(), remove: false }];
    checked(image, &EntryData { entity, ops }, &mut room(image))
}

fn room(image: &Image) -> Room {
    Room::new(image.security.quotas.0.size(), MAX_QUOTAS, "users, clients and addresses with quotas")
}

fn invalid<T>(message: String) -> Result<T, Rejection> {
    Err(Rejection::new(ErrorCode::InvalidRequest, message))
}

fn checked(image: &Image, entry: &EntryData, room: &mut Room) -> Result<Vec<Change>, Rejection> {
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
        room.take()?;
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
