//! Mirrors and their topics.

use highwater_client::admin;
use serde::Serialize;

use super::topics::Setting;
use crate::json::OffsetText;
use crate::json::status::{Finding, MirrorStatus, MirroredPartitionStatus, SettingStatus};
use crate::mirror::{self, Progress};

/// All mirrors of the cluster.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MirrorList {
    mirrors: Vec<Mirror>,
    missing: Vec<String>,
}

impl MirrorList {
    pub fn new(mirrors: &[admin::Mirror]) -> Self {
        Self {
            mirrors: mirrors.iter().map(Into::into).collect(),
            missing: mirrors.first().map(unanswered).unwrap_or_default(),
        }
    }
}

/// A mirror in the list of all mirrors.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct Mirror {
    name: String,
    #[serde(flatten)]
    status: MirrorStatus,
}

impl From<&admin::Mirror> for Mirror {
    fn from(mirror: &admin::Mirror) -> Self {
        Self { name: mirror.name.clone(), status: mirror.into() }
    }
}

/// A mirror with its topics and settings.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct MirrorDetails {
    #[serde(flatten)]
    summary: Mirror,
    topics: Vec<MirroredTopic>,
    findings: Vec<Finding>,
    settings: Vec<Setting>,
    /// What is wrong and what to do, in one sentence for each cause.
    warnings: Vec<String>,
    missing: Vec<String>,
}

impl From<&admin::Mirror> for MirrorDetails {
    fn from(mirror: &admin::Mirror) -> Self {
        let settings = mirror.settings.iter().map(SettingStatus::abridged);
        Self {
            summary: mirror.into(),
            topics: mirror.topics.iter().map(Into::into).collect(),
            findings: mirror.findings.iter().map(Into::into).collect(),
            settings: settings.map(|setting| Setting::of_owner("mirror", setting)).collect(),
            warnings: mirror::warnings(mirror),
            missing: unanswered(mirror),
        }
    }
}

/// A topic that a mirror copies.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct MirroredTopic {
    name: String,
    #[serde(flatten)]
    progress: Progress,
    partitions: Vec<MirroredPartitionStatus<OffsetText>>,
}

impl From<&admin::MirroredTopic> for MirroredTopic {
    fn from(topic: &admin::MirroredTopic) -> Self {
        Self {
            name: topic.name.clone(),
            progress: Progress::of_topic(topic),
            partitions: topic
                .partitions
                .iter()
                .map(|partition| MirroredPartitionStatus::new(topic, partition))
                .collect(),
        }
    }
}

fn unanswered(mirror: &admin::Mirror) -> Vec<String> {
    mirror.unanswered.iter().map(|(node, why)| format!("the partitions that node {node} leads: {why}")).collect()
}
