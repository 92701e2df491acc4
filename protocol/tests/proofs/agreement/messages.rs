//! Both crates must read and write the same bytes for every message and version that both support.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use bytes::{Bytes, BytesMut};
use highwater_protocol::api::ApiKey;
use kafka_protocol::protocol::{Decodable, Encodable, HeaderVersion, Message};

use crate::messages::{ALL, Entry};
use crate::wire::{BodyGenerator, Shape};

const ROUNDS: u64 = 6;

/// The versions that Kafka 4.0 removed, and the other crate with it. Highwater supports the lowest versions of Kafka 3.9.
const MISSING_THERE: &[(ApiKey, i16)] = &[
    (ApiKey::ListOffsets, 0),
    (ApiKey::OffsetCommit, 1),
    (ApiKey::CreateTopics, 0),
    (ApiKey::CreateTopics, 1),
    (ApiKey::DeleteTopics, 0),
    (ApiKey::OffsetForLeaderEpoch, 0),
    (ApiKey::OffsetForLeaderEpoch, 1),
    (ApiKey::WriteTxnMarkers, 0),
    (ApiKey::DescribeAcls, 0),
    (ApiKey::CreateAcls, 0),
    (ApiKey::DeleteAcls, 0),
    (ApiKey::DescribeConfigs, 0),
    (ApiKey::AlterReplicaLogDirs, 0),
    (ApiKey::DescribeLogDirs, 0),
];

/// A message type of the independent Kafka protocol crate that tests compare with, behind type-erased functions.
struct Theirs {
    versions: RangeInclusive<i16>,
    header_version: fn(i16) -> i16,
    /// Decodes and encodes a body.
    recode: fn(&[u8], i16) -> Result<Bytes, String>,
    /// Encodes the default value.
    default: fn(i16) -> Result<Bytes, String>,
}

macro_rules! their_message {
    (kafka, $message:ident) => {
        Some(theirs::<kafka_protocol::messages::$message>())
    };
    (highwater, $message:ident) => {
        None
    };
}

macro_rules! their_messages {
    ($($request:ident, $response:ident, $origin:ident;)*) => {
        [$(their_message!($origin, $request), their_message!($origin, $response),)*]
    };
}

/// Returns each of Kafka's messages as this crate and the other one have it.
fn messages() -> impl Iterator<Item = (&'static Entry, Theirs)> {
    let theirs = highwater_protocol::with_all_messages!(their_messages);
    ALL.iter().zip(theirs).filter_map(|(entry, theirs)| Some((entry, theirs?)))
}

fn theirs<T: Message + HeaderVersion + Decodable + Encodable + Default>() -> Theirs {
    Theirs {
        versions: T::VERSIONS.min..=T::VERSIONS.max,
        header_version: T::header_version,
        recode: |bytes, version| {
            let mut left = Bytes::copy_from_slice(bytes);
            let value = T::decode(&mut left, version).map_err(|error| error.to_string())?;
            if !left.is_empty() {
                return Err(format!("{} bytes left", left.len()));
            }
            encode(&value, version)
        },
        default: |version| encode(&T::default(), version),
    }
}

fn encode<T: Encodable>(value: &T, version: i16) -> Result<Bytes, String> {
    let mut out = BytesMut::new();
    value.encode(&mut out, version).map_err(|error| error.to_string())?;
    Ok(out.freeze())
}

#[test]
fn both_crates_use_the_same_header_versions() {
    let mut compared = 0;
    for (entry, theirs) in messages() {
        for version in entry.versions().filter(|version| theirs.versions.contains(version)) {
            let ours = if entry.is_request {
                entry.key.request_header_version(version)
            } else {
                entry.key.response_header_version(version)
            };
            assert_eq!(ours, (theirs.header_version)(version), "{}", entry.at(version));
            compared += 1;
        }
    }
    assert!(compared > 400, "{compared} header versions are too few");
}

#[test]
fn both_crates_write_and_read_the_same_bytes() {
    let (mut pairs, mut bodies, mut lacking, mut wrong) = (0, 0, BTreeSet::new(), Vec::new());
    for (entry, theirs) in messages() {
        for version in entry.versions() {
            if !theirs.versions.contains(&version) {
                lacking.insert((entry.key, version, entry.is_request));
                continue;
            }
            pairs += 1;
            match compare(entry, &theirs, version) {
                Ok(count) => bodies += count,
                Err(difference) => wrong.push(format!("{}: {difference}", entry.at(version))),
            }
        }
    }
    println!("{pairs} messages and versions, {bodies} bodies agree");
    assert_eq!(wrong, Vec::<String>::new());
    assert!(pairs > 400, "{pairs} messages and versions are too few");
    let listed: BTreeSet<_> =
        MISSING_THERE.iter().flat_map(|&(key, version)| [(key, version, true), (key, version, false)]).collect();
    assert_eq!(lacking, listed, "what the other crate lacks");
}

/// Compares both crates. Returns the number of equal bodies.
fn compare(entry: &Entry, theirs: &Theirs, version: i16) -> Result<u64, String> {
    let defaults = (theirs.default)(version)?;
    equal("defaults", &(entry.recode)(&defaults, version).map_err(|error| error.to_string())?, &defaults)?;
    for seed in 0..ROUNDS {
        let drawn = BodyGenerator::new(entry.spec, version, Shape::Any, seed).body();
        let ours = (entry.recode)(&drawn, version).map_err(|error| error.to_string())?;
        let recoded = (theirs.recode)(&ours, version)?;
        equal("theirs", &recoded, &ours)?;
        let back = (entry.recode)(&recoded, version).map_err(|error| error.to_string())?;
        equal("back", &back, &drawn)?;
    }
    Ok(ROUNDS)
}

fn equal(what: &str, found: &[u8], wanted: &[u8]) -> Result<(), String> {
    if found == wanted { Ok(()) } else { Err(format!("{what} {found:02x?} instead of {wanted:02x?}")) }
}
