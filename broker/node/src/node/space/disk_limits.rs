//! Measures the disk that prefixes with a limit use.
//!
//! A partition counts as its largest replica, times the number of its replicas. So neither a follower that lags, nor a
//! node that is down, nor a move makes space or takes any.
//!
//! Invariant: a measurement may count bytes twice while they move from a reservation into a log, but it never misses
//! them.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use highwater_core::config::topic::{DiskLimit, TopicConfig};
use highwater_core::controller::image::Image;
use highwater_core::controller::prefix_limits::PrefixLimits;
use highwater_protocol::ids::{Monotonic, PartitionId};
use parking_lot::{Mutex, RwLock};
use uuid::Uuid;

use crate::base::outbox::Outbox;
use crate::cluster::leaders::Leader;
use crate::limits::SEGMENT_OVERHEAD_BYTES;
use crate::node::local::LocalNode;
use crate::node::space::disk_account::{DiskAccount, MeasuredUse};
use crate::peer::disk_use::{DiskUse, TopicSizes};
use crate::peer::messages::{PeerRequest, PeerResponse};
use crate::replica::replies::Reply;

#[derive(Default)]
pub(crate) struct DiskAccounts {
    accounts: RwLock<HashMap<DiskLimit, Arc<DiskAccount>>>,
    /// The largest replica of each partition, as of the last time that any of its nodes answered.
    sizes: Mutex<BTreeMap<PartitionId, u64>>,
    /// Whether a prefix near its limit waits for its trimmed records to be erased.
    wants_erasure: AtomicBool,
}

/// A running measurement of the disk space that prefixes with a limit use.
pub struct DiskMeasurement {
    /// The common beginning of all measured prefixes; empty if the first prefix does not contain the others.
    prefix: String,
    /// Each disk limit, with the bytes that its account had reserved in total when the measurement began.
    totals: Vec<(DiskLimit, u64)>,
    at: Monotonic,
    /// The answers of the other nodes.
    pub replies: Vec<Reply<DiskUse>>,
}

impl DiskAccounts {
    /// Returns the account that tracks a prefix's use of this disk limit, and creates it if there is none.
    pub(crate) fn account(&self, limit: &DiskLimit) -> Arc<DiskAccount> {
        if let Some(account) = self.accounts.read().get(limit) {
            return Arc::clone(account);
        }
        let mut accounts = self.accounts.write();
        Arc::clone(accounts.entry(limit.clone()).or_insert_with(|| Arc::new(DiskAccount::new(limit.bytes))))
    }

    /// Begins to measure the prefixes of these disk limits, by asking the other live nodes how much space their
    /// replicas use.
    pub(crate) fn begin_measurement(
        &self,
        local: &LocalNode,
        limits: &[DiskLimit],
        now: Monotonic,
        outbox: &mut dyn Outbox,
    ) -> DiskMeasurement {
        let totals = limits.iter().map(|limit| (limit.clone(), self.account(limit).total_bytes())).collect();
        let prefix = match limits {
            [first, rest @ ..] if rest.iter().all(|limit| limit.prefix.starts_with(&first.prefix)) => {
                first.prefix.clone()
            }
            _ => String::new(),
        };

        let mut replies = Vec::new();
        for &node_id in local.image().brokers.keys() {
            if node_id != local.node_id() && local.is_alive(node_id) {
                let node = Leader { node_id, epoch: Default::default() };
                replies.push(local.ask_leader(node, PeerRequest::DiskUse(prefix.clone()), disk_use_in, outbox));
            }
        }
        DiskMeasurement { prefix, totals, at: now, replies }
    }

    /// Finishes a measurement with the answers that have arrived, and updates the accounts. Returns the use of each
    /// disk limit, in the order in which they were given.
    pub(crate) fn finish_measurement(
        &self,
        local: &LocalNode,
        measurement: DiskMeasurement,
        mut answers: Vec<DiskUse>,
    ) -> Vec<MeasuredUse> {
        answers.push(self.local_disk_use(local, &measurement.prefix));
        let largest = largest_replicas(&answers);
        let image = local.image();

        // The lock is held to the end, or a slower measurement could put older sizes in the place of these.
        let mut sizes = self.sizes.lock();
        sizes.extend(largest);
        let mut uses = Vec::new();
        for (limit, total_at_start) in measurement.totals {
            let used = MeasuredUse {
                stored_bytes: stored_bytes(&image, &limit.prefix, &sizes),
                reserved_bytes: answers.iter().filter_map(|answer| answer.reserved_bytes.get(&limit.prefix)).sum(),
                at: measurement.at,
            };
            self.account(&limit).record(used, total_at_start, image.brokers.len().max(1) as u64);
            uses.push(used);
        }
        uses
    }

    /// Returns the bytes of one replica of a partition, if it was measured.
    pub(crate) fn measured_bytes(&self, topic_id: Uuid, partition: i32) -> Option<u64> {
        self.sizes.lock().get(&(topic_id, partition)).copied()
    }

    /// Forgets the measurements of limits and topics that no longer exist.
    pub(crate) fn forget_old_measurements(&self, local: &LocalNode) {
        let image = local.image();
        self.sizes.lock().retain(|(topic_id, _), _| image.topic_by_id(*topic_id).is_some());
        self.accounts.write().retain(|limit, account| {
            let current = image.limits.get(&limit.prefix).and_then(PrefixLimits::disk);
            current.as_ref() == Some(limit) || account.reserved_bytes() > 0
        });
    }

    /// Whether a topic belongs to a prefix that has reached its disk limit, so that its producers wait for free space.
    pub(crate) fn is_at_limit(&self, config: &TopicConfig) -> bool {
        config.disk_limits.iter().any(|limit| self.account(limit).is_full())
    }

    /// Whether a topic belongs to a prefix that is near its disk limit, or at it. Retention and trims then free parts
    /// of segments, too.
    pub(crate) fn is_near_limit(&self, config: &TopicConfig) -> bool {
        config.disk_limits.iter().any(|limit| self.account(limit).is_nearly_full())
    }

    /// Asks for trimmed records to be erased soon, because a prefix is near its disk limit.
    pub(crate) fn request_erasure(&self) {
        self.wants_erasure.store(true, Ordering::Relaxed);
    }

    /// Returns whether a prefix near its disk limit has asked for its trimmed records to be erased since the last call.
    pub(crate) fn take_erasure_request(&self) -> bool {
        self.wants_erasure.swap(false, Ordering::Relaxed)
    }

    /// Returns the disk space that the topics with a prefix use on this node. The empty prefix stands for all topics
    /// with a limit.
    pub(crate) fn local_disk_use(&self, local: &LocalNode, prefix: &str) -> DiskUse {
        let mut used = DiskUse::default();
        // Reservations come before logs: bytes that move meanwhile then count twice, instead of not at all.
        for (limit, account) in self.accounts.read().iter() {
            if limit.prefix.starts_with(prefix) && account.reserved_bytes() > 0 {
                *used.reserved_bytes.entry(limit.prefix.clone()).or_default() += account.reserved_bytes();
            }
        }

        let image = local.image();
        for topic in image.topics_with_prefix(prefix) {
            if prefix.is_empty() && image.limits.of_topic(&topic.name).next().is_none() {
                continue;
            }
            let mut bytes = BTreeMap::new();
            for replica in
                topic.partitions.iter().filter_map(|partition| local.replicas.data(topic.id, partition.index))
            {
                let segments = replica.reader().segments();
                let sizes =
                    segments.iter().map(|segment| segment.bytes + u64::from(segment.sealed) * SEGMENT_OVERHEAD_BYTES);
                bytes.insert(replica.key().partition, sizes.sum());
            }
            used.topics.push(TopicSizes { topic_id: topic.id.as_bytes().to_vec(), bytes });
        }
        used
    }

    /// Panics if the balance of an account contradicts itself.
    pub(crate) fn check_invariants(&self) {
        for (limit, account) in self.accounts.read().iter() {
            account.check_invariants(limit.bytes);
        }
    }
}

fn largest_replicas(answers: &[DiskUse]) -> BTreeMap<PartitionId, u64> {
    let mut sizes = BTreeMap::new();
    for topic in answers.iter().flat_map(|answer| &answer.topics) {
        let Ok(topic_id) = Uuid::from_slice(&topic.topic_id) else { continue };
        for (&partition, &bytes) in &topic.bytes {
            let largest = sizes.entry((topic_id, partition)).or_default();
            *largest = bytes.max(*largest);
        }
    }
    sizes
}

fn stored_bytes(image: &Image, prefix: &str, sizes: &BTreeMap<PartitionId, u64>) -> u64 {
    let mut total = 0;
    for topic in image.topics_with_prefix(prefix) {
        for partition in &topic.partitions {
            if let Some(bytes) = sizes.get(&(topic.id, partition.index)) {
                total += bytes * partition.replicas.len() as u64;
            }
        }
    }
    total
}

fn disk_use_in(response: PeerResponse) -> Option<DiskUse> {
    let PeerResponse::DiskUse(used) = response else { return None };
    Some(used)
}
