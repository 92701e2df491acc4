//! The mirrors of a Highwater cluster, which copy another cluster with its offsets, and how far they are.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::message::describe_mirrors_response::{self as described, DescribedMirror};
use highwater_protocol::message::{DescribeMirrorsRequest, DescribeMirrorsResponse};
use highwater_protocol::mirror::{CopyState, Severity};
use tokio::task::JoinSet;

use super::Admin;
use super::results::{answer_within, known};
use super::states::MirroredTopicState;
use crate::cluster::Needs;
use crate::error::{Error, Kind, Result, check_code};

/// How long a node may take to report its partitions.
const NODE_TIMEOUT: Duration = Duration::from_secs(3);

/// A mirror, which continuously copies topics from another cluster.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Mirror {
    /// The mirror's name.
    pub name: String,
    /// The id of the cluster that the mirror copies.
    pub source_cluster_id: String,
    /// Whether the whole mirror is paused.
    pub is_paused: bool,
    /// The mirror's settings, without the values of secrets.
    pub settings: Vec<MirrorSetting>,
    /// The mirrored topics, ordered by name.
    pub topics: Vec<MirroredTopic>,
    /// What the mirror does not copy, and what will not work here, the most severe first.
    pub findings: Vec<MirrorFinding>,
    /// The nodes that did not report their partitions, each with the reason.
    pub unanswered: BTreeMap<i32, Error>,
}

impl Mirror {
    /// Returns the value of a setting, unless it is a secret.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.settings.iter().find(|setting| setting.name == name)?.value.as_deref()
    }
}

/// A setting of a mirror.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MirrorSetting {
    /// The setting's name.
    pub name: String,
    /// The setting's value; `None` for a secret, or if it has none.
    pub value: Option<String>,
    /// Whether the setting has its default value.
    pub is_default: bool,
    /// Whether the cluster hides the setting's value.
    pub is_secret: bool,
}

/// A topic that a mirror has created.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct MirroredTopic {
    /// The topic's name, here and at the source.
    pub name: String,
    /// `copying`, `paused`, `promoting` or `promoted`.
    pub state: String,
    /// All partitions of the topic, in order.
    pub partitions: Vec<MirroredPartition>,
}

impl MirroredTopic {
    /// Returns `state` as an enum.
    pub fn state(&self) -> MirroredTopicState {
        MirroredTopicState::from_name(&self.state)
    }

    /// Whether the topic is promoted: it accepts records, and is no longer copied.
    pub fn is_promoted(&self) -> bool {
        self.state() == MirroredTopicState::Promoted
    }
}

/// How far a partition is copied.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct MirroredPartition {
    /// The partition number.
    pub partition: i32,
    /// The leader that has reported the partition.
    pub node: Option<i32>,
    /// The state of copying on the partition's leader. This means nothing in a promoted topic.
    pub state: CopyState,
    /// The offset after the last one that was copied.
    pub copied_end: Option<i64>,
    /// The high watermark that the source last reported.
    pub source_end: Option<i64>,
    /// The source's last stable offset. Records are copied up to there.
    pub source_stable_end: Option<i64>,
    /// The lag in time: how long ago the source last reported an end offset that this cluster has reached.
    pub lag_ms: Option<i64>,
    /// The bytes that this leader has copied.
    pub copied_bytes: i64,
    /// The offsets that the source deleted before they were copied.
    pub missed_offsets: i64,
    /// Why the partition is not being copied.
    pub error: Option<String>,
}

impl MirroredPartition {
    /// Returns the number of offsets that the source has, and this cluster lacks.
    pub fn lag(&self) -> Option<i64> {
        Some(self.source_end?.saturating_sub(self.copied_end?).max(0))
    }
}

/// A problem or notice about a mirror's source cluster, such as a resource that is not copied or will not work in this
/// cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MirrorFinding {
    /// How serious the finding is.
    pub severity: Severity,
    /// The kind of resource that the finding is about, such as `topic`, `setting`, `user` or `right`.
    pub kind: String,
    /// The name of the resource that the finding is about.
    pub name: String,
    /// A description of the problem, and how to fix it.
    pub message: String,
}

impl MirrorFinding {
    /// Sorts findings, the most severe first.
    pub(super) fn sort(findings: &mut Vec<Self>) {
        findings.sort_by(|a, b| {
            (b.severity, &a.kind, &a.name, &a.message).cmp(&(a.severity, &b.kind, &b.name, &b.message))
        });
        findings.dedup();
    }
}

impl Admin {
    /// Returns a mirror, with what every node reports about the partitions that it leads. Fails with
    /// [`ErrorCode::ResourceNotFound`](crate::ErrorCode::ResourceNotFound) if there is none.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// for topic in admin.describe_mirror("old").await?.topics {
    ///     let lag: Option<i64> = topic.partitions.iter().map(MirroredPartition::lag).sum();
    ///     println!("{} is {}, and lacks {lag:?} offsets", topic.name, topic.state);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn describe_mirror(&self, name: &str) -> Result<Mirror> {
        let mirror = self.mirrors(Some(name)).await?.pop();
        mirror.ok_or_else(|| Error::new(Kind::Protocol, format!("the answer lacks mirror {name}")))
    }

    /// Like [`Admin::describe_mirror`], for all mirrors.
    pub async fn describe_mirrors(&self) -> Result<Vec<Mirror>> {
        self.mirrors(None).await
    }

    async fn mirrors(&self, name: Option<&str>) -> Result<Vec<Mirror>> {
        let request = DescribeMirrorsRequest { name: name.map(str::to_owned), include_partitions: false };
        let described = checked(self.client.call_any(&request).await?).needs(&self.client, Operation::Describe, "")?;
        let mut mirrors: Vec<Mirror> = described.into_iter().map(mirror).collect();
        if mirrors.is_empty() {
            return Ok(mirrors);
        }

        let mut answers = JoinSet::new();
        for node in self.client.metadata(Some(&[])).await?.brokers.iter().map(|broker| broker.id) {
            let client = self.client.clone();
            let request = DescribeMirrorsRequest { include_partitions: true, ..request.clone() };
            answers.spawn(async move { (node, answer_within(NODE_TIMEOUT, client.call(node, &request)).await) });
        }
        for (node, answer) in answers.join_all().await {
            add_answer(&mut mirrors, node, answer.and_then(checked));
        }
        mirrors.iter_mut().for_each(|mirror| MirrorFinding::sort(&mut mirror.findings));
        Ok(mirrors)
    }
}

fn checked(response: DescribeMirrorsResponse) -> Result<Vec<DescribedMirror>> {
    check_code(response.error_code, || "describing mirrors".to_owned(), response.error_message.as_deref())?;
    Ok(response.mirrors)
}

fn mirror(described: DescribedMirror) -> Mirror {
    let mut settings = Vec::new();
    for described::MirrorSetting { name, value, is_default, is_secret } in described.settings {
        settings.push(MirrorSetting { name, value, is_default, is_secret });
    }

    let mut topics: Vec<MirroredTopic> = described.topics.into_iter().map(topic).collect();
    topics.sort_by(|a, b| a.name.cmp(&b.name));

    Mirror {
        name: described.name,
        source_cluster_id: described.source_cluster_id,
        is_paused: described.is_paused,
        settings,
        topics,
        ..Mirror::default()
    }
}

/// Converts a topic of a DescribeMirrors response. Its partitions have the state `Unknown` until the reports of their
/// leaders are added.
fn topic(described: described::MirroredTopic) -> MirroredTopic {
    let mut ends = described.copied_ends.into_iter();
    let mut partitions = Vec::new();
    for partition in 0..described.partition_count {
        partitions.push(MirroredPartition {
            partition,
            state: CopyState::Unknown,
            copied_end: ends.next().and_then(known),
            ..MirroredPartition::default()
        });
    }
    MirroredTopic { name: described.name, state: described.state, partitions }
}

fn add_answer(mirrors: &mut [Mirror], node: i32, answer: Result<Vec<DescribedMirror>>) {
    let mut by_name: BTreeMap<String, DescribedMirror> = match answer {
        Ok(described) => described.into_iter().map(|described| (described.name.clone(), described)).collect(),
        Err(error) => {
            for mirror in mirrors {
                mirror.unanswered.insert(node, error.clone());
            }
            return;
        }
    };
    for mirror in mirrors {
        let Some(described) = by_name.remove(&mirror.name) else { continue };
        for described::MirrorFinding { severity, kind, name, message } in described.findings {
            mirror.findings.push(MirrorFinding { severity: Severity::from_number(severity), kind, name, message });
        }
        for topic in described.topics {
            if let Ok(at) = mirror.topics.binary_search_by(|known| known.name.cmp(&topic.name)) {
                topic.partitions.into_iter().for_each(|reported| add_partition(&mut mirror.topics[at], node, reported));
            }
        }
    }
}

fn add_partition(topic: &mut MirroredTopic, node: i32, reported: described::MirroredPartition) {
    if topic.is_promoted() {
        return;
    }
    let Some(partition) = usize::try_from(reported.partition).ok().and_then(|at| topic.partitions.get_mut(at)) else {
        return;
    };
    // During a change of leader, two nodes may report it.
    if partition.node.is_some() && partition.copied_end >= known(reported.copied_end) {
        return;
    }
    *partition = MirroredPartition {
        partition: reported.partition,
        node: Some(node),
        // A state of a later release must not look healthy.
        state: CopyState::from_name(&reported.state).unwrap_or(CopyState::Failed),
        copied_end: known(reported.copied_end),
        source_end: known(reported.source_end),
        source_stable_end: known(reported.source_stable_end),
        lag_ms: known(reported.lag_ms),
        copied_bytes: reported.copied_bytes,
        missed_offsets: reported.missed_offsets,
        error: reported.error,
    };
}
