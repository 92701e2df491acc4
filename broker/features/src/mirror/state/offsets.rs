//! Gives the offsets of the source's groups to the coordinators here.

use std::collections::{BTreeSet, HashMap};
use std::ops::RangeInclusive;

use highwater_client::admin::OffsetQuery;
use highwater_client::{Client, StartFrom, Topic, internal};
use highwater_core::controller::holdings::Holding;
use highwater_core::controller::image::Image;
use highwater_core::group::{SavedGroup, SavedOffset};
use highwater_node::GroupsRequest;
use highwater_protocol::mirror::Severity;
use tokio::time::Instant;
use uuid::Uuid;

use super::groups::{SourceGroup, SourceOffset};
use super::pass::{Pass, concurrently};
use super::topics::is_same_topic;
use crate::backup::groups::{ask, batches, gather};
use crate::mirror::findings::{Finding, FindingKind};
use crate::mirror::limits::MIRROR_STATE_INTERVAL;
use crate::mirror::service::Mirrors;

/// A cache of the log starts and high watermarks of this cluster's partitions, by topic id and partition. Asking for
/// them wakes a hibernating partition, so an entry is reused for a while, unless a group's offset is beyond it.
#[derive(Default)]
pub(super) struct LocalRanges {
    ranges: HashMap<(Uuid, i32), RangeInclusive<i64>>,
    since: Option<Instant>,
    client: Option<Client>,
}

impl Pass<'_> {
    pub(super) async fn copy_offsets(&self, local: &mut LocalRanges) -> Result<(), String> {
        let client = self.source.client().await?;
        let groups = self.read_groups(&client).await?;
        let mut groups = self.in_local_topics(&client, groups).await?;
        if groups.is_empty() {
            return Ok(());
        }

        if let Err(why) = local.update(self.mirrors, &groups).await {
            self.fail(why);
        }
        // A high watermark counts only copies if its topic is not promoted in an image that is newer than it.
        if !crate::registry::catch_up(&self.mirrors.cluster).await {
            return Err("the controller does not answer".to_owned());
        }
        let image = self.mirrors.cluster.image();
        for group in &mut groups {
            group.offsets.retain_mut(|saved| {
                let Some(offset) = local.copied_offset(&image, saved) else { return false };
                // Mirror rule 9: a consumer would compare an epoch of the source with the terms here.
                debug_assert_eq!(saved.leader_epoch, -1, "a copied offset has a leader epoch (mirror rule 9)");
                saved.offset = offset;
                true
            });
        }

        let batches = batches(&self.mirrors.cluster, groups).await.map_err(|rejection| rejection.message)?;
        let requests = batches.into_iter().map(|(partition, copied)| self.store(partition, copied)).collect();
        concurrently(requests).await;
        Ok(())
    }

    /// Records a finding for each group that has offsets here which the source lacks. The offsets are not deleted,
    /// because a source may also hide groups or let them expire.
    pub(super) async fn check_deleted_offsets(&self, client: &Client) -> Result<(), String> {
        // These are read first, so that an offset that is copied in between does not seem deleted.
        let image = self.mirrors.cluster.image();
        let own: Vec<SavedGroup> =
            gather(&self.mirrors.cluster, &image, &[]).await.into_iter().flatten().flatten().collect();
        if own.is_empty() {
            return Ok(());
        }
        // The pass that copies offsets has the findings of this reading.
        let reading = Pass::new(self.mirrors, self.mirror, self.source);
        let theirs = reading.read_groups(client).await?;
        if let Some(why) = reading.take_failure() {
            return Err(why);
        }

        let mut known = BTreeSet::new();
        for group in &theirs {
            known.extend(group.offsets.iter().map(|offset| (&group.id, &offset.topic)));
        }
        let copied: BTreeSet<&String> = image
            .mirrors
            .topics_of(&self.mirror.name)
            .filter(|topic| topic.is_copied())
            .map(|topic| &topic.name)
            .collect();
        for SavedGroup { id, offsets, .. } in own.iter().filter(|group| self.source.settings.wants_group(&group.id)) {
            let mut topics = offsets.iter().map(|offset| &offset.topic);
            if let Some(topic) = topics.find(|topic| copied.contains(topic) && !known.contains(&(id, topic))) {
                let message = format!(
                    "group {id} continues at its offsets in {topic} here, and the source has none. If they were deleted there so that \
                     it starts again, delete them here, too"
                );
                self.note_left_out(Holding::Offsets, Finding::new(Severity::Info, FindingKind::Group, id, &message));
            }
        }
        Ok(())
    }

    /// Filters the offsets of the source's groups down to the topics that this mirror has copied, and gives them the
    /// topic ids of the local copies.
    async fn in_local_topics(&self, client: &Client, groups: Vec<SourceGroup>) -> Result<Vec<SavedGroup>, String> {
        let image = self.mirrors.cluster.image();
        let used: BTreeSet<&str> =
            groups.iter().flat_map(|group| &group.offsets).map(|offset| offset.topic.as_str()).collect();
        let own = image.mirrors.topics_of(&self.mirror.name).map(|own| own.name.as_str());
        let names: Vec<&str> = own.filter(|name| used.contains(name)).collect();
        if names.is_empty() {
            return Ok(Vec::new());
        }

        // The ids are read after the offsets, so that none of those belongs to a topic that was created again.
        let (metadata, _) = internal::metadata(client, Some(&names)).await.map_err(|error| error.to_string())?;

        let mut saved_groups = Vec::new();
        for SourceGroup { id, origin, has_had_consumers, offsets } in groups {
            let mut saved_offsets = Vec::new();
            for offset in offsets {
                if let Some(source_topic) = metadata.topics.get(&offset.topic) {
                    saved_offsets.extend(in_local_topic(&image, source_topic, offset, has_had_consumers));
                }
            }
            if !saved_offsets.is_empty() {
                saved_groups.push(SavedGroup { id, share_origin: origin.map(i32::from), offsets: saved_offsets });
            }
        }
        Ok(saved_groups)
    }

    async fn store(&self, partition: i32, copied: Vec<SavedGroup>) {
        let request = GroupsRequest { partition, copied, ..GroupsRequest::default() };
        let Some(response) = ask(&self.mirrors.cluster, request).await else {
            return self.fail(format_args!("the leader of __consumer_offsets-{partition} does not answer"));
        };
        for id in &response.moved {
            let message = format!(
                "group {id} has been used here, so its own offsets stay, and those of the source are not copied over them. If that was only a \
                 test, delete the group here"
            );
            self.note(Severity::Info, FindingKind::Group, id, &message);
        }
        for id in &response.taken {
            let message = format!(
                "the offsets of group {id} are not copied, because a group of another type has that id here: delete that if nobody \
                 needs it, or leave the group out with --groups"
            );
            self.note(Severity::Blocking, FindingKind::Group, id, &message);
        }
    }
}

impl LocalRanges {
    /// Translates a group's offset on the source into its offset in this cluster, which is never beyond the copied
    /// records (mirror rule 9).
    fn copied_offset(&self, image: &Image, saved: &SavedOffset) -> Option<i64> {
        let topic = image.mirrors.topic(&saved.topic).filter(|topic| topic.uuid() == saved.topic_uuid())?;
        let range = self.ranges.get(&key(saved))?;
        let offset = topic.copied_offset(saved.partition, saved.offset, range.clone())?;
        debug_assert!(offset <= *range.end(), "a group would skip records (mirror rule 9)");
        Some(offset)
    }

    /// Reads the offset ranges of the partitions in which these groups have offsets, unless they are cached. After an
    /// error, the cache still has all ranges that could be read.
    async fn update(&mut self, mirrors: &Mirrors, groups: &[SavedGroup]) -> Result<(), String> {
        if self.since.is_none_or(|since| since.elapsed() >= MIRROR_STATE_INTERVAL) {
            self.ranges = HashMap::new();
            self.since = Some(Instant::now());
        }

        let mut unknown = BTreeSet::new();
        for saved in groups.iter().flat_map(|group| &group.offsets) {
            // An end that is too old would move the group back.
            if self.ranges.get(&key(saved)).is_none_or(|range| saved.offset > *range.end()) {
                self.ranges.remove(&key(saved));
                unknown.insert((key(saved), saved.topic.as_str()));
            }
        }
        if unknown.is_empty() {
            return Ok(());
        }

        let admin = match &self.client {
            Some(client) => client.admin(),
            None => self.client.insert(mirrors.cluster.own_client().await?).admin(),
        };
        let mut lookups = Vec::new();
        for &((_, partition), topic) in &unknown {
            lookups.push(OffsetQuery::new(topic, partition, StartFrom::Earliest));
            lookups.push(OffsetQuery::new(topic, partition, StartFrom::Latest));
        }
        let listed = admin.list_offsets_each(&lookups).await.map_err(|error| error.to_string())?;

        let mut result = Ok(());
        for ((key, _), ends) in unknown.into_iter().zip(listed.chunks(2)) {
            match (&ends[0], &ends[1]) {
                (Ok(start), Ok(end)) => {
                    self.ranges.insert(key, start.offset.min(end.offset)..=end.offset);
                }
                (Err(error), _) | (_, Err(error)) => result = Err(format!("in this cluster, {error}")),
            }
        }
        result
    }
}

/// Converts a group's offset on the source into an offset in the local copy of the topic. Returns `None` if the offset
/// is unset or this cluster lacks the partition. If consumers have joined the group, the result includes the copy's
/// partition count.
fn in_local_topic(
    image: &Image,
    source_topic: &Topic,
    source_offset: SourceOffset,
    has_had_consumers: bool,
) -> Option<SavedOffset> {
    let SourceOffset { topic, partition, offset, metadata, failed } = source_offset;
    let own = image.mirrors.topic(&source_topic.name)?;
    if !is_same_topic(own, source_topic.id) || offset < 0 || image.partition(own.uuid(), partition).is_none() {
        return None;
    }

    let partitions = i32::try_from(image.topic_by_id(own.uuid())?.partitions.len()).ok()?;
    Some(SavedOffset {
        topic_id: own.id.clone(),
        topic,
        partition,
        offset,
        leader_epoch: -1,
        metadata,
        queue: None,
        failed,
        partition_count: has_had_consumers.then_some(partitions),
    })
}

fn key(saved: &SavedOffset) -> (Uuid, i32) {
    (saved.topic_uuid(), saved.partition)
}
