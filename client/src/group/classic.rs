//! A member of a classic group: joins, assigns partitions if it is the group's leader, sends heartbeats, and joins
//! again after changes.

use std::collections::BTreeSet;
use std::future::Future;
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::join_group_request::JoinGroupRequestProtocol;
use highwater_protocol::message::leave_group_request::MemberIdentity;
use highwater_protocol::message::sync_group_request::SyncGroupRequestAssignment;
use highwater_protocol::message::{
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, SyncGroupRequest,
};
use regex::Regex;
use tokio::time::Instant;

use super::assignor::{Assignor, Counts, Subscriber};
use super::offsets::TIMEOUT;
use super::subscription::{MemberSubscription, decode_assignment, encode_assignment};
use super::{Group, Identity, PartitionSet, milliseconds};
use crate::backoff::Backoff;
use crate::cluster::{Needs, Topic};
use crate::error::{Error, Kind, Result, check_code};
use crate::fetched::partitions::ConsumerEvent;

/// The protocol type of consumers in JoinGroup.
const PROTOCOL_TYPE: &str = "consumer";
/// Extra time for a response that the coordinator holds back until all members have joined.
const RESPONSE_GRACE: Duration = Duration::from_secs(5);
/// How often to look for subscribed topics that do not exist yet.
const MISSING_TOPIC_INTERVAL: Duration = Duration::from_secs(5);
const ANY_VERSION: i16 = i16::MAX;

/// A member of a classic group.
pub(super) struct ClassicMember {
    group: Arc<Group>,
    pattern: Option<Regex>,
    /// Partition counts of the subscribed topics at the last join.
    counts: Counts,
    /// Partition counts of all topics of the group, if this member assigns its partitions.
    assigned_counts: Option<Counts>,
    /// Topics that the group's members subscribe to.
    group_topics: BTreeSet<String>,
    /// Topics whose errors were reported.
    reported_topics: BTreeSet<String>,
    /// Pause before joining again after an error.
    backoff: Backoff,
}

/// Why a stable generation of a classic group ended.
enum Next {
    Join,
    Evicted,
}

impl ClassicMember {
    pub(super) fn new(group: Arc<Group>) -> Result<Self> {
        let pattern = group.settings.pattern.as_deref().map(whole_name_regex).transpose()?;
        Ok(Self {
            group,
            pattern,
            counts: Counts::new(),
            assigned_counts: None,
            group_topics: BTreeSet::new(),
            reported_topics: BTreeSet::new(),
            backoff: Backoff::new(),
        })
    }

    /// Keeps the consumer in the group. Returns only if the group rejects it.
    pub(super) async fn run(&mut self) -> Error {
        loop {
            let error = match self.join_and_heartbeat().await {
                Ok(Next::Join) => continue,
                Ok(Next::Evicted) => {
                    self.evict().await;
                    continue;
                }
                Err(error) => error,
            };
            self.group.note_retry(&error);
            match error.code() {
                Some(ErrorCode::RebalanceInProgress) => {}
                Some(ErrorCode::UnknownMemberId | ErrorCode::MemberIdRequired) => {
                    *self.group.identity.lock() = Identity::none();
                    self.group.lose_all().await;
                }
                Some(ErrorCode::IllegalGeneration) => {
                    // The member id is still valid.
                    self.group.identity.lock().epoch = -1;
                    self.group.lose_all().await;
                }
                _ if error.is_retriable() => {}
                _ => return error,
            }
            tokio::time::sleep(self.backoff.next()).await;
        }
    }

    async fn evict(&mut self) {
        self.group.stop_delivery(&self.group.owned());
        if let Err(error) = self.leave("max.poll.interval.ms is over").await {
            tracing::debug!(%error, "failed to leave the group");
        }
        *self.group.identity.lock() = Identity::none();
        self.group.suspend_until_poll().await;
    }

    /// Joins the group, applies the assignment, and sends heartbeats until something changes.
    async fn join_and_heartbeat(&mut self) -> Result<Next> {
        let group = Arc::clone(&self.group);
        if !group.settings.is_cooperative() {
            self.with_heartbeats(group.revoke_or_keep(&group.owned())).await;
        }
        let (counts, errors) = self.with_heartbeats(self.subscribed_topics()).await?;
        self.counts = counts;
        self.report_topic_errors(errors);
        let joined = group.wait_for("the coordinator, or for other members to join", self.join()).await;
        let is_inconsistent = |error: &Error| error.code() == Some(ErrorCode::InconsistentGroupProtocol);
        if joined.as_ref().is_err_and(is_inconsistent) && !group.kept().is_empty() {
            // Another member lacks `cooperative-sticky`, so the whole group waits for the calls. `revoke` logs a failed commit.
            let _logged = self.with_heartbeats(group.revoke(&group.kept(), TIMEOUT)).await;
            return Ok(Next::Join);
        }

        let assigned = group.wait_for("the assignment", self.sync(joined?)).await?;
        self.backoff = Backoff::new();
        if self.apply(&assigned).await? {
            return Ok(Next::Join);
        }
        self.heartbeat_until_change(&assigned).await
    }

    /// Revokes and adds partitions. Returns whether to join again, so that other members get the revoked ones.
    async fn apply(&self, assigned: &PartitionSet) -> Result<bool> {
        let group = &self.group;
        let mut ending = &group.owned() - assigned;
        ending.extend(group.kept());
        let revoked = self.with_heartbeats(group.revoke_or_keep(&ending)).await;

        let added = assigned - &group.owned();
        self.with_heartbeats(group.assign(&added)).await?;
        Ok(!revoked.is_subset(assigned))
    }

    /// Returns the subscribed topics that exist with their partition counts, and the errors of the others.
    async fn subscribed_topics(&self) -> Result<(Counts, Vec<(String, ErrorCode)>)> {
        let settings = &self.group.settings;
        let names: Vec<&str> = settings.topics.iter().map(String::as_str).collect();
        let requested = if self.pattern.is_some() { None } else { Some(names.as_slice()) };
        let (metadata, errors) = self.group.client.refresh_metadata(requested, false).await?;
        let matching = metadata.topics.into_values().filter(|topic| {
            self.pattern.as_ref().is_none_or(|pattern| !topic.is_internal && pattern.is_match(&topic.name))
        });
        Ok((count_partitions(matching), errors))
    }

    /// Reports errors of topics that retries do not solve, each once.
    fn report_topic_errors(&mut self, errors: Vec<(String, ErrorCode)>) {
        for (name, code) in errors {
            if !self.group.settings.topics.contains(&name) || code.is_retriable() {
                continue;
            }
            if self.reported_topics.insert(name.clone()) {
                let what = format!("topic {name} for group {}", self.group.settings.group);
                let error = Error::broker(code, &what, None).needs(&self.group.client, Operation::Read, &name);
                self.group.report(ConsumerEvent::Failed(error));
            }
        }
    }

    /// Returns the names of all subscribed topics, or those that match the pattern.
    fn topics(&self) -> Vec<String> {
        let named = &self.group.settings.topics;
        if named.is_empty() { self.counts.keys().cloned().collect() } else { named.clone() }
    }

    async fn join(&self) -> Result<JoinGroupResponse> {
        let settings = &self.group.settings;
        let within = settings.max_poll_interval + RESPONSE_GRACE;
        // Any other assignor could give an owned partition to a second member.
        let assignors =
            if self.group.owned().is_empty() { &settings.assignors[..] } else { &[Assignor::CooperativeSticky] };
        let mut has_member_id = false;
        loop {
            let identity = self.group.identity.lock().clone();
            let is_new = identity.member.is_empty() && settings.instance.is_none();
            let _member_id_lock = if is_new { Some(self.group.member_id_lock.lock().await) } else { None };
            let protocols = assignors.iter().map(|assignor| self.subscription_for(*assignor, identity.epoch));
            let request = JoinGroupRequest {
                group_id: settings.group.clone(),
                session_timeout_ms: milliseconds(settings.session_timeout),
                rebalance_timeout_ms: milliseconds(settings.max_poll_interval),
                member_id: identity.member,
                group_instance_id: settings.instance.clone(),
                protocol_type: PROTOCOL_TYPE.to_owned(),
                protocols: protocols.collect::<Result<_>>()?,
                reason: None,
            };
            let joined =
                self.group.membership.call(&request, ANY_VERSION, Some(within), |joined| Some(joined.error_code));
            let joined = joined.await?;
            if joined.error_code == ErrorCode::MemberIdRequired.number() && !std::mem::replace(&mut has_member_id, true)
            {
                self.group.identity.lock().member = joined.member_id;
                continue;
            }
            let advice = match ErrorCode::from_number(joined.error_code) {
                ErrorCode::InconsistentGroupProtocol => Some(
                    "the group's members have no assignor in common, or it uses the consumer protocol: set the same one for all \
                     with partition.assignment.strategy. If it is a share group, use a share consumer",
                ),
                ErrorCode::InvalidSessionTimeout => {
                    Some("the broker does not allow this session.timeout.ms: see its group.min.session.timeout.ms")
                }
                ErrorCode::FencedInstanceId => Some("another consumer has the same group.instance.id"),
                _ => None,
            };
            check_code(joined.error_code, || format!("joining group {}", settings.group), advice).needs(
                &self.group.client,
                Operation::Read,
                &settings.group,
            )?;
            *self.group.identity.lock() = Identity { member: joined.member_id.clone(), epoch: joined.generation_id };
            return Ok(joined);
        }
    }

    fn subscription_for(&self, assignor: Assignor, generation: i32) -> Result<JoinGroupRequestProtocol> {
        let is_sticky = assignor == Assignor::CooperativeSticky;
        let subscription = MemberSubscription {
            topics: self.topics(),
            user_data: is_sticky.then(|| generation.to_be_bytes().to_vec().into()),
            owned: self.group.owned(),
            generation,
            rack: self.group.settings.rack.clone(),
        };
        let metadata =
            subscription.encode().map_err(|error| Error::new(Kind::Protocol, error.to_string()).with_source(error))?;
        Ok(JoinGroupRequestProtocol { name: assignor.name().to_owned(), metadata })
    }

    /// Assigns the partitions if this member leads the group. Returns this member's own assignment.
    async fn sync(&mut self, joined: JoinGroupResponse) -> Result<PartitionSet> {
        let is_leader = joined.leader == joined.member_id;
        let assignments = if is_leader { self.compute_assignments(&joined).await? } else { Vec::new() };
        if !is_leader {
            self.assigned_counts = None;
        }

        let settings = &self.group.settings;
        let request = SyncGroupRequest {
            group_id: settings.group.clone(),
            generation_id: joined.generation_id,
            member_id: joined.member_id,
            group_instance_id: settings.instance.clone(),
            protocol_type: Some(PROTOCOL_TYPE.to_owned()),
            protocol_name: joined.protocol_name,
            assignments,
        };
        let within = Some(settings.max_poll_interval + RESPONSE_GRACE);
        let synced =
            self.group.membership.call(&request, ANY_VERSION, within, |synced| Some(synced.error_code)).await?;
        let checked = check_code(synced.error_code, || format!("syncing group {}", settings.group), None);
        checked.needs(&self.group.client, Operation::Read, &settings.group)?;

        decode_assignment(&synced.assignment).map_err(|error| {
            Error::new(Kind::Protocol, format!("the assignment of group {}: {error}", settings.group))
                .with_source(error)
        })
    }

    async fn compute_assignments(&mut self, joined: &JoinGroupResponse) -> Result<Vec<SyncGroupRequestAssignment>> {
        let group = &self.group.settings.group;
        let name = joined.protocol_name.as_deref().unwrap_or_default();
        let Some(assignor) = self.group.settings.assignors.iter().find(|assignor| assignor.name() == name) else {
            let message = format!("group {group} chose assignor {name}, which this consumer did not offer");
            return Err(Error::new(Kind::Protocol, message));
        };

        let mut members = Vec::new();
        for member in &joined.members {
            let subscription = MemberSubscription::decode(&member.metadata).unwrap_or_else(|error| {
                let id = &member.member_id;
                tracing::warn!(%error, group, id, "cannot read a member's subscription; it gets no partitions");
                MemberSubscription::none()
            });
            let id = member.member_id.clone();
            let instance = member.group_instance_id.clone();
            members.push(Subscriber { id, instance, subscription });
        }

        let counts = self.with_heartbeats(self.partition_counts_for(&members)).await?;
        self.group_topics = members.iter().flat_map(|member| member.subscription.topics.iter().cloned()).collect();
        self.assigned_counts = Some(counts.clone());
        if joined.skip_assignment {
            return Ok(Vec::new());
        }

        let mut assignments = Vec::new();
        for (member_id, owned) in assignor.assign(members, &counts) {
            let assignment = encode_assignment(&owned)
                .map_err(|error| Error::new(Kind::Protocol, error.to_string()).with_source(error))?;
            assignments.push(SyncGroupRequestAssignment { member_id, assignment });
        }
        Ok(assignments)
    }

    async fn partition_counts_for(&self, members: &[Subscriber]) -> Result<Counts> {
        let mut names: Vec<&str> =
            members.iter().flat_map(|member| &member.subscription.topics).map(String::as_str).collect();
        names.sort_unstable();
        names.dedup();
        self.partition_counts(&names).await
    }

    async fn partition_counts(&self, names: &[&str]) -> Result<Counts> {
        let (metadata, _) = self.group.client.refresh_metadata(Some(names), false).await?;
        Ok(count_partitions(metadata.topics.into_values()))
    }

    /// Sends heartbeats until members or topics change, or the application exceeds `max.poll.interval.ms`.
    async fn heartbeat_until_change(&self, assigned: &PartitionSet) -> Result<Next> {
        let mut backoff = Backoff::new();
        let mut next_heartbeat = Instant::now() + self.group.settings.heartbeat_interval;
        let mut next_check = Instant::now() + self.topic_check_interval();
        loop {
            let deadline = self.group.poll_deadline();
            tokio::time::sleep_until(next_heartbeat.min(next_check).min(deadline)).await;
            let now = Instant::now();
            if now >= self.group.poll_deadline() {
                return Ok(Next::Evicted);
            }
            if now >= next_check {
                if self.with_heartbeats(self.have_topics_changed()).await? {
                    return Ok(Next::Join);
                }
                next_check = Instant::now() + self.topic_check_interval();
            }
            if now < next_heartbeat {
                continue;
            }
            next_heartbeat = match self.heartbeat().await {
                Ok(()) => {
                    self.group.stall.end();
                    backoff = Backoff::new();
                    Instant::now() + self.group.settings.heartbeat_interval
                }
                Err(error) if error.code() == Some(ErrorCode::RebalanceInProgress) => return Ok(Next::Join),
                Err(error) if error.is_retriable() => {
                    self.group.note_retry(&error);
                    Instant::now() + backoff.next()
                }
                Err(error) => return Err(error),
            };
            if self.with_heartbeats(self.group.can_revoke_kept()).await && self.apply(assigned).await? {
                return Ok(Next::Join);
            }
        }
    }

    fn topic_check_interval(&self) -> Duration {
        let age = self.group.settings.metadata_max_age;
        if self.is_topic_missing() { age.min(MISSING_TOPIC_INTERVAL) } else { age }
    }

    /// Returns whether a topic that this member subscribes to did not exist at the last join. If this member is the
    /// group's leader, the topics of all members count.
    fn is_topic_missing(&self) -> bool {
        if self.group.settings.topics.iter().any(|topic| !self.counts.contains_key(topic)) {
            return true;
        }
        let Some(assigned_counts) = &self.assigned_counts else { return false };
        self.group_topics.iter().any(|topic| !assigned_counts.contains_key(topic))
    }

    /// Returns whether topics or partitions were added or removed since the last assignment.
    async fn have_topics_changed(&self) -> Result<bool> {
        let counts = match self.subscribed_topics().await {
            Err(error) if error.is_retriable() => return Ok(false),
            counts => counts?.0,
        };
        if self.pattern.is_some() && !counts.keys().eq(self.counts.keys()) {
            return Ok(true);
        }
        let Some(distributed) = &self.assigned_counts else { return Ok(false) };
        let mut names: Vec<&str> =
            self.group_topics.iter().chain(distributed.keys()).chain(counts.keys()).map(String::as_str).collect();
        names.sort_unstable();
        names.dedup();
        match self.partition_counts(&names).await {
            Err(error) if error.is_retriable() => Ok(false),
            now => Ok(now? != *distributed),
        }
    }

    async fn heartbeat(&self) -> Result<()> {
        let identity = self.group.identity.lock().clone();
        // If the broker does not respond, leave enough of the session timeout for another one.
        let within = Some(self.group.settings.session_timeout / 3);
        let request = HeartbeatRequest {
            group_id: self.group.settings.group.clone(),
            generation_id: identity.epoch,
            member_id: identity.member,
            group_instance_id: self.group.settings.instance.clone(),
        };
        let heartbeat_response = self
            .group
            .membership
            .call(&request, ANY_VERSION, within, |heartbeat_response| Some(heartbeat_response.error_code))
            .await?;
        check_code(heartbeat_response.error_code, || format!("heartbeat to group {}", self.group.settings.group), None)
    }

    /// Sends heartbeats while `work` runs. Ignores their errors, because the next heartbeat returns them again.
    pub(super) async fn with_heartbeats<T>(&self, work: impl Future<Output = T>) -> T {
        tokio::pin!(work);
        loop {
            tokio::select! {
                done = &mut work => return done,
                () = tokio::time::sleep(self.group.settings.heartbeat_interval) => {}
            }
            if self.group.identity.lock().epoch < 0 {
                continue;
            }
            let heartbeat = async {
                if let Err(error) = self.heartbeat().await {
                    tracing::debug!(%error, "heartbeat failed");
                }
            };
            if let Some(done) = super::heartbeat::send_during(work.as_mut(), heartbeat).await {
                return done;
            }
        }
    }

    /// Leaves the group. A static member stays, because it is expected to restart.
    pub(super) async fn leave(&self, reason: &str) -> Result<()> {
        let identity = self.group.identity.lock().clone();
        let settings = &self.group.settings;
        if settings.instance.is_some() || identity.member.is_empty() {
            return Ok(());
        }

        let call = self.group.membership.call_versioned(
            |version| leave_request(&settings.group, &identity.member, reason, version),
            ANY_VERSION,
            None,
            |response| Some(response.error_code),
        );
        let response = call.await?;
        check_code(response.error_code, || format!("leaving group {}", settings.group), None)
    }
}

/// Compiles a pattern that must match the whole name of a topic.
fn whole_name_regex(pattern: &str) -> Result<Regex> {
    Regex::new(&format!("^(?:{pattern})$")).map_err(|error| {
        Error::new(Kind::Config, format!("invalid topic pattern {pattern}: {error}")).with_source(error)
    })
}

fn count_partitions(topics: impl Iterator<Item = Topic>) -> Counts {
    topics.map(|topic| (topic.name, i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX))).collect()
}

fn leave_request(group: &str, member_id: &str, reason: &str, version: i16) -> LeaveGroupRequest {
    let group_id = group.to_owned();
    let member_id = member_id.to_owned();
    // Old versions have a field for a single member.
    if version < 3 {
        return LeaveGroupRequest { group_id, member_id, members: Vec::new() };
    }

    let member = MemberIdentity { member_id, group_instance_id: None, reason: Some(reason.to_owned()) };
    LeaveGroupRequest { group_id, member_id: String::new(), members: vec![member] }
}
