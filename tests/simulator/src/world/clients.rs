//! The clients: they create topics, write, read, commit offsets, work on queues, and ask for the end of partitions.

use std::rc::Rc;
use std::sync::Arc;

use futures_util::{FutureExt, TryFutureExt};
use highwater_core::controller::topics::is_internal;
use highwater_core::controller::{Reply, Request};
use highwater_core::group::partition_of;
use highwater_core::internal_topics::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_node::{Clock, Node};
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::CreateTopicsRequest;
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreatableTopicConfig};

use super::{Event, ProcessEvent, SECOND, World};
use crate::client::{Producer, RecordKeys, batches, values};
use crate::committer::Committer;
use crate::host::Effects;
use crate::ledger::Violation;
use crate::lister::Lister;
use crate::pending_request::{FutureReply, PendingRequest};

/// Number of topics, and of partitions per topic.
const TOPICS: i32 = 2;
const PARTITIONS: i32 = 2;
/// Producers per partition.
const PRODUCERS: i64 = 2;
/// Consumers that commit offsets.
const COMMITTERS: usize = 2;
/// Bytes that a reader takes at once.
const READ_BYTES: usize = 10_000;
/// Shortest and longest delay between a client and a node, in µs.
const WAY_US: (u64, u64) = (50, 800);
/// What happens to a request that reaches a node after its client has given up.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Late {
    /// The node still handles it, maybe after newer ones. Only idempotence helps.
    Read,
    /// The connection is closed, so the node never sees it.
    Unread,
}

/// Time after which the creation of a topic is retried.
const CREATION_US: u64 = 5 * SECOND;

impl World {
    /// Runs all clients once.
    pub(super) fn clients(&mut self) -> Result<(), Violation> {
        // Sometimes clients are fast, so that many requests are in flight.
        let pause = if self.chance.below(4) == 0 { (1_000, 50_000) } else { (100_000, 2 * SECOND) };
        let pause = self.chance.between(pause.0, pause.1);
        self.at(pause, Event::Clients);
        if self.topics.is_empty() {
            return self.make_topics();
        }
        if self.is_scheduled {
            return Ok(());
        }
        let lives = self.lives();
        self.write(&lives)?;
        self.commit(&lives)?;
        self.list(&lives)?;
        self.administer(&lives)?;
        self.edit_schemas();
        self.work()?;
        for place in self.places().into_iter().filter(|place| !self.is_forgotten(*place)).collect::<Vec<_>>() {
            self.consume(place)?;
            self.consume_committed(place)?;
        }
        Ok(())
    }

    /// The number of the process on each host.
    pub(super) fn lives(&self) -> Vec<u64> {
        self.hosts.iter().map(|host| host.lives).collect()
    }

    /// All partitions of user topics.
    pub fn places(&self) -> Vec<PartitionId> {
        self.topics.iter().flat_map(|topic| (0..PARTITIONS).map(|partition| (*topic, partition))).collect()
    }

    fn write(&mut self, lives: &[u64]) -> Result<(), Violation> {
        for number in 0..self.producers.len() {
            if self.is_forgotten(self.producers[number].place) {
                continue;
            }
            self.producers[number].look(lives, self.now_us, &mut self.ledger)?;
            let producer = &self.producers[number];
            if self.is_quiet || producer.pending.is_some() {
                continue;
            }
            let (topic, partition) = producer.place;
            let Some(host) = self.leader((topic, partition)) else { continue };
            let sent_at = self.hosts[host].clock(self.now_us).wall;
            let shares_keys = self.has_ordered_queues && self.topics.first() == Some(&topic);
            let keys = if shares_keys { RecordKeys::Shared } else { RecordKeys::Unique };
            let request = self.producers[number].request_with_keys(sent_at.0, keys);
            let pending = self.ask(host, Late::Read, move |node, clock, effects| {
                // The clock was set back meanwhile, so the node might rightly reject the timestamp. The request is lost instead.
                if clock.wall < sent_at {
                    return None;
                }
                node.check_space().ok()?;
                let replica = node.data(topic, partition)?;
                if number.is_multiple_of(3) {
                    return Some(Box::pin(replica.submit(request, clock, effects)));
                }
                effects.held.push(std::sync::Arc::clone(&replica));
                Some(Box::pin(replica.submit_and_hold(request, clock, effects)))
            });
            self.producers[number].pending = Some(pending);
        }
        Ok(())
    }

    fn commit(&mut self, lives: &[u64]) -> Result<(), Violation> {
        for number in 0..self.committers.len() {
            self.committers[number].look(lives, self.now_us)?;
            if self.is_quiet || self.committers[number].pending.is_some() {
                continue;
            }
            let Some(host) = self.any() else { continue };
            let image = self.hosts[host].node().map(|node| node.image()).unwrap_or_default();
            let Some(topic) = image.topic(OFFSETS_TOPIC) else { continue };
            let count = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX);
            let (topic, partition) = (topic.id, partition_of(&self.committers[number].group, count));
            let Some(host) = self.leader((topic, partition)) else { continue };
            let request = self.committers[number].request();
            let pending = self.ask(host, Late::Unread, move |node, clock, effects| {
                Some(Box::pin(node.group(topic, partition)?.submit(request, clock, effects)))
            });
            self.committers[number].pending = Some(pending);
        }
        Ok(())
    }

    fn list(&mut self, lives: &[u64]) -> Result<(), Violation> {
        for number in 0..self.listers.len() {
            if self.is_forgotten(self.listers[number].place) {
                continue;
            }
            self.listers[number].look(lives, self.now_us)?;
            if self.is_quiet || self.listers[number].pending.is_some() {
                continue;
            }
            let Some(host) = self.any() else { continue };
            let (topic, partition) = self.listers[number].place;
            self.listers[number].acknowledged = self.ledger.newest((topic, partition));
            let pending = self.ask(host, Late::Unread, move |node, _, effects| {
                let partition = node.partition(topic, partition)?;
                let view = partition.serving()?.view;
                Some(Box::pin(partition.confirm_leadership(effects).map_ok(move |()| view)))
            });
            self.listers[number].pending = Some(pending);
        }
        Ok(())
    }

    /// Sends a request to the process that runs on a host now.
    pub(super) fn ask<T: 'static>(
        &mut self,
        host: usize,
        late: Late,
        visit: impl FnOnce(&Arc<Node>, Clock, &mut Effects) -> FutureReply<T> + 'static,
    ) -> PendingRequest<T> {
        let pending = PendingRequest::new((host, self.hosts[host].lives), self.now_us);
        let slot = pending.slot();
        let visit = Box::new(move |node: &Arc<Node>, clock: Clock, effects: &mut Effects| {
            if late == Late::Unread && Rc::strong_count(&slot) == 1 {
                return;
            }
            let given = visit(node, clock, effects);
            *slot.borrow_mut() = Some(given);
        });
        let way = self.chance.between(WAY_US.0, WAY_US.1);
        self.inside(way, host, ProcessEvent::Client(visit));
        pending
    }

    /// Returns a random running node's host.
    pub(super) fn any(&mut self) -> Option<usize> {
        let up: Vec<usize> = (0..self.hosts.len()).filter(|host| self.hosts[*host].node().is_some()).collect();
        self.chance.pick(&up).copied()
    }

    /// Returns the host of a partition's leader, as a random node knows it.
    pub(super) fn leader(&mut self, (topic, partition): PartitionId) -> Option<usize> {
        let host = self.any()?;
        let leader = self.hosts[host].node()?.leader(topic, partition)?;
        self.place_of(leader.node_id)
    }

    fn make_topics(&mut self) -> Result<(), Violation> {
        let Some(host) = self.any() else { return Ok(()) };
        if let Some((reply, since)) = &mut self.creating {
            match reply.now_or_never() {
                None if self.now_us < *since + CREATION_US => return Ok(()),
                Some(Ok(Reply::CreateTopics(created))) => {
                    let refused = created.topics.iter().find(|topic| ![0, 36, 38].contains(&topic.error_code));
                    if let Some(refused) = refused {
                        return Err(Violation(format!("could not create a topic: {refused:?}")));
                    }
                }
                // The node knows no controller, or too few brokers have registered.
                _ => {}
            }
            self.creating = None;
        }
        let image = self.hosts[host].node().map(|node| node.image()).unwrap_or_default();
        let users = image.topics().filter(|topic| !is_internal(&topic.name));
        let known: Vec<_> = users.map(|topic| topic.id).collect();
        let wants_groups = image.topic(OFFSETS_TOPIC).is_none();
        let settings = if self.is_scheduled { None } else { self.missing_settings(&image) };
        if !known.is_empty() && !wants_groups && settings.is_none() && image.topic(TRANSACTIONS_TOPIC).is_some() {
            self.topics = known;
            self.note_page_cache();
            self.first_image = image;
            self.cluster_id = self.node(host).identity().cluster_id;
            if !self.is_scheduled {
                self.begin_clients();
            }
            return Ok(());
        }
        let copies = i16::try_from(self.copies()).unwrap_or(1);
        let (in_sync, has_page_cache) = (self.in_sync, self.has_page_cache);
        let begun = self.with(host, |node, clock, effects| {
            let fixed = Arc::clone(node.static_config());
            let request = if known.is_empty() {
                Request::CreateTopics {
                    request: topics(copies, in_sync, has_page_cache),
                    ids: (0..TOPICS).map(|_| node.random_id()).collect(),
                    fixed,
                }
            } else if wants_groups {
                Request::CreateOffsetsTopic { id: node.random_id(), fixed }
            } else if let Some(request) = settings {
                request
            } else {
                Request::CreateTransactionsTopic { id: node.random_id(), fixed }
            };
            node.send_to_controller(request, clock, effects)
        });
        self.creating = begun.map(|reply| (reply, self.now_us));
        Ok(())
    }

    fn begin_clients(&mut self) {
        let places = self.places();
        let writes = places.iter().flat_map(|place| (0..PRODUCERS).map(|_| *place));
        self.producers = (0..).zip(writes).map(|(id, place)| Producer::new(id, place)).collect();
        self.last_producer = self.producers.len() as i64;
        let committer = |number| Committer::new(format!("group{number}"), "topic0".to_owned());
        self.committers = (0..COMMITTERS).map(committer).collect();
        self.begin_transactors();
        self.listers = places.into_iter().map(|place| Lister { place, pending: None, acknowledged: -1 }).collect();
    }

    fn consume(&mut self, place: PartitionId) -> Result<(), Violation> {
        let Some(host) = self.leader(place) else { return Ok(()) };
        if self.hosts[host].paused_until_us > self.now_us {
            return Ok(());
        }
        let partition = self.hosts[host].node().and_then(|node| node.partition(place.0, place.1));
        let Some(serving) = partition.and_then(|one| one.serving()) else { return Ok(()) };
        let from = self.readers.get(&place).copied().unwrap_or_default().max(serving.view.log_start);
        if from > serving.view.high_watermark {
            // This may be an old leader that does not know yet that it was replaced.
            return Ok(());
        }
        let Some(bytes) = self.fetch(host, place, serving.view, from, READ_BYTES)? else { return Ok(()) };
        let ledger = &mut self.ledger;
        let at = batches(place, serving.view, from, bytes, &mut |batch| {
            values(batch, &mut |offset, value| ledger.see(place, offset, value))
        })?;
        self.readers.insert(place, at);
        Ok(())
    }
}

fn topics(copies: i16, in_sync: usize, has_page_cache: bool) -> CreateTopicsRequest {
    let setting =
        |name: &str, value: &str| CreatableTopicConfig { name: name.to_owned(), value: Some(value.to_owned()) };
    let flush_mode = |number| if number == 0 && has_page_cache { "os" } else { "fsync" };
    // All committed records have different keys, so compaction rewrites the log but removes none of them.
    let policy = |number| if number + 1 == TOPICS { "compact" } else { "delete" };
    let in_sync = |number| if number + 1 == TOPICS { in_sync.to_string() } else { "1".to_owned() };
    let topic = |number| CreatableTopic {
        name: format!("topic{number}"),
        num_partitions: PARTITIONS,
        replication_factor: copies,
        configs: vec![
            setting("segment.ms", "20000"),
            setting("cleanup.policy", policy(number)),
            setting("min.cleanable.dirty.ratio", "0"),
            setting("min.insync.replicas", &in_sync(number)),
            setting("flush.mode", flush_mode(number)),
            setting("delivery.delay.enable", if number == 0 { "true" } else { "false" }),
        ],
        ..CreatableTopic::default()
    };
    CreateTopicsRequest { topics: (0..TOPICS).map(topic).collect(), timeout_ms: 5000, ..Default::default() }
}
