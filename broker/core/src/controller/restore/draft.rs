//! Turns a step into changes. Each item is checked against the image that the items before it have made.
//!
//! A draft is a transaction on a private copy of the image. `push` folds each change into that copy at once, so later
//! checks read the earlier writes: the second topic of a step is placed with the replicas of the first in mind. If an
//! item is rejected, the caller drops the draft, and nothing of the step reaches the log. `Image::rehearse` runs the
//! same code to find out in advance what a restore would leave out.
//!
//! The steps of a cluster's restore are idempotent by sequence number, like the batches of a producer. The image has
//! the id of the run and the number of its last step, and gets the new number in the same command as the step's
//! changes. So a repeated step succeeds without an effect, and a gap or another run is rejected.
//!
//! A quota, setting or subscription that this cluster does not accept is skipped and reported, so that it does not keep
//! the records from coming back. An ACL or a topic that it does not accept fails the step.

use std::collections::BTreeSet;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreatableTopicConfig};

use super::steps::{Begin, LostPartition, Schemas, SkipIds, Step, StepAction};
use super::stored::{Phase, RestoreState};
use crate::config::Settings;
use crate::config::declared::tiering::{REMOTE_BUCKET, REMOTE_REGION};
use crate::controller::backup::SavedTopic;
use crate::controller::bucket::remember_deleted;
use crate::controller::bucket::stored::{Beginnings, BucketChange, Origins, StoredBucketChange};
use crate::controller::change::{Change, ConfigChange, Kind};
use crate::controller::creation::{self, check_name};
use crate::controller::findings::stored::KeptFindings;
use crate::controller::image::{Image, ResourceType, Topic};
use crate::controller::mirrors::stored::{MirrorChange, StoredMirrorChange};
use crate::controller::placement::{AvoidedNodes, Placement};
use crate::controller::security::{acl_edits, quota_edits, user_group_edits};
use crate::controller::subscriptions::state::Subscription;
use crate::controller::topics::is_internal;
use crate::controller::uuids::uuid_of;
use crate::controller::{configs, prefix_limits, recovery, subscriptions};
use crate::rejection::Rejection;

/// The old cluster may have given out this many producer ids after its last backup.
const SKIPPED_PRODUCER_IDS: i64 = 1 << 32;

/// The changes of a step, and the image after them.
pub(super) struct RestoreDraft<'a> {
    pub(super) image: Image,
    pub(super) changes: Vec<Change>,
    /// What this cluster does not accept, each with the reason.
    pub(super) skipped: Vec<String>,
    fixed: &'a Settings,
    avoided: &'a AvoidedNodes,
    now: Timestamp,
}

impl<'a> RestoreDraft<'a> {
    pub(super) fn new(image: &Image, fixed: &'a Settings, avoided: &'a AvoidedNodes, now: Timestamp) -> Self {
        Self { image: image.clone(), changes: Vec::new(), skipped: Vec::new(), fixed, avoided, now }
    }

    /// Applies a step to the draft, unless it was applied before.
    pub(super) fn make(&mut self, Step { run, number, action }: Step) -> Result<(), Rejection> {
        let state = self.image.restore.clone();
        let phase = match action.ok_or_else(newer_release)? {
            // The actions before `Begin` stand alone: they have no place in a run, and do not change its state.
            StepAction::Topic(topic) => return self.add_single_topic(topic),
            StepAction::SkipIds(skip) => return self.skip_ids(skip),
            StepAction::Partition(lost) => return self.restore_partition(lost),
            StepAction::Schemas(schemas) => return self.add_schemas(schemas),
            StepAction::KeepFindings(new) => {
                let findings = KeptFindings::of(self.image.open_findings().cloned().chain(new.list));
                return self.set_findings(findings);
            }
            StepAction::DismissFindings(()) => return self.set_findings(KeptFindings::default()),
            StepAction::Begin(begin) if state.phase() == Phase::None => return self.begin(run, begin),
            // The order of these arms matters: a number counts only within its run, and `Cancel` may come at any step.
            _ if state.run != run => return Err(invalid("another restore has begun at the same time")),
            StepAction::Cancel(()) if state.phase() == Phase::Running => Phase::Cancelled,
            StepAction::Cancel(()) | StepAction::Begin(_) => return Ok(()),
            _ if state.phase() == Phase::Cancelled => return Err(invalid("the restore was cancelled")),
            _ if number <= state.step => return Ok(()),
            _ if number > state.step + 1 || state.phase() != Phase::Running => {
                return Err(invalid("the controller lacks an earlier step of the restore: run it again"));
            }
            StepAction::Changes(command) => {
                for change in command.changes {
                    self.add_change(change)?;
                }
                Phase::Running
            }
            StepAction::Topics(chunk) => {
                for topic in chunk.topics {
                    self.add_topic(topic)?;
                }
                Phase::Running
            }
            StepAction::Finish(()) => Phase::Finished,
        };

        if phase != Phase::Running {
            // The old cluster may have given out schema ids after its last backup.
            self.push(self.image.registry.skip_ids(run));
        }
        self.push(Kind::Restore(RestoreState { step: number.max(state.step), phase: phase.into(), ..state }));
        Ok(())
    }

    fn begin(&mut self, run: u64, begin: Begin) -> Result<(), Rejection> {
        let Begin { origins, next_producer_id, kept, replaced } = begin;
        // The sender has found these topics empty. Any other was created after that check, and may have records.
        let empty: BTreeSet<_> = kept.iter().chain(&replaced).map(|id| uuid_of(id)).collect();
        let has_new_topic = self.image.topics().any(|topic| !is_internal(&topic.name) && !empty.contains(&topic.id));
        if has_new_topic || self.image.registry.contexts().next().is_some() {
            return Err(invalid("a client has just created a topic or a schema: stop all clients, and run this again"));
        }

        for id in replaced {
            if let Some(topic) = self.image.topic_by_id(uuid_of(&id)) {
                // Its folder has to be emptied. Without a name, nobody takes it for the topic of the backup.
                let nameless = Topic { name: String::new(), ..Topic::clone(topic) };
                if let Some(change) = remember_deleted(&self.image, &nameless, self.now) {
                    self.push(change);
                }
            }
            self.push(Kind::TopicDeleted(id));
        }

        // A new producer must not get the id of an old one, or its batches could be taken for that one's retries.
        let first_producer_id = next_producer_id.saturating_add(SKIPPED_PRODUCER_IDS).max(self.image.next_producer_id);
        let source = origins.first().cloned().unwrap_or_default();
        self.push(Change::next_producer_id(first_producer_id));
        self.push(BucketChange::Origins(Origins { cluster_ids: origins }));
        self.push(Kind::Restore(RestoreState {
            source,
            run,
            step: 0,
            phase: Phase::Running.into(),
            first_producer_id,
        }));
        Ok(())
    }

    /// Checks and adds one change of a backup. Rejects the kinds of changes that no backup contains.
    fn add_change(&mut self, change: Change) -> Result<(), Rejection> {
        let image = &self.image;
        let (what, checked) = match change.kind.ok_or_else(newer_release)? {
            // Leaving out a DENY would open something.
            Kind::Acl(acl) => ("an ACL".to_owned(), Ok(acl_edits::restore(image, &acl)?)),
            Kind::GroupMember(member) => {
                (String::new(), Ok(user_group_edits::changes(image, vec![member], usize::MAX)?))
            }
            Kind::Quota(quota) => (format!("a quota {}", quota.key), quota_edits::restore(image, quota)),
            Kind::Limits(limits) => (format!("the limits of {}", limits.prefix), prefix_limits::restore(image, limits)),
            Kind::Config(config) => {
                let resource = if config.resource.is_empty() { "the cluster" } else { &config.resource };
                (format!("{} of {resource}", config.name), self.setting(&config))
            }
            Kind::Subscription(saved) => {
                let new = Subscription::from_backup(*saved, |_, _, start| start);
                (format!("subscription {}", new.name), subscription(image, &new))
            }
            Kind::Registry(change) if image.registry.may_restore(&change) => {
                (String::new(), Ok(vec![Kind::Registry(change).into()]))
            }
            Kind::Mirror(StoredMirrorChange { change: Some(MirrorChange::Added(added)) }) => {
                (String::new(), Ok(vec![image.mirrors.restore_added(*added)]))
            }
            Kind::Bucket(StoredBucketChange { change: Some(BucketChange::Deleted(mut topic)) }) => {
                // The uptime of another cluster means nothing here, so the delay starts again.
                topic.waits_since = image.bucket.uptime.stamp();
                (String::new(), Ok(vec![BucketChange::Deleted(topic).into()]))
            }
            _ => return Err(invalid("the backup has a change that no backup should have")),
        };
        match checked {
            Ok(changes) => self.push_all(changes),
            Err(Rejection { message: why, .. }) => self.skipped.push(format!("{what} ({why})")),
        }
        Ok(())
    }

    /// Returns the changes that restore a setting. This cluster keeps the values that its operator has set, and its own
    /// bucket and region.
    fn setting(&self, config: &ConfigChange) -> Result<Vec<Change>, Rejection> {
        let kind = i8::try_from(config.resource_type).ok().and_then(ResourceType::from_number);
        let kind = match kind {
            None | Some(ResourceType::Topic) => return Err(newer_release()),
            Some(kind) => kind,
        };
        if [REMOTE_BUCKET.name(), REMOTE_REGION.name()].contains(&config.name.as_str()) {
            return Ok(Vec::new());
        }

        let value = config.value.as_deref().unwrap_or_default();
        if let Some(own) = self.image.settings(kind, &config.resource).get(&config.name)
            && !kind.table().is_same(&config.name, own, value)
        {
            return Err(invalid(&format!("it was {value}, and this cluster keeps {own}")));
        }
        configs::set(&self.image, self.fixed, (kind, &config.resource), &config.name, value)
    }

    fn skip_ids(&mut self, SkipIds { used, random }: SkipIds) -> Result<(), Rejection> {
        self.push(self.image.registry.raise_ids(used.schema));
        self.push(self.image.registry.skip_ids(random));
        let producer_id = used.producer.max(self.image.next_producer_id);
        self.push(Change::next_producer_id(producer_id.saturating_add(SKIPPED_PRODUCER_IDS)));
        Ok(())
    }

    fn restore_partition(&mut self, lost: LostPartition) -> Result<(), Rejection> {
        let LostPartition { topic_id, partition, raft_id, beginning } = lost;
        for change in recovery::begin_again(&self.image, uuid_of(&topic_id), partition, raft_id, beginning)? {
            self.push(change);
        }
        Ok(())
    }

    fn add_schemas(&mut self, Schemas { versions, last_id }: Schemas) -> Result<(), Rejection> {
        self.image.check_not_restoring()?;
        // A standby gives out none of these ids, and has to skip further before its first one.
        if self.image.mirrors.iter().all(|mirror| mirror.is_promoted) {
            self.push(self.image.registry.raise_ids(last_id));
        }
        for version in versions {
            if let Some(change) = self.image.registry.adopt(version, &self.image.limits).map_err(|why| invalid(&why))? {
                self.push(change);
            }
        }
        Ok(())
    }

    fn set_findings(&mut self, findings: KeptFindings) -> Result<(), Rejection> {
        self.push(Kind::Findings(findings));
        Ok(())
    }

    fn add_single_topic(&mut self, topic: SavedTopic) -> Result<(), Rejection> {
        if self.image.topic_by_id(topic.uuid()).is_some() {
            return Ok(());
        }
        self.image.check_not_restoring()?;
        check_name(&self.image, &topic.name)?;
        self.add_topic(topic)
    }

    /// Adds a topic of a backup. The topic and its beginnings go into one command, so that no replica ever begins
    /// empty.
    fn add_topic(&mut self, topic: SavedTopic) -> Result<(), Rejection> {
        let id = topic.uuid();
        let SavedTopic { name, replicas, target_replicas, settings, beginnings, .. } = topic;
        if id.is_nil() || self.image.topic_by_id(id).is_some() {
            return Err(invalid(&format!("topic {name} has the id {id}, which is in use")));
        }

        // This cluster may have fewer brokers than the topic had replicas. The topic then keeps its old number as the
        // target.
        let brokers = u32::try_from(self.image.staying_brokers().count()).unwrap_or(u32::MAX);
        let possible_replicas = brokers.min(replicas);
        let target = if possible_replicas < replicas { replicas.max(target_replicas) } else { target_replicas };

        let configs = settings.into_iter().map(|(name, value)| CreatableTopicConfig { name, value: Some(value) });
        let request = CreatableTopic {
            name,
            num_partitions: i32::try_from(beginnings.len()).unwrap_or(i32::MAX),
            replication_factor: i16::try_from(possible_replicas).unwrap_or(i16::MAX),
            configs: configs.collect(),
            ..CreatableTopic::default()
        };
        let placement = Placement::of(&self.image).avoiding(self.avoided).for_any_number_of_partitions();
        let changes = creation::create_restored(&self.image, &request, (id, target), self.fixed, placement).map_err(
            |Rejection { code, message: why }| Rejection::new(code, format!("topic {}: {why}", request.name)),
        )?;

        self.push_all(changes);
        self.push(BucketChange::Beginnings(Beginnings { topic_id: id.as_bytes().to_vec(), partitions: beginnings }));
        Ok(())
    }

    fn push_all(&mut self, changes: Vec<Change>) {
        for change in changes {
            self.push(change);
        }
    }

    fn push(&mut self, change: impl Into<Change>) {
        let change = change.into();
        self.image.fold(change.clone());
        self.changes.push(change);
    }
}

fn subscription(image: &Image, new: &Subscription) -> Result<Vec<Change>, Rejection> {
    if image.subscription(&new.name).is_some() {
        return Err(invalid("this cluster keeps its own of that name, which gets the offsets"));
    }
    subscriptions::check(image, new)?;
    Ok(vec![Kind::Subscription(Box::new(new.as_change())).into()])
}

fn invalid(message: &str) -> Rejection {
    Rejection::new(ErrorCode::InvalidRequest, message.to_owned())
}

fn newer_release() -> Rejection {
    Rejection::new(ErrorCode::UnsupportedVersion, "the backup comes from a newer release: upgrade all nodes".to_owned())
}
