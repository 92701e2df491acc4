//! Creates, changes, promotes and deletes mirrors. A mirror is a name and settings as text. Only the cluster parses them.

use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_mirrors_request::{AlterMirrorsRequest, AlteredMirrorSetting};
use highwater_protocol::message::alter_mirrors_response::{self as answered, AlterMirrorsResponse};
use highwater_protocol::mirror::{MirrorOperation, Severity};

use super::mirrors::MirrorFinding;
use super::results::known;
use super::{Admin, ChangeMode, SettingChange};
use crate::cluster::Needs;
use crate::error::{Result, check_code};

/// Time limit for a change of a mirror. The node asks the source before it answers, for up to two minutes.
const TIMEOUT: Duration = Duration::from_secs(150);

/// A preview of what a new mirror would copy. A count is `None` if the source cluster does not report it, or if the
/// mirror does not copy that kind of resource.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct MirrorPlan {
    /// The id of the source.
    pub source_cluster_id: String,
    /// The topics that the mirror would copy.
    pub topics: Vec<PlannedTopic>,
    /// The number of groups that the mirror would copy.
    pub groups: Option<i64>,
    /// The number of ACLs that the mirror would copy.
    pub acls: Option<i64>,
    /// The number of quotas that the mirror would copy.
    pub quotas: Option<i64>,
    /// The number of schemas that the mirror would copy.
    pub schemas: Option<i64>,
    /// How many bytes of topics fit into this cluster, with all their replicas.
    pub free_bytes: Option<i64>,
    /// What is not copied, and what will not work here, the most severe first.
    pub findings: Vec<MirrorFinding>,
}

/// A topic of the source.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PlannedTopic {
    /// The topic's name.
    pub name: String,
    /// The number of the topic's partitions.
    pub partitions: i32,
    /// The number of offsets to copy.
    pub records: Option<i64>,
    /// The bytes to copy.
    pub bytes: Option<i64>,
}

/// The result of one attempt to promote mirrored topics, which makes them writable.
#[derive(Clone, PartialEq, Eq, Debug)]
#[must_use]
#[non_exhaustive]
pub struct Promotion {
    /// Whether the topics are promoted.
    pub outcome: PromotionOutcome,
    /// Why the topics are not promoted.
    pub reason: Option<String>,
    /// The end offsets of the partitions that block the promotion, or of all partitions once the promotion is done.
    /// Where [`PartitionEnd::is_complete`] is false, the source has records that this cluster lacks.
    pub ends: Vec<PartitionEnd>,
}

/// Whether topics are promoted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum PromotionOutcome {
    /// The topics are promoted, and accept records. In a dry run, they could be promoted now.
    Done,
    /// Records are still written to the source, or copied. Try again.
    Waiting,
    /// A partition has stopped, so waiting does not help.
    Stopped,
}

/// A mirrored partition's end offsets, here and at the source.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct PartitionEnd {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset after the last one that was copied.
    pub copied_end: Option<i64>,
    /// The source's high watermark. After a forced promotion, the last one that was seen.
    pub source_end: Option<i64>,
    /// What prevents the promotion, or why the source could not be read after it.
    pub obstacle: Option<String>,
}

impl PartitionEnd {
    /// Whether this cluster is known to have everything that the source has.
    pub fn is_complete(&self) -> bool {
        self.obstacle.is_none() && self.source_end.is_some_and(|end| end <= self.copied_end.unwrap_or(0))
    }
}

/// What [`Admin::delete_mirror`] does if the mirror has topics that are not promoted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum UnpromotedTopics {
    /// Fails, and keeps the mirror.
    Reject,
    /// Promotes them as they are, even if they lack records of the source.
    Promote,
}

impl Admin {
    /// Creates a mirror. A dry run changes nothing, and returns the plan even if a blocking finding would prevent the mirror.
    /// Certificates and keys are PEM text, because a node reads no files for a client.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// let settings = [("source", "kafka.example:9092"), ("topics", "orders.*")];
    /// for finding in admin.create_mirror("old", &settings, false).await?.findings {
    ///     eprintln!("{} {}: {}", finding.kind, finding.name, finding.message);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn create_mirror(&self, name: &str, settings: &[(&str, &str)], dry_run: bool) -> Result<MirrorPlan> {
        let request = AlterMirrorsRequest {
            validate_only: dry_run,
            settings: settings.iter().map(|(name, value)| setting(name, Some(value))).collect(),
            ..request(name, MirrorOperation::Create, &[])
        };
        self.change_mirror(request, "creating").await.map(plan)
    }

    /// Changes settings of a mirror, and returns the names of those that differ now. A new address of the
    /// source or of its registry needs the secrets for it again.
    pub async fn alter_mirror(
        &self,
        name: &str,
        settings: &[SettingChange<'_>],
        mode: ChangeMode,
    ) -> Result<Vec<String>> {
        let request = AlterMirrorsRequest {
            validate_only: mode.is_dry_run(),
            settings: settings.iter().map(|change| setting(change.name, change.value)).collect(),
            ..request(name, MirrorOperation::Alter, &[])
        };
        Ok(self.change_mirror(request, "altering").await?.changed)
    }

    /// Pauses the mirroring of these topics, or the whole mirror if `topics` is empty.
    pub async fn pause_mirror(&self, name: &str, topics: &[String]) -> Result<()> {
        self.change_mirror(request(name, MirrorOperation::Pause, topics), "pausing").await.map(drop)
    }

    /// Resumes the mirroring of these topics, or the whole mirror if `topics` is empty.
    pub async fn resume_mirror(&self, name: &str, topics: &[String]) -> Result<()> {
        self.change_mirror(request(name, MirrorOperation::Resume, topics), "resuming").await.map(drop)
    }

    /// Deletes these mirrored topics in this cluster, so that the mirror copies them again from the source.
    pub async fn resync_mirror(&self, name: &str, topics: &[String]) -> Result<()> {
        self.change_mirror(request(name, MirrorOperation::Resync, topics), "resyncing topics of").await.map(drop)
    }

    /// Deletes a mirror, and keeps its topics.
    pub async fn delete_mirror(&self, name: &str, unpromoted: UnpromotedTopics) -> Result<()> {
        let force = unpromoted == UnpromotedTopics::Promote;
        let request = AlterMirrorsRequest { force, ..request(name, MirrorOperation::Delete, &[]) };
        self.change_mirror(request, "deleting").await.map(drop)
    }

    /// Tries once to make these topics writable, or all if there are none. That takes some seconds, and is safe to repeat. With
    /// `force`, the source is not asked, and records that were not copied are lost.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// let promotion = admin.promote_mirror("old", &[], false, false).await?;
    /// if promotion.outcome == PromotionOutcome::Done && promotion.ends.iter().all(PartitionEnd::is_complete) {
    ///     println!("start the producers here");
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn promote_mirror(&self, name: &str, topics: &[String], force: bool, dry_run: bool) -> Result<Promotion> {
        let request =
            AlterMirrorsRequest { force, validate_only: dry_run, ..request(name, MirrorOperation::Promote, topics) };
        let response = self.send_mirror_request(&request).await?;
        let outcome = match ErrorCode::from_number(response.error_code) {
            ErrorCode::OperationNotAttempted => PromotionOutcome::Waiting,
            ErrorCode::PolicyViolation if !response.ends.is_empty() => PromotionOutcome::Stopped,
            _ => self.check_mirror_response(&response, "promoting", name).map(|()| PromotionOutcome::Done)?,
        };
        Ok(Promotion { outcome, reason: response.error_message, ends: response.ends.into_iter().map(end).collect() })
    }

    async fn change_mirror(&self, request: AlterMirrorsRequest, verb: &str) -> Result<AlterMirrorsResponse> {
        let response = self.send_mirror_request(&request).await?;
        self.check_mirror_response(&response, verb, &request.name).map(|()| response)
    }

    async fn send_mirror_request(&self, request: &AlterMirrorsRequest) -> Result<AlterMirrorsResponse> {
        let connection = self.client.controller_connection().await?;
        connection.send_with_timeout(request, connection.version(ApiKey::AlterMirrors)?, Some(TIMEOUT))?.await
    }

    fn check_mirror_response(&self, response: &AlterMirrorsResponse, verb: &str, name: &str) -> Result<()> {
        let what = || format!("{verb} mirror {name}");
        check_code(response.error_code, what, response.error_message.as_deref()).needs(
            &self.client,
            Operation::Alter,
            "",
        )
    }
}

fn request(name: &str, operation: MirrorOperation, topics: &[String]) -> AlterMirrorsRequest {
    AlterMirrorsRequest {
        name: name.to_owned(),
        operation: operation.number(),
        topics: topics.to_vec(),
        ..AlterMirrorsRequest::default()
    }
}

fn setting(name: &str, value: Option<&str>) -> AlteredMirrorSetting {
    AlteredMirrorSetting { name: name.to_owned(), value: value.map(str::to_owned) }
}

fn plan(response: AlterMirrorsResponse) -> MirrorPlan {
    let mut topics = Vec::new();
    for answered::PlannedTopic { name, partitions, records, bytes } in response.topics {
        topics.push(PlannedTopic { name, partitions, records: known(records), bytes: known(bytes) });
    }

    let mut findings = Vec::new();
    for answered::AlterFinding { severity, kind, name, message } in response.findings {
        findings.push(MirrorFinding { severity: Severity::from_number(severity), kind, name, message });
    }
    MirrorFinding::sort(&mut findings);

    MirrorPlan {
        source_cluster_id: response.source_cluster_id,
        topics,
        groups: known(response.groups.into()),
        acls: known(response.acls.into()),
        quotas: known(response.quotas.into()),
        schemas: known(response.schemas.into()),
        free_bytes: known(response.free_bytes),
        findings,
    }
}

fn end(
    answered::PartitionEnd { topic, partition, copied_end, source_end, obstacle }: answered::PartitionEnd,
) -> PartitionEnd {
    PartitionEnd { topic, partition, copied_end: known(copied_end), source_end: known(source_end), obstacle }
}
