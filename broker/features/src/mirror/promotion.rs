//! One attempt to promote topics. The client repeats it until nothing stands in the way.
//!
//! The node that is asked checks that the source stands still and that everything is copied. Once the controller has stored
//! the promotion, the leaders finish it without this node.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use highwater_common::mirror::READS_REGISTRY;
use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::{Action, Edit, Mirror, MirroredTopic, Phase, Promotion, own_topic};
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::alter_mirrors_response::PartitionEnd;
use highwater_protocol::message::describe_mirrors_response::MirroredPartition;
use highwater_protocol::mirror::CopyState;
use highwater_services::base::limits::CONTROLLER_CHECK;
use tokio::time::{Instant, sleep, timeout};

use super::ends::{ByPartition, check_findings, local_reports, source_ends, uncopied_topics};
use super::limits::{PROMOTION_CHECK_TIME, PROMOTION_QUIET, PROMOTION_REGISTRY_WAIT, PROMOTION_WAIT};
use super::{Rejection, Source, edit, state};
use crate::mirror::last_passes::{PassState, Standstill};
use crate::mirror::limits::MIRROR_ERROR_CHARACTERS;
use crate::mirror::service::Mirrors;

/// The error code for a promotion that cannot be done yet, but may succeed in a later attempt.
const NOT_YET: ErrorCode = ErrorCode::OperationNotAttempted;

/// One attempt to promote mirrored topics, so that they accept writes.
pub struct Attempt<'a> {
    pub mirrors: &'a Arc<Mirrors>,
    pub mirror: &'a Mirror,
    /// The topics to promote. An empty list stands for the whole mirror.
    pub topics: &'a [String],
    pub is_dry_run: bool,
    /// Receives the partitions that block the promotion, or all partitions once they are promoted.
    pub ends: &'a mut Vec<PartitionEnd>,
}

impl Attempt<'_> {
    /// Runs a planned promotion: waits until the topics are fully copied, promotes them, and reads the source's end
    /// offsets again.
    pub async fn planned(&mut self) -> Result<(), Rejection> {
        let source =
            Source::new(self.mirrors, self.mirror).map_err(|why| Rejection::new(ErrorCode::InvalidConfig, why))?;
        let has_started = self.copied_topics(&self.mirrors.cluster.image())?.is_empty()
            && (self.mirror.is_promoted || !self.topics.is_empty());
        if !has_started {
            // Nothing may be promoted once the client has given up.
            let Ok(checked) = timeout(PROMOTION_CHECK_TIME, self.wait_for_standstill(&source)).await else {
                return Err(Rejection::new(
                    NOT_YET,
                    format!(
                        "the source has not been read within {PROMOTION_CHECK_TIME:?}: see `highwater mirror status`"
                    ),
                ));
            };
            self.begin(checked?).await?;
        }
        if self.is_dry_run {
            return Ok(());
        }

        let mut ends = self.wait_until_promoted().await?;
        if let Err(why) = self.add_source_ends(&source, &mut ends).await {
            for end in ends.values_mut() {
                end.obstacle = Some(why.clone());
            }
        }
        self.ends.extend(ends.into_values());
        Ok(())
    }

    /// Runs a forced promotion: promotes the topics as they are, without the source. Returns the source's last known
    /// end offsets.
    pub async fn forced(&mut self) -> Result<(), Rejection> {
        let reports = local_reports(self.mirrors, self.mirror).await.unwrap_or_default();
        let promotion = self.promotion(&self.mirrors.cluster.image())?;
        self.begin(promotion).await?;

        let mut ends = if self.is_dry_run {
            self.partitions(&self.mirrors.cluster.image(), |_| true)?
        } else {
            self.wait_until_promoted().await?
        };
        for (key, end) in &mut ends {
            let Some(report) = reports.get(key) else { continue };
            end.copied_end = end.copied_end.max(report.copied_end);
            end.source_end = report.source_end;
            if state_of(report) == CopyState::Diverged {
                end.obstacle =
                    Some("it has diverged: the source may have other records at the copied offsets, too".to_owned());
            }
        }
        self.ends.extend(ends.into_values());
        Ok(())
    }

    /// Waits until the source gets no new records and all are copied, and returns the promotion of that state. The
    /// controller rejects it if the mirror has copied more since.
    async fn wait_for_standstill(&mut self, source: &Source) -> Result<Promotion, Rejection> {
        let image = self.mirrors.cluster.image();
        let copied = self.copied_topics(&image)?;
        if let Some(topic) = copied.iter().find(|topic| self.mirror.is_paused || topic.phase() == Phase::Paused) {
            let advice =
                format!("run `highwater mirror resume {}`, or promote what it has with --force", self.mirror.name);
            return Err(Rejection::new(
                ErrorCode::PolicyViolation,
                format!("topic {} is paused: {advice}", topic.name),
            ));
        }

        let prepared = if self.is_dry_run {
            check_findings(self.mirrors, self.mirror, self.topics).await
        } else {
            state::copy_topics(self.mirrors, self.mirror, source, self.topics).await
        };
        prepared.map_err(|why| Rejection::new(NOT_YET, why))?;
        let before = self.check_complete(source, &self.mirrors.cluster.image(), None).await?;

        sleep(PROMOTION_QUIET).await;
        if !self.is_dry_run {
            self.copy_schemas(&before).await?;
            state::copy_now(self.mirrors, self.mirror, source, self.topics)
                .await
                .map_err(|why| Rejection::new(NOT_YET, why))?;
        }

        // The controller gets the topics and partitions of the very image that was checked (mirror rule 8).
        let image = self.mirrors.cluster.image();
        self.check_complete(source, &image, Some(&before)).await?;
        self.promotion(&image)
    }

    async fn copy_schemas(&self, ends: &ByPartition<PartitionEnd>) -> Result<(), Rejection> {
        let standstill = Standstill {
            revision: self.mirror.revision,
            source_ends: ends.values().map(|end| end.source_end).collect(),
        };
        let pass = state::copy_schemas(Arc::clone(self.mirrors), self.mirror.clone());
        match self.mirrors.last_passes.wait(self.mirror.uuid(), standstill, PROMOTION_REGISTRY_WAIT, pass).await {
            PassState::Done => Ok(()),
            PassState::Running => Err(Rejection::new(NOT_YET, READS_REGISTRY.to_owned())),
            PassState::Failed(why) => Err(Rejection::new(NOT_YET, why)),
        }
    }

    /// Checks that each partition has reached the source's end offset, and that this still equals the one in `before`.
    /// Returns the end offsets.
    async fn check_complete(
        &mut self,
        source: &Source,
        image: &Image,
        before: Option<&ByPartition<PartitionEnd>>,
    ) -> Result<ByPartition<PartitionEnd>, Rejection> {
        let reports = local_reports(self.mirrors, self.mirror).await.map_err(|why| Rejection::new(NOT_YET, why))?;
        let mut ends = self.partitions(image, MirroredTopic::is_copied)?;
        self.add_source_ends(source, &mut ends).await.map_err(|why| Rejection::new(NOT_YET, why))?;

        let mut code = NOT_YET;
        for (key, end) in &mut ends {
            let report = reports.get(key);
            if let Some(report) = report {
                end.copied_end = report.copied_end;
                if state_of(report).is_stopped() {
                    code = ErrorCode::PolicyViolation;
                }
            }

            let has_grown =
                before.is_some_and(|before| before.get(key).is_none_or(|old| old.source_end != end.source_end));
            end.obstacle = obstacle(end, report, has_grown);
        }
        self.ends.extend(ends.values().filter(|end| end.obstacle.is_some()).cloned());
        if !self.ends.is_empty() {
            return Err(self.blocked(code));
        }

        debug_assert!(ends.values().all(|end| end.copied_end == end.source_end), "a planned promotion loses no record");
        Ok(ends)
    }

    /// Adds the source's end offsets, including those of partitions and topics that the mirror has not created.
    async fn add_source_ends(&self, source: &Source, ends: &mut ByPartition<PartitionEnd>) -> Result<(), String> {
        let mut topics: Vec<String> =
            ends.keys().filter(|(_, partition)| *partition == 0).map(|(topic, _)| topic.clone()).collect();
        let unreadable = |why: String| format!("cannot read the source: {why:.MIRROR_ERROR_CHARACTERS$}");
        if self.is_final(&self.mirrors.cluster.image()) {
            topics.extend(uncopied_topics(self.mirrors, source, self.mirror).await.map_err(unreadable)?);
        }
        for (key, source_end) in source_ends(source, &topics).await.map_err(unreadable)? {
            let end = ends.entry(key).or_insert_with_key(|(topic, partition)| partition_end(topic, *partition, 0));
            match source_end {
                Ok(offset) => end.source_end = offset,
                Err(why) => end.obstacle = Some(unreadable(why)),
            }
        }
        Ok(())
    }

    async fn begin(&self, promotion: Promotion) -> Result<(), Rejection> {
        let action = Action::Promote(promotion);
        if self.is_dry_run {
            return Edit::new(self.mirror, action)
                .check(&self.mirrors.cluster.image(), self.mirrors.cluster.node().static_config());
        }
        edit(self.mirrors, self.mirror, action).await?;
        Ok(())
    }

    /// Waits for the promotion, and returns all partitions with the offsets up to which they were copied.
    async fn wait_until_promoted(&mut self) -> Result<ByPartition<PartitionEnd>, Rejection> {
        let deadline = Instant::now() + PROMOTION_WAIT;
        loop {
            let image = self.mirrors.cluster.image();
            let unfinished = self.partitions(&image, |topic| topic.phase() != Phase::Promoted)?;
            if unfinished.is_empty() {
                return self.partitions(&image, |_| true);
            }
            if Instant::now() >= deadline {
                let obstacle = Some(
                    "the promotion has started, and waits for a leader here: see `highwater cluster health`".to_owned(),
                );
                let waiting = unfinished.into_values().filter(|end| end.copied_end < 0);
                self.ends.extend(waiting.map(|end| PartitionEnd { obstacle: obstacle.clone(), ..end }));
                return Err(self.blocked(NOT_YET));
            }
            sleep(CONTROLLER_CHECK).await;
        }
    }

    fn blocked(&self, code: ErrorCode) -> Rejection {
        let Some(PartitionEnd { topic, partition, obstacle, .. }) = self.ends.first() else {
            return Rejection::new(code, "the promotion has not finished: try again".to_owned());
        };
        let others = match self.ends.len() - 1 {
            0 => String::new(),
            count => format!(" and {count} more"),
        };
        Rejection::new(
            code,
            format!("cannot promote {topic}-{partition}{others}: {}", obstacle.as_deref().unwrap_or_default()),
        )
    }

    fn promotion(&self, image: &Image) -> Result<Promotion, Rejection> {
        let mut topics = BTreeMap::new();
        for topic in self.copied_topics(image)? {
            let partitions = image.topic(&topic.name).map_or(0, |local| local.partitions.len() as u32);
            topics.insert(topic.name.clone(), partitions);
        }
        Ok(Promotion { topics, is_final: self.is_final(image) })
    }

    /// Whether the promotion leaves no topic to copy. The mirror then takes no new ones either.
    fn is_final(&self, image: &Image) -> bool {
        let named: BTreeSet<&String> = self.topics.iter().collect();
        let mut copied = image.mirrors.topics_of(&self.mirror.name).filter(|topic| topic.is_copied());
        named.is_empty() || copied.all(|topic| named.contains(&topic.name))
    }

    fn named_topics<'i>(&'i self, image: &'i Image) -> Result<Vec<&'i MirroredTopic>, Rejection> {
        match self.topics {
            [] => Ok(image.mirrors.topics_of(&self.mirror.name).map(AsRef::as_ref).collect()),
            names => names.iter().map(|name| own_topic(image, self.mirror, name)).collect(),
        }
    }

    /// Returns the named topics whose promotion has not started.
    fn copied_topics<'i>(&'i self, image: &'i Image) -> Result<Vec<&'i MirroredTopic>, Rejection> {
        Ok(self.named_topics(image)?.into_iter().filter(|topic| topic.is_copied()).collect())
    }

    /// Returns the partitions of the topics to promote for which `is_meant` holds, with the end offsets that the
    /// controller has stored.
    fn partitions(
        &self,
        image: &Image,
        is_meant: fn(&MirroredTopic) -> bool,
    ) -> Result<ByPartition<PartitionEnd>, Rejection> {
        let mut ends = ByPartition::new();
        for topic in self.named_topics(image)?.into_iter().filter(|topic| is_meant(topic)) {
            let local = image.topic(&topic.name).map_or(0, |local| local.partitions.len());
            let count = if topic.is_copied() { local } else { topic.ends.len() };
            for partition in (0..).take(count) {
                let end = partition_end(&topic.name, partition, topic.end(partition).unwrap_or(-1));
                ends.insert((topic.name.clone(), partition), end);
            }
        }
        Ok(ends)
    }
}

fn partition_end(topic: &str, partition: i32, copied_end: i64) -> PartitionEnd {
    PartitionEnd { topic: topic.to_owned(), partition, copied_end, ..PartitionEnd::default() }
}

fn state_of(report: &MirroredPartition) -> CopyState {
    CopyState::from_name(&report.state).unwrap_or(CopyState::Unknown)
}

/// Says why a partition cannot be promoted now.
fn obstacle(end: &PartitionEnd, report: Option<&MirroredPartition>, has_grown: bool) -> Option<String> {
    let Some(report) = report else {
        // Only a partition that was found at the source alone has an end without a report.
        let why = match end.copied_end {
            0 => {
                "the mirror has not created it: see `highwater mirror status`, or leave the topic out with `mirror alter --topics`"
            }
            _ => "no leader reports it: see `highwater cluster health`",
        };
        return Some(why.to_owned());
    };
    let PartitionEnd { copied_end, source_end, .. } = *end;
    let state = state_of(report);
    let error = report.error.as_deref().unwrap_or("its leader has just started");
    if state.is_stopped() {
        return Some(format!(
            "it is {}, because {error}: keep its records by promoting only this topic with --force, or see `highwater mirror status` for the ways that delete them",
            state.name()
        ));
    }
    if state != CopyState::Copying {
        return Some(format!("it is {}: {error}", state.name()));
    }

    if end.obstacle.is_some() {
        end.obstacle.clone()
    } else if has_grown {
        Some(format!("it has grown to offset {source_end}: stop its producers at the source"))
    } else if copied_end == source_end {
        None
    } else if report.source_stable_end == copied_end && report.source_end > copied_end {
        Some(format!("a transaction is open at offset {copied_end}: end it at the source"))
    } else {
        Some(format!("it is copied up to offset {copied_end}, and the source ends at {source_end}"))
    }
}
