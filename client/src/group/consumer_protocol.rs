//! A member of a group that uses the consumer protocol (KIP-848). Its heartbeats report subscription and owned
//! partitions; the responses contain the target assignment.

use std::collections::{BTreeMap, BTreeSet};
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::consumer_group_heartbeat_request::TopicPartitions;
use highwater_protocol::message::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use tokio::time::Instant;
use uuid::Uuid;

use super::offsets::TIMEOUT;
use super::{Group, Identity, PartitionSet, TopicPartition, milliseconds};
use crate::backoff::Backoff;
use crate::cluster::Needs;
use crate::denial::denied_name;
use crate::error::{Error, Result, check_code};
use crate::fetched::partitions::ConsumerEvent;

/// First version in which members choose their own id and may subscribe to a pattern.
const VERSION: i16 = 1;
/// The member epoch with which a member leaves for good.
const LEAVE: i32 = -1;
/// The member epoch with which a static member leaves for a restart.
const LEAVE_STATIC: i32 = -2;
/// Heartbeat interval until the coordinator sets one.
const DEFAULT_INTERVAL: Duration = Duration::from_secs(5);
/// How often to look up an assigned topic whose name is unknown.
const UNKNOWN_TOPIC_INTERVAL: Duration = Duration::from_secs(1);

type AssignedPartitions = BTreeSet<(Uuid, i32)>;

/// A member of a group that uses the consumer protocol.
pub(super) struct ConsumerProtocolMember {
    group: Arc<Group>,
    /// The member id, which the member chooses itself and keeps.
    id: String,
    /// Names of the assigned topics.
    names: BTreeMap<Uuid, String>,
    /// The target assignment from the coordinator. It is `None` once the member owns exactly those partitions.
    target: Option<AssignedPartitions>,
    /// The owned partitions in the last heartbeat that reported them.
    reported_partitions: PartitionSet,
    /// Whether the next heartbeat must report the owned partitions even if they are unchanged, because the coordinator
    /// has sent an assignment since the last report.
    must_report: bool,
    /// The next heartbeat must contain all fields.
    needs_full_heartbeat: bool,
    /// A heartbeat was sent, so the coordinator may know this member.
    has_sent_heartbeat: bool,
    interval: Duration,
    /// Whether the error that another member uses this instance id has been reported.
    has_reported_conflict: bool,
}

impl ConsumerProtocolMember {
    pub(super) fn new(group: Arc<Group>) -> Self {
        let id = Uuid::new_v4().to_string();
        *group.identity.lock() = Identity { member: id.clone(), epoch: 0 };
        Self {
            group,
            id,
            names: BTreeMap::new(),
            target: None,
            reported_partitions: PartitionSet::new(),
            must_report: false,
            needs_full_heartbeat: true,
            has_sent_heartbeat: false,
            interval: DEFAULT_INTERVAL,
            has_reported_conflict: false,
        }
    }

    /// Keeps the consumer in the group. Returns only if the group rejects it.
    pub(super) async fn run(&mut self) -> Error {
        let mut backoff = Backoff::new();
        loop {
            let error = match self.heartbeat_and_reconcile().await {
                Ok(()) => {
                    backoff = Backoff::new();
                    continue;
                }
                Err(error) => error,
            };
            self.group.note_retry(&error);
            match error.code() {
                Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId) => self.rejoin().await,
                Some(ErrorCode::UnreleasedInstanceId) => {
                    if !std::mem::replace(&mut self.has_reported_conflict, true) {
                        self.group.report(ConsumerEvent::Failed(error));
                    }
                }
                Some(ErrorCode::StaleMemberEpoch) => {}
                _ if error.is_retriable() => {}
                _ => return error,
            }
            self.needs_full_heartbeat = true;
            tokio::time::sleep(backoff.next()).await;
        }
    }

    async fn rejoin(&mut self) {
        *self.group.identity.lock() = Identity { member: self.id.clone(), epoch: 0 };
        self.target = None;
        self.needs_full_heartbeat = true;
        self.reported_partitions.clear();
        self.group.lose_all().await;
    }

    /// Sends a heartbeat, applies the assignment, and waits until the next heartbeat is due.
    async fn heartbeat_and_reconcile(&mut self) -> Result<()> {
        self.heartbeat(true).await?;
        let mut wait = self.interval;
        if let Some(target) = self.target.take() {
            let is_known = self.resolve_topic_names(&target).await?;
            self.reconcile(&target).await?;
            if !is_known {
                wait = wait.min(UNKNOWN_TOPIC_INTERVAL);
                self.target.get_or_insert(target);
            }
        }
        if self.must_report || self.group.owned() != self.reported_partitions {
            return Ok(());
        }
        if self.target.is_some() {
            self.group.note_retry(&Error::broker(ErrorCode::UnknownTopicId, "looking up an assigned topic", None));
        } else {
            self.group.stall.end();
        }
        let next = Instant::now() + wait;
        while Instant::now() < next {
            tokio::time::sleep_until(next.min(self.group.poll_deadline())).await;
            if Instant::now() >= self.group.poll_deadline() {
                self.group.stop_delivery(&self.group.owned());
                if let Err(error) = self.leave().await {
                    tracing::debug!(%error, "failed to leave the group");
                }
                self.group.suspend_until_poll().await;
                self.rejoin().await;
                return Ok(());
            }
        }
        Ok(())
    }

    /// Sends a heartbeat, with changes if `with_changes`, and reads the response.
    async fn heartbeat(&mut self, with_changes: bool) -> Result<()> {
        let (request, reported) = self.request(with_changes);
        self.has_sent_heartbeat = true;
        let response = self.send(&request).await?;
        if let Some(reported) = reported {
            self.reported_partitions = reported;
            self.must_report = false;
        }
        if with_changes {
            self.needs_full_heartbeat = false;
            self.has_reported_conflict = false;
        }
        *self.group.identity.lock() = Identity { member: self.id.clone(), epoch: response.member_epoch };
        let interval = u64::try_from(response.heartbeat_interval_ms).unwrap_or(0);
        self.interval = if interval > 0 { Duration::from_millis(interval) } else { DEFAULT_INTERVAL };
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter();
            let partitions = topics.flat_map(|topic| topic.partitions.into_iter().map(move |at| (topic.topic_id, at)));
            self.target = Some(partitions.collect());
            self.must_report = true;
        }
        Ok(())
    }

    /// Builds a heartbeat. Returns it with the owned partitions that it reports, if it does.
    fn request(&self, with_changes: bool) -> (ConsumerGroupHeartbeatRequest, Option<PartitionSet>) {
        let settings = &self.group.settings;
        let is_full = with_changes && self.needs_full_heartbeat;
        let owned = self.group.owned();
        let reports_owned = is_full || with_changes && (self.must_report || owned != self.reported_partitions);

        let mut request = ConsumerGroupHeartbeatRequest {
            group_id: settings.group.clone(),
            member_id: self.id.clone(),
            member_epoch: self.group.identity.lock().epoch,
            instance_id: settings.instance.clone(),
            rack_id: None,
            rebalance_timeout_ms: -1,
            subscribed_topic_names: None,
            subscribed_topic_regex: None,
            server_assignor: None,
            topic_partitions: reports_owned.then(|| self.by_id(&owned)),
        };
        if is_full {
            request.rack_id = settings.rack.clone();
            request.rebalance_timeout_ms = milliseconds(settings.max_poll_interval);
            request.server_assignor = settings.remote_assignor.clone();
            match &settings.pattern {
                Some(pattern) => request.subscribed_topic_regex = Some(pattern.clone()),
                None => request.subscribed_topic_names = Some(settings.topics.clone()),
            }
        }
        (request, reports_owned.then_some(owned))
    }

    fn by_id(&self, owned: &PartitionSet) -> Vec<TopicPartitions> {
        let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
        for partition in owned {
            topics.entry(&partition.topic).or_default().push(partition.partition);
        }

        let mut by_id = Vec::new();
        for (id, name) in &self.names {
            if let Some(partitions) = topics.get(name.as_str()) {
                by_id.push(TopicPartitions { topic_id: *id, partitions: partitions.clone() });
            }
        }
        by_id
    }

    async fn send(&self, request: &ConsumerGroupHeartbeatRequest) -> Result<ConsumerGroupHeartbeatResponse> {
        let group = &self.group;
        let within = Some(self.interval.max(DEFAULT_INTERVAL));
        let response = group.membership.call(request, VERSION, within, |response| Some(response.error_code)).await?;
        let detail = response.error_message.as_deref();
        let topics = group.settings.topics.join(",");
        check_code(response.error_code, || format!("heartbeat to group {}", group.settings.group), detail).needs(
            &group.client,
            Operation::Read,
            denied_name(response.error_code, &group.settings.group, &topics),
        )?;
        Ok(response)
    }

    /// Looks up the names of assigned topics. Returns whether all are known.
    async fn resolve_topic_names(&mut self, target: &AssignedPartitions) -> Result<bool> {
        if self.knows_topic_names(target) {
            return Ok(true);
        }

        let client = self.group.client.clone();
        let (metadata, _) = self.with_heartbeats(client.refresh_metadata(None, false)).await?;
        let target_ids: BTreeSet<Uuid> = target.iter().map(|(id, _)| *id).collect();
        // A topic that was deleted and created again has a new id.
        self.names.retain(|id, name| metadata.topics.get(name).is_none_or(|topic| topic.id == *id));
        let target_topics = metadata.topics.into_values().filter(|topic| target_ids.contains(&topic.id));
        self.names.extend(target_topics.map(|topic| (topic.id, topic.name)));
        Ok(self.knows_topic_names(target))
    }

    fn knows_topic_names(&self, target: &AssignedPartitions) -> bool {
        target.iter().all(|(id, _)| self.names.contains_key(id))
    }

    /// Revokes partitions that are not in the target assignment. If there are none, starts reading the new ones.
    async fn reconcile(&mut self, target: &AssignedPartitions) -> Result<()> {
        let group = Arc::clone(&self.group);
        let mut target_named = PartitionSet::new();
        for (id, partition) in target {
            if let Some(name) = self.names.get(id) {
                target_named.insert(TopicPartition::new(name.clone(), *partition));
            }
        }

        let owned = group.owned();
        let revoked: PartitionSet = owned.difference(&target_named).cloned().collect();
        let added: PartitionSet = target_named.difference(&owned).cloned().collect();
        if !revoked.is_empty() {
            // `revoke` logs a failed commit. The rebalance continues.
            let _logged = self.with_heartbeats(group.revoke(&revoked, TIMEOUT)).await;
            // Report the revoked partitions first: other members wait for them.
            self.target.get_or_insert_with(|| target.clone());
            return Ok(());
        }
        let assigned = self.with_heartbeats(group.assign(&added)).await;
        if assigned.is_err() {
            self.target.get_or_insert_with(|| target.clone());
        }
        assigned
    }

    /// Sends heartbeats while `work` runs.
    pub(super) async fn with_heartbeats<T>(&mut self, work: impl Future<Output = T>) -> T {
        tokio::pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return done,
                () = tokio::time::sleep(self.interval) => {}
            }
            let heartbeat = async {
                if let Err(error) = self.heartbeat(false).await {
                    tracing::debug!(%error, "heartbeat failed");
                    // The response may have contained an assignment. A full heartbeat gets it again.
                    self.needs_full_heartbeat = true;
                }
            };
            if let Some(done) = super::heartbeat::send_during(work.as_mut(), heartbeat).await {
                return done;
            }
        }
    }

    /// Leaves the group. A static member announces that it will return.
    pub(super) async fn leave(&self) -> Result<()> {
        if !self.has_sent_heartbeat {
            return Ok(());
        }
        let settings = &self.group.settings;
        let request = ConsumerGroupHeartbeatRequest {
            group_id: settings.group.clone(),
            member_id: self.id.clone(),
            member_epoch: if settings.instance.is_some() { LEAVE_STATIC } else { LEAVE },
            instance_id: settings.instance.clone(),
            rebalance_timeout_ms: -1,
            ..ConsumerGroupHeartbeatRequest::default()
        };
        match self.send(&request).await {
            // The coordinator never got the first heartbeat.
            Err(error) if error.code() == Some(ErrorCode::UnknownMemberId) => Ok(()),
            leave_response => leave_response.map(drop),
        }
    }
}
