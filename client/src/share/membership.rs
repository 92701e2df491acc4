//! Keeps a share consumer in its group. A task sends the heartbeats, and publishes the assignment from their responses.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

use super::builder::ShareSettings;
use crate::backoff::Backoff;
use crate::cluster::{Client, Needs, RETRY_BACKOFF};
use crate::coordinator::{Coordinator, KeyType};
use crate::denial::denied_name;
use crate::error::{Error, Result, check_code};
use crate::stall::Stall;

/// The member epoch with which a member joins.
const JOIN: i32 = 0;
/// The member epoch with which a member leaves.
const LEAVE: i32 = -1;
/// Time limit of a heartbeat, and their interval until the coordinator sets one.
const DEFAULT_INTERVAL: Duration = Duration::from_secs(5);

/// The assigned partitions, or why the group has rejected the member.
type Assignment = Result<BTreeSet<PartitionId>>;

/// The share consumer's handle of its heartbeat task. Dropping it ends the heartbeats.
#[derive(Debug)]
pub(super) struct ShareMembership {
    heartbeats: Arc<Heartbeats>,
    topics: watch::Sender<Vec<String>>,
    last_poll: watch::Sender<Instant>,
    assignment: watch::Receiver<Assignment>,
    task: JoinHandle<()>,
}

#[derive(Debug)]
struct Heartbeats {
    client: Client,
    coordinator: Coordinator,
    settings: ShareSettings,
    stall: Stall,
    missing_topic: Stall,
}

/// The state of a share consumer's heartbeat task.
struct ShareMember {
    heartbeats: Arc<Heartbeats>,
    topics: watch::Receiver<Vec<String>>,
    last_poll: watch::Receiver<Instant>,
    assignment: watch::Sender<Assignment>,
    epoch: i32,
    /// The subscribed topics that the coordinator has confirmed, or `None` if the next heartbeat has to send them.
    subscribed: Option<Vec<String>>,
    interval: Duration,
}

impl Drop for ShareMembership {
    fn drop(&mut self) {
        self.task.abort();
    }
}

impl ShareMembership {
    /// Joins the group. Retries for as long as a request may take.
    pub(super) async fn join(client: &Client, settings: &ShareSettings, topics: Vec<String>) -> Result<Self> {
        let coordinator = Coordinator::new(client.clone(), KeyType::Group, &settings.group);
        let heartbeats = Arc::new(Heartbeats {
            client: client.clone(),
            coordinator,
            settings: settings.clone(),
            stall: Stall::default(),
            missing_topic: Stall::default(),
        });
        let topics = watch::Sender::new(topics);
        let last_poll = watch::Sender::new(Instant::now());
        let (publisher, mut assignment) = watch::channel(Ok(BTreeSet::new()));
        let mut member = ShareMember {
            heartbeats: Arc::clone(&heartbeats),
            topics: topics.subscribe(),
            last_poll: last_poll.subscribe(),
            assignment: publisher,
            epoch: JOIN,
            subscribed: None,
            interval: DEFAULT_INTERVAL,
        };

        let deadline = Instant::now() + client.settings().request_timeout;
        while let Err(error) = member.heartbeat().await {
            if !error.is_retriable() || Instant::now() >= deadline {
                return Err(error);
            }
            sleep(RETRY_BACKOFF).await;
        }
        assignment.mark_changed();
        last_poll.send_replace(Instant::now());
        Ok(Self { heartbeats, topics, last_poll, assignment, task: tokio::spawn(member.run()) })
    }

    pub(super) fn topics(&self) -> Vec<String> {
        self.topics.borrow().clone()
    }

    pub(super) fn subscribe(&self, topics: Vec<String>) {
        self.topics.send_replace(topics);
    }

    pub(super) fn note_poll(&self) {
        self.last_poll.send_replace(Instant::now());
    }

    /// Returns the assigned partitions, and marks this assignment as seen.
    pub(super) fn assignment(&mut self) -> BTreeSet<PartitionId> {
        self.assignment.borrow_and_update().clone().unwrap_or_default()
    }

    pub(super) fn has_changed(&self) -> bool {
        self.assignment.borrow().has_changed()
    }

    /// Waits for another assignment.
    pub(super) async fn changed(&mut self) {
        if self.assignment.changed().await.is_err() {
            std::future::pending().await
        }
    }

    /// Returns why the group has rejected the member, if it has.
    pub(super) fn failure(&self) -> Option<Error> {
        self.assignment.borrow().as_ref().err().cloned()
    }

    /// Returns why the member has been stalled for a long time, if it has: a subscribed topic is missing, or its
    /// heartbeats make no progress.
    pub(super) fn problem(&self) -> Option<String> {
        self.heartbeats.missing_topic.reason().or_else(|| self.heartbeats.stall.reason())
    }

    pub(super) async fn leave(&mut self) -> Result<()> {
        self.task.abort();
        // A heartbeat after the last one could join again.
        let _cancelled = (&mut self.task).await;
        loop {
            match self.heartbeats.send(LEAVE, None).await {
                Err(error) if error.is_retriable() => sleep(RETRY_BACKOFF).await,
                left => return left.map(drop),
            }
        }
    }
}

impl Heartbeats {
    async fn warn_of_missing_topics(&self, mut topics: watch::Receiver<Vec<String>>) {
        topics.mark_changed();
        while topics.changed().await.is_ok() {
            self.missing_topic.until_topics_exist(&self.client, &self.settings.group, || topics.borrow().clone()).await;
        }
    }

    fn note_stall(&self, cause: impl std::fmt::Display) {
        let reason = format!("cannot take part in share group {}: {cause}", self.settings.group);
        self.stall.note(&self.client, Instant::now(), reason);
    }

    async fn send(&self, member_epoch: i32, topics: Option<Vec<String>>) -> Result<ShareGroupHeartbeatResponse> {
        let group = &self.settings.group;
        let request = ShareGroupHeartbeatRequest {
            group_id: group.clone(),
            member_id: self.settings.member.clone(),
            member_epoch,
            rack_id: if topics.is_some() { self.settings.rack.clone() } else { None },
            subscribed_topic_names: topics,
            is_from_highwater: true,
        };
        let call =
            self.coordinator.call(&request, i16::MAX, Some(DEFAULT_INTERVAL), |response| Some(response.error_code));
        let response = call.await?;

        let topics = request.subscribed_topic_names.unwrap_or_default().join(",");
        let checked = check_code(
            response.error_code,
            || format!("heartbeat to share group {group}"),
            response.error_message.as_deref(),
        );
        checked.needs(&self.client, Operation::Read, denied_name(response.error_code, group, &topics))?;
        Ok(response)
    }
}

impl ShareMember {
    async fn run(self) {
        let heartbeats = Arc::clone(&self.heartbeats);
        let topics = self.topics.clone();
        tokio::join!(self.send_heartbeats(), heartbeats.warn_of_missing_topics(topics));
    }

    async fn send_heartbeats(mut self) {
        let mut backoff = Backoff::new();
        // Apache Kafka assigns nothing until it has created the queues. Asking again soon saves most of an interval.
        let mut unassigned_wait = RETRY_BACKOFF;
        let mut wait = unassigned_wait;
        loop {
            tokio::select! {
                () = sleep(wait) => {}
                Ok(()) = self.topics.changed() => unassigned_wait = RETRY_BACKOFF,
            }
            self.leave_until_polled().await;

            wait = match self.heartbeat().await {
                Ok(()) if self.assignment.borrow().as_ref().is_ok_and(BTreeSet::is_empty) => {
                    self.heartbeats.note_stall("it assigns no partition to this member");
                    unassigned_wait = (unassigned_wait * 2).min(self.interval);
                    unassigned_wait
                }
                Ok(()) => {
                    self.heartbeats.stall.end();
                    backoff = Backoff::new();
                    self.interval
                }
                Err(error) if self.may_recover(&error) => {
                    tracing::debug!(%error, "retrying the heartbeat after an error");
                    self.heartbeats.note_stall(error);
                    backoff.next()
                }
                Err(error) => return drop(self.assignment.send_replace(Err(error))),
            };
        }
    }

    fn may_recover(&mut self, error: &Error) -> bool {
        let is_forgotten = match error.code() {
            Some(ErrorCode::FencedMemberEpoch | ErrorCode::UnknownMemberId) => true,
            // The group has removed this member, and was then deleted.
            Some(ErrorCode::GroupIdNotFound) => self.epoch != JOIN,
            _ => false,
        };
        if is_forgotten {
            self.epoch = JOIN;
        }
        is_forgotten || error.is_retriable()
    }

    /// Leaves the group if the application has exceeded `max.poll.interval.ms`, and waits for its next poll. This
    /// member may be the only one that is assigned its partitions, so staying would block them.
    async fn leave_until_polled(&mut self) {
        if self.last_poll.borrow_and_update().elapsed() <= self.heartbeats.settings.max_poll_interval {
            return;
        }
        let group = &self.heartbeats.settings.group;
        tracing::warn!(
            group,
            "leaving the share group until the next poll: raise max.poll.interval.ms, or poll more often"
        );
        drop(self.assignment.send_replace(Ok(BTreeSet::new())));
        if let Err(error) = self.heartbeats.send(LEAVE, None).await {
            tracing::debug!(%error, "failed to leave the share group");
        }
        self.epoch = JOIN;
        self.subscribed = None;
        let _dropped = self.last_poll.changed().await;
    }

    async fn heartbeat(&mut self) -> Result<()> {
        let topics = self.topics.borrow_and_update().clone();
        // After a failure they are sent again, which makes the coordinator repeat an assignment that may have been lost.
        let is_known = self.subscribed.take().is_some_and(|subscribed| subscribed == topics);
        let response = self.heartbeats.send(self.epoch, (!is_known).then(|| topics.clone())).await?;

        self.epoch = response.member_epoch;
        self.subscribed = Some(topics);
        if let Ok(interval @ 1..) = u64::try_from(response.heartbeat_interval_ms) {
            self.interval = Duration::from_millis(interval);
        }
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter();
            let partitions = topics.flat_map(|topic| topic.partitions.into_iter().map(move |at| (topic.topic_id, at)));
            drop(self.assignment.send_replace(Ok(partitions.collect())));
        }
        Ok(())
    }
}
