//! Quotas: how much users, clients and addresses may use of each broker.

use std::collections::BTreeMap;
use std::net::IpAddr;

use rpds::RedBlackTreeMapSync;

use super::stored::{QuotaChange, QuotaSubject};
use crate::controller::change::{Change, Kind};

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

    /// Finds a quota key by its name.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|key| key.name() == name)
    }
}

/// The user, client id or address that a quota applies to.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Name {
    /// Every name that has no quota of its own.
    Default,
    /// Only this name.
    Only(String),
}

/// A user, a client id, both, or an address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Entity {
    /// A user, without `User:`.
    pub user: Option<Name>,
    /// A client id.
    pub client_id: Option<Name>,
    /// An IP address. It cannot be combined with a user or a client id.
    pub ip: Option<Name>,
}

/// The value of a quota, which is above 0.
#[derive(Clone, Copy, PartialEq, Debug)]
pub struct Rate(pub f64);

/// Equality is total, because a rate is never NaN.
impl Eq for Rate {}

/// All quotas.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Quotas(pub(super) RedBlackTreeMapSync<Entity, BTreeMap<QuotaKey, Rate>>);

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

    /// Returns the entity's parts by the types in Kafka's requests.
    pub fn parts(&self) -> impl Iterator<Item = (&'static str, &Name)> {
        let all = [("user", &self.user), ("client-id", &self.client_id), ("ip", &self.ip)];
        all.into_iter().filter_map(|(kind, name)| Some((kind, name.as_ref()?)))
    }
}

impl Quotas {
    /// Whether no quota is set.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns all quotas, in order.
    pub fn iter(&self) -> impl Iterator<Item = (&Entity, &BTreeMap<QuotaKey, Rate>)> {
        self.0.iter()
    }

    /// Returns the quota that is set for exactly this entity and key.
    pub fn get(&self, entity: &Entity, key: QuotaKey) -> Option<f64> {
        self.0.get(entity)?.get(&key).map(|rate| rate.0)
    }

    /// Returns the most specific quota that applies to a client, and the entity whose clients share it.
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

    /// Returns the quota for new connections from an address, and the entity that shares it. The default quota is
    /// tracked under `host`, which represents all addresses that the same host may use.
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

    pub(in crate::controller) fn as_changes(&self) -> Vec<Change> {
        let mut changes = Vec::new();
        for (entity, values) in self.iter() {
            for (key, rate) in values {
                changes.push(change(entity, *key, Some(rate.0)));
            }
        }
        changes
    }
}

/// Returns the canonical spelling of an address, under which its quota is stored.
pub fn address_name(address: IpAddr) -> String {
    address.to_canonical().to_string()
}

pub(super) fn change(entity: &Entity, key: QuotaKey, value: Option<f64>) -> Change {
    Kind::Quota(stored(entity, key, value)).into()
}

pub(in crate::controller) fn stored(entity: &Entity, key: QuotaKey, value: Option<f64>) -> QuotaChange {
    QuotaChange {
        user: entity.user.as_ref().map(Name::as_subject),
        client_id: entity.client_id.as_ref().map(Name::as_subject),
        ip: entity.ip.as_ref().map(Name::as_subject),
        key: key.name().to_owned(),
        value,
    }
}

/// Decodes a stored quota change into its entity, key and value. Returns `None` if the key comes from a newer release.
pub(in crate::controller) fn read(change: QuotaChange) -> Option<(Entity, QuotaKey, Option<f64>)> {
    let entity = Entity {
        user: change.user.map(Name::from_subject),
        client_id: change.client_id.map(Name::from_subject),
        ip: change.ip.map(Name::from_subject),
    };
    Some((entity, QuotaKey::from_name(&change.key)?, change.value))
}
