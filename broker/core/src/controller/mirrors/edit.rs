//! The requests that change mirrors. Each may be repeated, and then changes nothing.

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::CreateTopicsResponse;
use prost::{Message, Oneof};

use super::access::{self, Access};
use super::lookup::{CONFLICT, not_found, own_topic};
use super::members::SourceMembers;
use super::promotion::{self, Ends, PartitionEnd, Promotion};
use super::stored::{Mirror, MirrorChange, MirroredTopic, Phase};
use super::topics::{self, SourceTopics};
use crate::config::Settings;
use crate::controller::change::Change;
use crate::controller::errors::rejected;
use crate::controller::image::Image;
use crate::controller::placement::AvoidedNodes;
use crate::controller::security::user_group_edits;
use crate::controller::topics::check_topic_name;
use crate::rejection::Rejection;

/// Most mirrors of a cluster.
pub const MIRRORS: usize = 100;
/// Most bytes of a mirror, with its settings and secrets.
const MIRROR_BYTES: usize = 256 << 10;
/// A new mirror skips between this number of producer ids and twice this number.
const SKIPPED_PRODUCER_IDS: u64 = 1 << 40;

/// A change of one mirror.
#[derive(Clone, PartialEq, Message)]
pub struct Edit {
    #[prost(string, tag = "1")]
    name: String,
    /// The mirror's id, so that a delayed edit cannot change a later mirror of the same name.
    #[prost(bytes = "vec", tag = "2")]
    id: Vec<u8>,
    /// What to do, or `None` if the action comes from a newer release.
    #[prost(oneof = "Action", tags = "3, 4, 5, 6, 7, 8, 9, 12")]
    action: Option<Action>,
}

/// What an [`Edit`] does.
#[derive(Clone, PartialEq, Oneof)]
pub enum Action {
    /// Stores a new mirror, or the next revision of one.
    #[prost(message, tag = "3")]
    Put(Mirror),
    /// Deletes a mirror whose topics are all promoted. What it has copied stays.
    #[prost(message, tag = "4")]
    Delete(()),
    /// Pauses or resumes.
    #[prost(message, tag = "5")]
    Pause(Pause),
    /// Begins a promotion. The leaders of the partitions finish it.
    #[prost(message, tag = "6")]
    Promote(Promotion),
    /// Creates topics, or gives them the partitions and settings of the source. The reply is that of CreateTopics.
    #[prost(message, tag = "7")]
    Topics(SourceTopics),
    /// Adds and removes ACLs or quotas, all or none. [`Action::acls`] and [`Action::quotas`] make it.
    #[prost(message, tag = "8")]
    Access(Access),
    /// Partitions report that their mirror has ended. [`Edit::ended`] makes it.
    #[prost(message, tag = "9")]
    Ended(Ends),
    /// Adds and removes members of groups of users, all or none. [`Action::members`] makes it.
    #[prost(message, tag = "12")]
    Members(SourceMembers),
}

/// A request to pause or resume a mirror, or some of its topics.
#[derive(Clone, PartialEq, Message)]
pub struct Pause {
    /// The names of the topics. An empty list stands for the whole mirror, and resuming that also resumes its topics.
    #[prost(string, repeated, tag = "1")]
    pub topics: Vec<String>,
    /// Whether to pause.
    #[prost(bool, tag = "2")]
    pub is_paused: bool,
}

impl Edit {
    /// Returns an edit of a mirror.
    pub fn new(mirror: &Mirror, action: Action) -> Self {
        Self { name: mirror.name.clone(), id: mirror.id.clone(), action: Some(action) }
    }

    /// Returns the edit that reports where promoted partitions have ended. They may belong to any mirrors.
    pub fn ended(ends: Vec<PartitionEnd>) -> Self {
        Self { action: Some(Action::Ended(Ends { ends })), ..Self::default() }
    }

    /// Checks that the controller would accept this edit in the state of an image.
    pub fn check(&self, image: &Image, fixed: &Settings) -> Result<(), Rejection> {
        changes(image, self.clone(), fixed, &AvoidedNodes::default()).map(drop)
    }
}

pub(in crate::controller) fn decide(
    image: &Image,
    edit: Edit,
    fixed: &Settings,
    avoided: &AvoidedNodes,
) -> (Vec<Change>, Result<Option<CreateTopicsResponse>, Rejection>) {
    match changes(image, edit, fixed, avoided) {
        Ok((changes, copied)) => (changes, Ok(copied)),
        Err(rejection) => (Vec::new(), rejected(rejection)),
    }
}

fn changes(
    image: &Image,
    edit: Edit,
    fixed: &Settings,
    avoided: &AvoidedNodes,
) -> Result<(Vec<Change>, Option<CreateTopicsResponse>), Rejection> {
    let Some(action) = edit.action else {
        return Err(Rejection::new(
            ErrorCode::UnsupportedVersion,
            "the controller has an older release: upgrade it".to_owned(),
        ));
    };

    let mirror = image.mirrors.get(&edit.name).filter(|mirror| mirror.id == edit.id);
    let changes = match (action, mirror) {
        (Action::Put(new), _) => put(image, new)?,
        (Action::Ended(report), _) => promotion::note_ends(image, report),
        (Action::Delete(()), None) => Vec::new(),
        (_, None) => return Err(not_found(&edit.name)),
        (Action::Delete(()), Some(mirror)) => delete(image, mirror)?,
        (Action::Pause(request), Some(mirror)) => pause(image, mirror, &request)?,
        (Action::Promote(request), Some(mirror)) => promotion::begin(image, mirror, &request)?,
        (Action::Access(request), Some(mirror)) => access::changes(image, mirror, request)?,
        (Action::Members(members), Some(_)) => user_group_edits::changes(image, members.changes, usize::MAX)?,
        (Action::Topics(request), Some(mirror)) => {
            let (changes, response) = topics::copy(image, mirror, &request, fixed, avoided)?;
            return Ok((changes, Some(response)));
        }
    };
    Ok((changes, None))
}

fn put(image: &Image, new: Mirror) -> Result<Vec<Change>, Rejection> {
    let name = &new.name;
    if check_topic_name(name).is_err() {
        let message = format!("{name:.255} is no name for a mirror: use 1 to 249 letters, digits, '.', '_' and '-'");
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }
    if new.encoded_len() > MIRROR_BYTES {
        let bytes = new.encoded_len();
        let message = format!("mirror {name} would have {bytes} bytes of settings, and the limit is {MIRROR_BYTES}");
        return Err(Rejection::new(ErrorCode::InvalidConfig, message));
    }

    match image.mirrors.get(name) {
        None if new.revision != 1 => Err(not_found(name)),
        None => create(image, new),
        Some(old) if **old == new => Ok(Vec::new()),
        Some(old) if old.id != new.id && new.revision == 1 => Err(Rejection::new(
            ErrorCode::DuplicateResource,
            format!("mirror {name} exists already: alter it, or choose another name"),
        )),
        Some(old) if old.id != new.id || old.revision + 1 != new.revision || old.is_promoted != new.is_promoted => {
            Err(Rejection::new(CONFLICT, format!("mirror {name} was changed at the same time: try again")))
        }
        Some(old) if old.source_cluster_id != new.source_cluster_id => {
            let was = &old.source_cluster_id;
            let is = &new.source_cluster_id;
            let message = format!("mirror {name} copies cluster {was}, not {is}: create another mirror for that one");
            Err(Rejection::new(ErrorCode::InconsistentClusterId, message))
        }
        // The registry becomes writable, and records may name schemas that were not copied.
        Some(old) if old.copies_schemas() && !new.copies_schemas() => {
            Ok(vec![new.into(), image.registry.skip_ids(old.random_number())])
        }
        Some(_) => Ok(vec![new.into()]),
    }
}

fn create(image: &Image, new: Mirror) -> Result<Vec<Change>, Rejection> {
    image.check_not_restoring()?;
    if image.mirrors.iter().count() >= MIRRORS {
        let message = format!("the cluster has {MIRRORS} mirrors, which is the limit: delete one first");
        return Err(Rejection::new(ErrorCode::PolicyViolation, message));
    }

    // A producer that moves here without a restart keeps its id. The source may have skipped ids, too (mirror rule 3).
    let skipped = SKIPPED_PRODUCER_IDS + new.random_number() % SKIPPED_PRODUCER_IDS;
    let first_id = image.next_producer_id.checked_add_unsigned(skipped).filter(|id| *id < i64::MAX / 2);
    let first_id = first_id.ok_or_else(|| {
        Rejection::new(
            ErrorCode::PolicyViolation,
            "the cluster has too few producer ids left for another mirror".to_owned(),
        )
    })?;
    Ok(vec![new.into(), Change::next_producer_id(first_id), MirrorChange::FirstProducerId(first_id).into()])
}

fn delete(image: &Image, mirror: &Mirror) -> Result<Vec<Change>, Rejection> {
    let name = &mirror.name;
    match image.mirrors.topics_of(name).find(|topic| topic.phase() != Phase::Promoted) {
        None => Ok(vec![MirrorChange::Deleted(name.clone()).into()]),
        Some(topic) => {
            let phase = topic.phase().name();
            let topic = &topic.name;
            let advice = format!(
                "run `highwater mirror promote {name}` first, with --force if the source is gone. Or pause it and delete its topics, if their records are not needed"
            );
            Err(Rejection::new(
                ErrorCode::PolicyViolation,
                format!("topic {topic} of mirror {name} is still {phase}: {advice}"),
            ))
        }
    }
}

fn pause(image: &Image, mirror: &Mirror, request: &Pause) -> Result<Vec<Change>, Rejection> {
    let is_paused = request.is_paused;
    let mut changes = Vec::new();
    let mut topics = Vec::new();
    for name in &request.topics {
        let topic = own_topic(image, mirror, name)?;
        if !topic.is_copied() {
            let message = format!("topic {name} is {}, and no longer copied", topic.phase().name());
            return Err(Rejection::new(ErrorCode::InvalidRequest, message));
        }
        topics.push(topic);
    }
    if request.topics.is_empty() {
        if mirror.is_paused != is_paused {
            changes.push(Mirror { is_paused, revision: mirror.revision + 1, ..mirror.clone() }.into());
        }
        if !is_paused {
            topics.extend(image.mirrors.topics_of(&mirror.name).map(AsRef::as_ref));
        }
    }

    let (from, to) = if is_paused { (Phase::Copying, Phase::Paused) } else { (Phase::Paused, Phase::Copying) };
    for topic in topics {
        if topic.phase() == from {
            changes.push(MirroredTopic { phase: to.into(), ..topic.clone() }.into());
        }
    }
    Ok(changes)
}
