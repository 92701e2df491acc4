//! DescribeRemoteStorage (key 32008, only Highwater has it), version 0: the state of this node's bucket, and what the partitions that
//! it leads have there. The metrics show the same. Times are ages in milliseconds, and -1 stands for none.

use std::time::Duration;

use highwater_core::controller::image::{Image, Topic};
use highwater_features::server::Server;
use highwater_node::tiering::{Ownership, RemoteStatus};
use highwater_protocol::acl::Operation::Describe;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::describe_remote_storage_response::{DescribedBucket, RemotePartition, RemoteTopic};
use highwater_protocol::message::{DescribeRemoteStorageRequest, DescribeRemoteStorageResponse};
use highwater_services::base::actions::Actions;
use highwater_services::security::access::Resource;

use crate::api::limits::{DESCRIBED_FAILURE_CHARACTERS, REMOTE_TOPICS};
use crate::api::request::rights::Rights;
use crate::api::request::{Answer, RequestContext};

/// A snapshot of this node's tiered storage and backup state, from which DescribeRemoteStorage is answered.
pub struct RemoteView<'a> {
    server: &'a Server,
    image: &'a Image,
    now: Timestamp,
    backup_ms: Option<u64>,
    /// The leadership duration to report for a partition that the tiering tasks have not picked up yet. It is 0 while
    /// those tasks run, because they pick up a partition at once, and otherwise the node's uptime.
    unknown_led_ms: i64,
}

pub(crate) fn describe(context: &RequestContext, request: DescribeRemoteStorageRequest, _: &mut Actions) -> Answer {
    context.respond_broad(move |context| {
        let image = context.server.image();
        let rights = context.rights(&image);
        if let Some(count) = request.topics.as_ref().map(Vec::len).filter(|count| *count > REMOTE_TOPICS) {
            let message = format!("the request has {count} topics, and the limit is {REMOTE_TOPICS}: ask for all");
            return rejection(ErrorCode::InvalidRequest, Some(message));
        }
        if request.include_bucket
            && let Err(code) = rights.require(Describe, Resource::Cluster)
        {
            return rejection(code, None);
        }

        let view = RemoteView::new(&context.server, &image);
        let mut topics: Vec<RemoteTopic> = match request.topics {
            Some(mut names) => {
                // A repeated name would multiply the work.
                names.sort_unstable();
                names.dedup();
                names.into_iter().filter_map(|name| named(&view, &rights, name)).collect()
            }
            None => view.topics().filter(|topic| rights.may(Describe, Resource::Topic(&topic.name))).collect(),
        };
        // A failure names the bucket, its server or a path.
        if !rights.may(Describe, Resource::Cluster) {
            let partitions = topics.iter_mut().flat_map(|topic| &mut topic.partitions);
            for failure in partitions.filter_map(|partition| partition.failure.as_mut()) {
                "the cause is shown to users who may describe the cluster".clone_into(failure);
            }
        }
        let bucket = request.include_bucket.then(|| view.bucket());
        DescribeRemoteStorageResponse { bucket, topics, ..Default::default() }
    })
}

fn rejection(code: ErrorCode, error_message: Option<String>) -> DescribeRemoteStorageResponse {
    DescribeRemoteStorageResponse { error_code: code.number(), error_message, ..Default::default() }
}

/// Describes a requested topic. Returns `None` if this node does not know it, or leads none of its partitions.
fn named(view: &RemoteView<'_>, rights: &Rights<'_>, name: String) -> Option<RemoteTopic> {
    match rights.require(Describe, Resource::Topic(&name)) {
        Ok(()) => view.topic(view.image.topic(&name)?),
        Err(code) => Some(RemoteTopic { name, error_code: code.number(), ..Default::default() }),
    }
}

impl<'a> RemoteView<'a> {
    pub fn new(server: &'a Server, image: &'a Image) -> Self {
        let has_jobs = server.data().buckets().current().is_some();
        let unknown_led_ms = if has_jobs { 0 } else { milliseconds(server.cluster().clocks().uptime()) };
        Self {
            server,
            image,
            now: server.clock().wall,
            backup_ms: server.node().remote_config().backup_ms,
            unknown_led_ms,
        }
    }

    pub fn bucket(&self) -> DescribedBucket {
        let server = self.server;
        let status = server.node().bucket_status();
        let (ownership, owner) = match status.ownership {
            Ownership::Unknown => ("unknown", None),
            Ownership::Ours => ("ours", None),
            Ownership::Missing => ("missing", None),
            Ownership::Foreign { cluster_id } => ("foreign", cluster_id),
        };
        // Nobody has to run into missing objects before they count.
        let missing = server.node().missing_objects().map(|why| (std::time::Instant::now(), why));
        let (failed_at, read_failure) = missing.or_else(|| server.data().reads().remote.counts().last_failure).unzip();
        let backups = server.backups().status();
        DescribedBucket {
            url: Some(server.data().buckets().choice().url).filter(|url| !url.is_empty()),
            is_needed: self.backup_ms.is_some()
                || self.image.is_restoring()
                || self.image.tiered_topics().next().is_some(),
            // The command line of 0.5.0 reports a problem without this.
            has_feature_level: true,
            uptime_ms: milliseconds(server.cluster().clocks().uptime()),
            problem: server.data().buckets().problem().or(status.failure).map(shortened),
            ownership: ownership.to_owned(),
            owner_cluster_id: owner.unwrap_or_default(),
            foreign_origins: status.foreign_origins,
            is_restoring: self.image.is_restoring(),
            backup_interval_ms: self.backup_ms.map_or(-1, number),
            backup_age_ms: self.age(backups.saved_at),
            led_ms: self.age(backups.led_since),
            backup_failure: backups.failure.map(shortened),
            read_failure: read_failure.map(shortened),
            read_failure_age_ms: failed_at.map_or(-1, |time| milliseconds(time.elapsed())),
        }
    }

    /// Returns the topics that use the bucket, with the partitions that this node leads.
    pub fn topics(&self) -> impl Iterator<Item = RemoteTopic> {
        self.image.topics().filter_map(|topic| self.topic(topic))
    }

    fn topic(&self, topic: &Topic) -> Option<RemoteTopic> {
        let node = self.server.node();
        let mut described = RemoteTopic::default();
        for partition in &topic.partitions {
            let Some(replica) = node.data(topic.id, partition.index) else { continue };
            let Some(serving) = replica.serving() else { continue };
            let config = replica.config().tiering;
            if config.is_enabled || self.backup_ms.is_some() || serving.view.is_restoring {
                described.is_tiered = config.is_enabled;
                described.is_copy_disabled = config.is_copy_disabled;
                described.partitions.push(self.partition(partition.index, node.remote_status(&replica)));
            }
        }

        let backup_interval_ms = if described.is_copy_disabled { -1 } else { self.backup_ms.map_or(-1, number) };
        (!described.partitions.is_empty()).then(|| RemoteTopic {
            name: topic.name.clone(),
            backup_interval_ms,
            ..described
        })
    }

    fn partition(&self, partition: i32, status: RemoteStatus) -> RemotePartition {
        RemotePartition {
            partition,
            local_bytes: number(status.local_bytes),
            local_start_offset: status.local_start.0,
            remote_bytes: number(status.remote_bytes),
            remote_end_offset: status.tiered_to.map_or(-1, |offset| offset.0),
            objects: i32::try_from(status.objects).unwrap_or(i32::MAX),
            waiting_bytes: number(status.waiting_bytes),
            waiting_ms: self.age(status.waiting_since),
            is_restoring: status.is_restoring,
            backup_age_ms: self.age(status.backed_up_at),
            led_ms: status.led_since.map_or(self.unknown_led_ms, |since| self.age(Some(since))),
            failure: status.failure.map(shortened),
        }
    }

    fn age(&self, since: Option<Timestamp>) -> i64 {
        since.map_or(-1, |since| self.now.0.saturating_sub(since.0).max(0))
    }
}

fn number(unsigned: u64) -> i64 {
    i64::try_from(unsigned).unwrap_or(i64::MAX)
}

fn milliseconds(duration: Duration) -> i64 {
    i64::try_from(duration.as_millis()).unwrap_or(i64::MAX)
}

/// Truncates a failure message to a fixed length. Part of the text comes from the object store, and a response may have
/// such a message for every partition.
fn shortened(mut failure: String) -> String {
    if let Some((end, _)) = failure.char_indices().nth(DESCRIBED_FAILURE_CHARACTERS) {
        failure.replace_range(end.., "…");
    }
    failure
}
