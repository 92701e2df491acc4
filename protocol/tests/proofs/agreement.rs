//! The published `kafka-protocol` crate was generated independently from Kafka's schemas. Both crates must read and
//! write the same bytes for every message and version that both support.

use std::collections::BTreeSet;

use highwater_protocol::api::ApiKey;

use crate::messages::{ALL, Entry};
use crate::wire::{BodyGenerator, Shape};

const ROUNDS: u64 = 6;

const DROPPED: &str =
    "Kafka 4.0 removed it, and so did that crate; Highwater supports the lowest versions of Kafka 3.9";
const EARLY: &str = "the early access version of share groups, removed when they became stable";
const OWN: &str = "only Highwater has this key";
const NEW: &str = "newer than the schemas of that crate";

/// What the other crate lacks: key, version, whether it lacks the response too, and why. There are no exceptions for
/// versions that it has.
const MISSING_THERE: &[(ApiKey, i16, bool, &str)] = &[
    (ApiKey::ListOffsets, 0, true, DROPPED),
    (ApiKey::ListOffsets, 11, true, NEW),
    (ApiKey::OffsetCommit, 1, true, DROPPED),
    (ApiKey::OffsetCommit, 10, false, NEW),
    (ApiKey::OffsetFetch, 10, false, NEW),
    (ApiKey::ApiVersions, 5, true, NEW),
    (ApiKey::CreateTopics, 0, true, DROPPED),
    (ApiKey::CreateTopics, 1, true, DROPPED),
    (ApiKey::DeleteTopics, 0, true, DROPPED),
    (ApiKey::OffsetForLeaderEpoch, 0, true, DROPPED),
    (ApiKey::OffsetForLeaderEpoch, 1, true, DROPPED),
    (ApiKey::WriteTxnMarkers, 0, true, DROPPED),
    (ApiKey::WriteTxnMarkers, 2, true, NEW),
    (ApiKey::TxnOffsetCommit, 6, true, NEW),
    (ApiKey::DescribeAcls, 0, true, DROPPED),
    (ApiKey::CreateAcls, 0, true, DROPPED),
    (ApiKey::DeleteAcls, 0, true, DROPPED),
    (ApiKey::DescribeConfigs, 0, true, DROPPED),
    (ApiKey::AlterReplicaLogDirs, 0, true, DROPPED),
    (ApiKey::DescribeLogDirs, 0, true, DROPPED),
    (ApiKey::DescribeLogDirs, 5, true, NEW),
    (ApiKey::DeleteGroups, 3, true, NEW),
    (ApiKey::ShareGroupHeartbeat, 0, true, EARLY),
    (ApiKey::ShareGroupDescribe, 0, true, EARLY),
    (ApiKey::ShareFetch, 0, true, EARLY),
    (ApiKey::ShareFetch, 2, true, NEW),
    (ApiKey::ShareAcknowledge, 0, true, EARLY),
    (ApiKey::ShareAcknowledge, 2, true, NEW),
    (ApiKey::DescribeShareGroupOffsets, 1, true, NEW),
    (ApiKey::DescribeNodes, 0, true, OWN),
    (ApiKey::AlterNodes, 0, true, OWN),
    (ApiKey::DescribeEvents, 0, true, OWN),
    (ApiKey::DescribeLags, 0, true, OWN),
];

#[test]
fn both_crates_write_and_read_the_same_bytes() {
    let (mut pairs, mut bodies, mut lacking, mut wrong) = (0, 0, BTreeSet::new(), Vec::new());
    for entry in ALL.iter() {
        for version in entry.versions() {
            let (low, high) = entry.their_versions;
            if !(low..=high).contains(&version) {
                lacking.insert((entry.key, version, entry.is_request));
                continue;
            }
            pairs += 1;
            match compare(entry, version) {
                Ok(count) => bodies += count,
                Err(difference) => wrong.push(format!("{}: {difference}", entry.at(version))),
            }
        }
    }
    println!("{pairs} messages and versions, {bodies} bodies agree");
    assert_eq!(wrong, Vec::<String>::new());
    assert!(pairs > 400, "{pairs} messages and versions are too few");
    let listed: BTreeSet<_> = MISSING_THERE
        .iter()
        .flat_map(|(key, version, both, why)| {
            assert!(!why.is_empty());
            [Some((*key, *version, true)), both.then_some((*key, *version, false))]
        })
        .flatten()
        .collect();
    assert_eq!(lacking, listed, "what the other crate lacks");
}

/// Compares both crates. Returns the number of equal bodies.
fn compare(entry: &Entry, version: i16) -> Result<u64, String> {
    let defaults = (entry.their_default)(version)?;
    equal("defaults", &(entry.recode)(&defaults, version).map_err(|error| error.to_string())?, &defaults)?;
    for seed in 0..ROUNDS {
        let drawn = BodyGenerator::new(entry.spec, version, Shape::Any, seed).body();
        let ours = (entry.recode)(&drawn, version).map_err(|error| error.to_string())?;
        let theirs = (entry.their_recode)(&ours, version)?;
        equal("theirs", &theirs, &ours)?;
        let back = (entry.recode)(&theirs, version).map_err(|error| error.to_string())?;
        equal("back", &back, &drawn)?;
    }
    Ok(ROUNDS)
}

fn equal(what: &str, found: &[u8], wanted: &[u8]) -> Result<(), String> {
    if found == wanted { Ok(()) } else { Err(format!("{what} {found:02x?} instead of {wanted:02x?}")) }
}
