//! Since when each object that nothing needs has waited for its deletion (tiering rule 19).
//!
//! A wait is measured twice: by this node's monotonic clock, and by the cluster's uptime, which the next leader can
//! continue. Neither runs ahead of the true time, so the wait is over as soon as one of them says so.

use std::collections::BTreeMap;

use highwater_core::controller::bucket::BucketState;
use highwater_core::controller::uptime::Uptime;
use highwater_protocol::ids::Monotonic;
use prost::Message;

/// Since when each unneeded object in one folder has waited for its deletion. The map is keyed by a hash of the
/// object's key, because a day of backups leaves thousands.
#[derive(Default)]
pub struct Garbage(BTreeMap<u64, Wait>);

#[derive(Clone, Copy)]
struct Wait {
    /// When this leader first found the object to be garbage.
    since: Monotonic,
    /// An [`Uptime::stamp`] from after any leader first found the object to be garbage. A later leader continues the
    /// deletion delay from it.
    stamp: Option<u64>,
}

/// Since when each unneeded object has waited for its deletion, as stored in the bucket. Fields may be added, but never
/// changed or removed.
#[derive(Clone, PartialEq, Eq, Message)]
pub struct SavedGarbage {
    /// The hashes of the keys of the unneeded objects.
    #[prost(fixed64, repeated, tag = "1")]
    hashes: Vec<u64>,
    /// The uptime stamp from which each object's deletion delay counts, in the order of `hashes`.
    #[prost(uint64, repeated, tag = "2")]
    stamps: Vec<u64>,
    /// The number of the cluster's backup history. If it or `intrusions` has changed since, the stamps may come from
    /// another uptime clock.
    #[prost(uint32, tag = "3")]
    history: u32,
    #[prost(uint32, tag = "4")]
    intrusions: u32,
}

impl Garbage {
    /// Continues the deletion delays that an earlier leader has saved. They are discarded if the cluster's backup
    /// history or the bucket's owner has changed since.
    pub fn resume(saved: &SavedGarbage, bucket: &BucketState, now: Monotonic) -> Self {
        let mut waits = BTreeMap::new();
        if saved.history == bucket.history.number && saved.intrusions == bucket.intrusions() {
            for (&hash, &stamp) in saved.hashes.iter().zip(&saved.stamps) {
                waits.insert(hash, Wait { since: now, stamp: Some(stamp) });
            }
        }
        Self(waits)
    }

    /// Replaces the set of unneeded objects with `keys`. Returns the keys that have been unneeded for at least
    /// `delay_ms`.
    pub fn update(&mut self, keys: Vec<String>, now: Monotonic, uptime: Uptime, delay_ms: u64) -> Vec<String> {
        let before = std::mem::take(&mut self.0);
        let mut due = Vec::new();
        for key in keys {
            let hash = key_hash(&key);
            let wait = before.get(&hash).copied().unwrap_or(Wait { since: now, stamp: None });
            self.0.insert(hash, wait);

            let is_over_by_uptime = wait.stamp.is_some_and(|stamp| uptime.has_passed(stamp, delay_ms));
            let mut is_over = is_over_by_uptime || wait.since.after_ms(delay_ms) <= now;
            if planted!(DeletedAtOnce) {
                is_over = true;
            }
            if is_over {
                due.push(key);
            }
        }
        due
    }

    /// Whether some objects have no uptime stamp yet, so that their deletion delays cannot be saved until
    /// [`Self::stamp`] is called.
    pub fn lacks_stamps(&self) -> bool {
        self.0.values().any(|wait| wait.stamp.is_none())
    }

    /// Stamps the newly unneeded objects with the cluster's uptime. The controller must have confirmed that uptime
    /// after they were found.
    pub fn stamp(&mut self, confirmed: Uptime) {
        let latest = confirmed.stamp();
        for wait in self.0.values_mut() {
            // A recovery can set the uptime back. An older wait must still end no later than a newer one.
            wait.stamp = Some(wait.stamp.map_or(latest, |stamp| stamp.min(latest)));
        }
    }

    /// Returns the stamped objects in the form that is stored in the bucket, or `None` if there are none.
    pub fn to_saved(&self, bucket: &BucketState) -> Option<SavedGarbage> {
        let stamped = self.0.iter().filter_map(|(hash, wait)| Some((*hash, wait.stamp?)));
        let (hashes, stamps): (Vec<u64>, Vec<u64>) = stamped.unzip();
        let saved = SavedGarbage { hashes, stamps, history: bucket.history.number, intrusions: bucket.intrusions() };
        (!saved.hashes.is_empty()).then_some(saved)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Stops tracking the objects with these keys, because they have been deleted.
    pub(super) fn forget(&mut self, keys: &[String]) {
        for key in keys {
            self.0.remove(&key_hash(key));
        }
    }
}

/// Returns the FNV-1a hash of a key. Hashes are stored, so this never changes.
pub(super) fn key_hash(key: &str) -> u64 {
    key.bytes().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3))
}

#[cfg(test)]
mod tests {
    use super::*;

    const DELAY_MS: u64 = 1000;

    fn due(garbage: &mut Garbage, keys: &[&str], uptime_ms: u64) -> Vec<String> {
        let keys = keys.iter().map(|key| (*key).to_owned()).collect();
        let uptime = Uptime { ms: uptime_ms, step_limit_ms: 0 };
        let due = garbage.update(keys, Monotonic(0), uptime, DELAY_MS);
        garbage.stamp(uptime);
        due
    }

    fn saved_at_500(key: &str) -> SavedGarbage {
        let mut garbage = Garbage::default();
        due(&mut garbage, &[key], 500);
        garbage.to_saved(&BucketState::default()).expect("it has a stamp")
    }

    #[test]
    fn the_hash_never_changes() {
        assert_eq!(key_hash("a"), 0xaf63_dc4c_8601_ec8c);
    }

    #[test]
    fn the_next_leader_continues_a_wait_unless_the_object_was_needed_again() {
        let mut garbage = Garbage::resume(&saved_at_500("a"), &BucketState::default(), Monotonic(0));
        assert!(due(&mut garbage, &["a", "b"], 1499).is_empty());
        assert_eq!(due(&mut garbage, &["a", "b"], 1500), ["a"]);
        assert!(due(&mut garbage, &["b"], 1500).is_empty());
        assert!(due(&mut garbage, &["a", "b"], 1500).is_empty());
    }

    #[test]
    fn waits_start_again_in_a_new_history() {
        let mut bucket = BucketState::default();
        bucket.history.number = 1;
        let mut garbage = Garbage::resume(&saved_at_500("a"), &bucket, Monotonic(0));
        assert!(due(&mut garbage, &["a"], 9000).is_empty());
    }
}
