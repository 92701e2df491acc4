//! Actions for exact schedules with a bucket.

use std::rc::Rc;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use highwater_core::controller::Reply;
use highwater_core::manifest::Manifest;
use highwater_node::bucket::Bucket;
use highwater_node::peer::backups::{TaskKind, TaskReport, TaskRequest};
use highwater_protocol::ids::{Offset, PartitionId};
use highwater_protocol::records::record::Record;

use super::World;
use super::bucket::Trouble;
use super::tiering::alter_topic;
use crate::bucket::{BucketClient, Objects};
use crate::ledger::Violation;
use crate::nemesis::Fault;

impl World {
    /// Changes settings of a topic. Returns whether the controller has accepted them.
    pub fn configure_topic(&mut self, topic: &str, settings: &[(&str, &str)]) -> Result<bool, Violation> {
        let host = self.controller()?;
        let reply = self.control(alter_topic(self.node(host), topic, settings))?;
        Ok(matches!(reply, Reply::IncrementalAlterConfigs(response) if response.responses[0].error_code == 0))
    }

    /// Writes a record that no reader may skip from now on. Its key is its value, which must be unique.
    pub fn append(&mut self, place: PartitionId, value: &str) -> Result<(), Violation> {
        let leader = self.led(place)?;
        let offset = self.local_offsets(leader, place).end;
        self.produce(place, std::iter::once(Record::new(Some(value), Some(value), 0)))?;
        self.ledger.acknowledge(place, offset.0, value)
    }

    /// The offsets on a host's disk.
    pub fn local_offsets(&self, host: usize, (topic, partition): PartitionId) -> std::ops::Range<Offset> {
        let replica = self.node(host).partition(topic, partition).expect("the host has a replica");
        replica.reader().first_offset()..replica.reader().next_offset()
    }

    /// The rows that a host has folded.
    pub fn manifest(&self, host: usize, (topic, partition): PartitionId) -> Arc<Manifest> {
        self.node(host).partition(topic, partition).and_then(|replica| replica.manifest()).unwrap_or_default()
    }

    /// Lets the bucket fail all requests, or work again.
    pub fn fail_bucket(&mut self, fails: bool) {
        self.bucket.trouble = fails.then_some(Trouble { fault: Fault::BucketDown, host: None, share: 1_000_000 });
    }

    /// Deletes objects from outside the cluster.
    pub fn lose_objects(&mut self, is_lost: impl Fn(&str) -> bool) {
        let mut objects = self.bucket.objects.borrow_mut();
        self.bucket_watch.lost.extend(objects.0.extract_if(.., |key, _| is_lost(key)).map(|(key, _)| key));
    }

    /// Gives the leader of a partition a task of backups, and does not wait for it.
    pub fn begin_task(&mut self, place: PartitionId, kind: TaskKind) -> Result<(), Violation> {
        let leader = self.led(place)?;
        let request =
            TaskRequest { id: self.bucket.chance.draw(), kind: kind.into(), partitions: vec![TaskReport::new(place)] };
        self.with(leader, |node, _, effects| drop(node.ask_for_task(node.identity().node_id, request, effects)));
        Ok(())
    }

    /// Gives a host an empty folder of its own in place of the shared one.
    pub fn unshare_bucket(&mut self, host: usize) {
        self.bucket.unshared.insert(host, Objects::default());
    }

    /// Uses the bucket from outside the cluster, without faults and in no time.
    pub fn use_bucket<T>(&self, act: impl AsyncFnOnce(&dyn Bucket) -> T) -> T {
        let client = BucketClient::default();
        let mut acting = std::pin::pin!(act(&client));
        loop {
            if let Poll::Ready(done) = acting.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
                return done;
            }
            for (operation, responder) in client.take_requests() {
                drop(responder.send(self.bucket.objects.borrow_mut().apply(&operation)));
            }
        }
    }

    /// Returns another cluster that has not started yet, with copies of all disks and the same bucket.
    pub fn copy_of_disks(&mut self) -> Self {
        let plan = self.tiering_plan.clone().expect("there is a bucket");
        let mut copy = Self::new(self.chance.draw(), self.nodes[self.nodes.len() - 1]).with_bucket(plan);
        copy.bucket.objects = Rc::clone(&self.bucket.objects);
        for (host, original) in copy.hosts.iter_mut().zip(&self.hosts) {
            host.insert(original.disk.after_kill());
        }
        copy
    }
}
