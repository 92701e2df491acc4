//! The active cluster with everything that writes to it and reads from it.

use highwater_client::Client;
use highwater_protocol::random::Random;
use highwater_tests::wait;
use tokio::runtime::Runtime;

use super::archiver::Archiver;
use super::copies;
use super::followers::{DEAD_LETTERS, Follower, Kind, QUEUE, Subscriber};
use super::ledger::{Id, Ledger, Outcome, Presence};
use super::sites::{DEADLINE, Site, Sites, USER, objects};
use super::topics::{Schema, Topic};
use super::writers::Writers;

pub(super) struct Pipeline {
    // Dropped first, so that the clients end before their clusters.
    pub(super) runtime: Runtime,
    pub(super) archivers: [Archiver; 2],
    pub(super) client: Client,
    pub(super) writers: Writers,
    pub(super) group: Follower,
    pub(super) queue: Follower,
    pub(super) subscriber: Subscriber,
    pub(super) sites: Sites,
}

impl Pipeline {
    pub(super) fn start(random: &mut Random) -> Self {
        let mut sites = Sites::prepare();
        sites.active.start();
        let subscriber = Subscriber::start(Random(random.draw()));
        set_up(&sites.active, &subscriber);
        let schema = register_schema(&sites.active, 0);

        let runtime = Runtime::new().expect("a runtime");
        let client = runtime.block_on(sites.active.connect());
        let writers = Writers::start(&runtime, &client, schema, random);
        let mut group = Follower::new(Kind::GroupMember);
        group.start(&runtime, &client);
        let mut queue = Follower::new(Kind::QueueWorker);
        queue.start(&runtime, &client);
        let archivers = [Topic::Tiered, Topic::Validated].map(|topic| Archiver::start(&sites.active, topic));
        copies::start_standby(&mut sites.standby, &sites.active);

        Self { runtime, archivers, client, writers, group, queue, subscriber, sites }
    }

    /// Waits until each partition has stored a record that is sent after this call.
    pub(super) fn wait_for_writes(&mut self) {
        let first = self.writers.shared.ledger.lock().end();
        wait::until_ok("each partition stores a record", DEADLINE, || {
            self.supervise();
            let written = self.writers.shared.ledger.lock().written_since(first);
            for (topic, count) in self.writers.shared.partitions.lock().iter() {
                if let Some(partition) = (0..*count).find(|partition| !written.contains(&(*topic, *partition))) {
                    return Err(format!("{}-{partition} has stored none", topic.name()));
                }
            }
            Ok(())
        });
    }

    /// Waits until the group, the queue, the subscription and the archivers have all records that were sent before this call.
    pub(super) fn wait_for_delivery(&mut self) {
        let ids = self.writers.shared.ledger.lock().undelivered();
        let mut first_lacked = ids.start;
        // The deadline is for progress: a queue gets one segment with each poll, so on a busy host it catches up slowly.
        while first_lacked < ids.end {
            first_lacked = wait::until_ok("all followers get the stored records", DEADLINE, || {
                self.supervise();
                let mut ledger = self.writers.shared.ledger.lock();
                for id in ids.clone() {
                    match self.who_lacks(&ledger, id) {
                        None => {}
                        Some(_) if id > first_lacked => return Ok(id),
                        Some(follower) => {
                            return Err(format!("{follower} lacks record {id}, sent as {:?}", ledger.entries[id]));
                        }
                    }
                }
                ledger.note_delivery(ids.clone());
                Ok(ids.end)
            });
        }
    }

    fn who_lacks(&self, ledger: &Ledger, id: Id) -> Option<&'static str> {
        let entry = &ledger.entries[id];
        let offset = match entry.outcome {
            Outcome::Waiting => return Some("its writer"),
            Outcome::Stored { offset } if ledger.presence(id) == Presence::Kept => offset,
            _ => return None,
        };
        let archiver = self.archivers.iter().find(|archiver| archiver.topic == entry.content.topic);
        let followers = [
            ("the group", self.group.inbox.lock().ids.contains(&id)),
            ("the queue", self.queue.inbox.lock().ids.contains(&id)),
            ("the subscription", self.subscriber.inbox.ids.contains(&id)),
            ("the archive", archiver.is_none_or(|archiver| archiver.has_committed(entry.content.partition, offset))),
        ];
        followers.into_iter().find(|(_, has_it)| !has_it).map(|(name, _)| name)
    }

    /// Takes in what has arrived, and ends the test if a client has failed. That client has printed why.
    fn supervise(&mut self) {
        assert!(!self.writers.has_failed(), "a writer has failed");
        assert!(!self.group.has_failed(), "the group's member has failed");
        assert!(!self.queue.has_failed(), "the queue's worker has failed");
        self.subscriber.collect();
        for archiver in &mut self.archivers {
            archiver.supervise();
        }
    }
}

fn set_up(site: &Site, subscriber: &Subscriber) {
    site.create_user();
    site.operate(&format!("acl allow {USER} all cluster topic:* group:* transactional-id:*"));
    for topic in Topic::ALL {
        site.operate(&topic.create_command());
    }

    let settings = "--set share.auto.offset.reset=earliest --set share.isolation.level=read_committed";
    site.operate(&format!(
        "group alter {QUEUE} {settings} --set share.delivery.count.limit=10 --set share.retry.backoff.ms=0"
    ));
    site.operate(&format!("group alter {QUEUE} --dead-letter {DEAD_LETTERS}"));

    let topics = Topic::ALL.map(|topic| format!("--topic {}", topic.name())).join(" ");
    let settings = "--set start=earliest --set retry.max=-1 --set retry.min_ms=100 --set retry.max_ms=1000";
    let url = subscriber.endpoint.url();
    site.operate(&format!("subscription create pushed {topics} --url {url} {settings} --set lanes=2"));
}

/// Registers the version of the schema with so many numbers.
pub(super) fn register_schema(site: &Site, numbers: usize) -> Schema {
    let file = tempfile::Builder::new().suffix(".avsc").tempfile().expect("a file");
    std::fs::write(&file, Schema::definition(numbers)).expect("writes");
    let mut command = site.user_command(&format!("schema register --topic {} --json", Topic::Validated.name()));
    command.arg(file.path());

    let registered = wait::until_ok("the schema is registered", DEADLINE, || objects(&mut command));
    Schema { id: registered[0]["id"].as_u64().expect("an id") as u32, numbers }
}
