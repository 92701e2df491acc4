//! The steps of a restore. They wait in the bucket until it has ended, so fields may be added, but never changed or
//! removed.

use prost::{Message, Oneof};
use uuid::Uuid;

use crate::controller::backup::{SavedState, SavedTopic, UsedIds};
use crate::controller::bucket::stored::{Beginning, BucketChange};
use crate::controller::change::{Change, Command, Kind};
use crate::controller::findings::stored::{KeptFinding, KeptFindings};
use crate::controller::registry::{AdoptedVersion, Adoption};
use crate::controller::subscriptions::state::Subscription;

/// The size at which a restore step is closed: the item that reaches this size is the step's last. The resulting
/// command is a few times larger, because it also lists the replicas of each partition.
const STEP_BYTES: usize = 64 * 1024;

/// One step of a restore, which is one request to the controller.
#[derive(Clone, PartialEq, Message)]
pub struct Step {
    #[prost(fixed64, tag = "1")]
    pub(super) run: u64,
    #[prost(uint32, tag = "2")]
    pub(super) number: u32,
    #[prost(oneof = "StepAction", tags = "3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13")]
    pub(super) action: Option<StepAction>,
}

#[derive(Clone, PartialEq, Oneof)]
pub(super) enum StepAction {
    #[prost(message, tag = "3")]
    Begin(Begin),
    #[prost(message, tag = "4")]
    Changes(Command),
    #[prost(message, tag = "5")]
    Topics(Topics),
    #[prost(message, tag = "6")]
    Finish(()),
    #[prost(message, tag = "7")]
    Cancel(()),
    /// Restores one topic into a running cluster. This action is not part of a run that restores a whole cluster.
    #[prost(message, tag = "8")]
    Topic(SavedTopic),
    /// Skips schema ids and producer ids. This variant and all later variants are not part of a run that restores a
    /// whole cluster.
    #[prost(message, tag = "9")]
    SkipIds(SkipIds),
    #[prost(message, tag = "10")]
    Partition(LostPartition),
    #[prost(message, tag = "11")]
    Schemas(Schemas),
    #[prost(message, tag = "12")]
    KeepFindings(KeptFindings),
    #[prost(message, tag = "13")]
    DismissFindings(()),
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Begin {
    /// The id of the cluster that made the backup, followed by the ids of the clusters that it was restored from.
    #[prost(bytes = "vec", repeated, tag = "1")]
    pub(super) origins: Vec<Vec<u8>>,
    #[prost(int64, tag = "2")]
    pub(super) next_producer_id: i64,
    /// The ids of the empty topics of the new cluster that stay.
    #[prost(bytes = "vec", repeated, tag = "3")]
    pub(super) kept: Vec<Vec<u8>>,
    /// The ids of the empty topics of the new cluster that are deleted, because the backup has topics with their names.
    #[prost(bytes = "vec", repeated, tag = "4")]
    pub(super) replaced: Vec<Vec<u8>>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Topics {
    #[prost(message, repeated, tag = "1")]
    pub(super) topics: Vec<SavedTopic>,
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct SkipIds {
    #[prost(message, required, tag = "1")]
    pub(super) used: UsedIds,
    #[prost(fixed64, tag = "2")]
    pub(super) random: u64,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct LostPartition {
    #[prost(bytes = "vec", tag = "1")]
    pub(super) topic_id: Vec<u8>,
    #[prost(int32, tag = "2")]
    pub(super) partition: i32,
    #[prost(uint64, tag = "3")]
    pub(super) raft_id: u64,
    #[prost(message, required, tag = "4")]
    pub(super) beginning: Beginning,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Schemas {
    #[prost(message, repeated, tag = "1")]
    pub(super) versions: Vec<AdoptedVersion>,
    /// The highest id of the other registry.
    #[prost(int32, tag = "2")]
    pub(super) last_id: i32,
}

impl Step {
    /// Returns the first step. `kept` and `replaced` are all topics of the new cluster, which were found empty.
    pub fn begin(run: u64, source: Uuid, state: &SavedState, kept: &[Uuid], replaced: &[Uuid]) -> Self {
        let mut origins = vec![source];
        origins.extend(state.origins());
        let begin = Begin {
            origins: as_bytes(&origins),
            next_producer_id: state.next_producer_id,
            kept: as_bytes(kept),
            replaced: as_bytes(replaced),
        };
        Self { run, number: 0, action: Some(StepAction::Begin(begin)) }
    }

    /// Returns all later steps; the last one opens the groups. The topics must have their beginnings. `clamp` returns
    /// the offset that takes the place of an old one in a partition.
    pub fn after_begin(run: u64, state: SavedState, clamp: impl Fn(Uuid, i32, i64) -> i64) -> Vec<Self> {
        let mut changes: Vec<Change> = Vec::new();
        for change in state.changes {
            match change.kind {
                Some(Kind::Subscription(saved)) => {
                    let clamped = Subscription::from_backup(*saved, &clamp);
                    changes.push(Kind::Subscription(Box::new(clamped.as_change())).into());
                }
                _ => changes.push(change),
            }
        }
        changes.extend(state.copied_access);
        for topic in state.deleted {
            changes.push(BucketChange::Deleted(topic).into());
        }

        // Topics come after the ACLs that protect them, and after the schemas and the defaults that they need.
        let mut actions = Vec::new();
        for changes in chunks(changes, Message::encoded_len) {
            actions.push(StepAction::Changes(Command { changes }));
        }
        for topics in chunks(state.topics, |topic| topic.encoded_len() + 16 * topic.beginnings.len()) {
            actions.push(StepAction::Topics(Topics { topics }));
        }
        actions.push(StepAction::Finish(()));

        (1..).zip(actions).map(|(number, action)| Self { run, number, action: Some(action) }).collect()
    }

    /// Returns the request that cancels a restore, and opens the groups in their current state.
    pub fn cancel(run: u64) -> Self {
        Self { run, number: 0, action: Some(StepAction::Cancel(())) }
    }

    /// Returns the request that restores one topic into a running cluster.
    pub fn topic(topic: SavedTopic) -> Self {
        Self::single(StepAction::Topic(topic))
    }

    /// Returns the request that lets schema ids and producer ids continue far above these, and above the cluster's own.
    pub fn skip_ids(used: UsedIds, random: u64) -> Self {
        Self::single(StepAction::SkipIds(SkipIds { used, random }))
    }

    /// Returns the request that restores a lost partition in place, on the node of the replica `raft_id`. The restore
    /// plan must already be in the partition's bucket folder.
    pub fn partition((topic_id, partition): (Uuid, i32), raft_id: u64, beginning: Beginning) -> Self {
        let topic_id = topic_id.as_bytes().to_vec();
        Self::single(StepAction::Partition(LostPartition { topic_id, partition, raft_id, beginning }))
    }

    /// Returns the requests that add the schemas of a restored topic. No new schema gets an id up to `last_id`
    /// afterwards.
    pub fn schemas(adoption: Adoption, last_id: i32) -> Vec<Self> {
        // The first request has no versions, so that there is one even if there is nothing to add.
        let mut steps = vec![Self::single(StepAction::Schemas(Schemas { versions: Vec::new(), last_id }))];
        for versions in chunks(adoption.versions, Message::encoded_len) {
            steps.push(Self::single(StepAction::Schemas(Schemas { versions, last_id })));
        }
        steps
    }

    /// Returns the request that adds findings.
    pub fn keep_findings(findings: Vec<KeptFinding>) -> Self {
        Self::single(StepAction::KeepFindings(KeptFindings::of(findings)))
    }

    /// Returns the request that removes all findings.
    pub fn dismiss_findings() -> Self {
        Self::single(StepAction::DismissFindings(()))
    }

    fn single(action: StepAction) -> Self {
        Self { run: 0, number: 0, action: Some(action) }
    }
}

fn as_bytes(ids: &[Uuid]) -> Vec<Vec<u8>> {
    ids.iter().map(|id| id.as_bytes().to_vec()).collect()
}

fn chunks<T>(items: impl IntoIterator<Item = T>, length: impl Fn(&T) -> usize) -> Vec<Vec<T>> {
    let mut chunks = Vec::<Vec<T>>::new();
    let mut bytes = STEP_BYTES;
    for item in items {
        if bytes >= STEP_BYTES {
            chunks.push(Vec::new());
            bytes = 0;
        }
        bytes += length(&item);
        chunks.last_mut().expect("the first item has begun one").push(item);
    }
    chunks
}
