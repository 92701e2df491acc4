//! Moves groups back whose offsets lie beyond the end of a recovered partition. They would skip the records that get these offsets next.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::admin::{Admin, LiveGroups};
use highwater_client::{Result, TopicPartition};
use highwater_common::silence::ANSWER_TIMEOUT;

/// The offsets at which recovered partitions continue.
pub(super) type Ends = BTreeMap<TopicPartition, i64>;

/// The state for rewinding consumer groups after a recovery: the partitions' new end offsets, and the failures already
/// printed, so that a second pass does not repeat them.
pub(super) struct Rewind {
    ends: Ends,
    printed: BTreeSet<String>,
}

impl Rewind {
    pub(super) fn to(ends: Ends) -> Self {
        Self { ends, printed: BTreeSet::new() }
    }

    /// Rewinds every consumer group whose committed offset is beyond the end of a recovered partition. A failure must
    /// not hold up the recovery, so it only prints what the operator still has to do.
    pub(super) async fn move_groups(&mut self, admin: &Admin) {
        if self.ends.is_empty() {
            return;
        }

        let advice = "A group that had read lost records skips new ones: see `highwater group lag`, and move it back to the \
                  offset of the plan with `highwater group reset`";
        let listed = admin.list_live_groups(ANSWER_TIMEOUT).await;
        let listed = listed.unwrap_or_else(|error| LiveGroups { groups: Vec::new(), missing: vec![error] });
        if let Some(error) = listed.missing.first() {
            self.print_once(format!("Some groups are not checked ({error}). {advice}"));
        }
        for group in listed.groups.iter().filter(|group| !group.is_share_group()) {
            if let Err(error) = rewind(admin, &group.group, &self.ends).await {
                self.print_once(format!("Group {:?} is not moved back ({error}). {advice}", group.group));
            }
        }
    }

    fn print_once(&mut self, text: String) {
        if self.printed.insert(text.clone()) {
            eprintln!("{text}");
        }
    }
}

async fn rewind(admin: &Admin, group: &str, ends: &Ends) -> Result<()> {
    let mut moved = Vec::new();
    for mut committed in admin.group_offsets(group).await? {
        let end = ends.get(&TopicPartition::new(committed.topic.clone(), committed.partition));
        if let Some(&end) = end.filter(|end| **end < committed.offset) {
            committed.offset = end;
            moved.push(committed);
        }
    }
    if moved.is_empty() {
        return Ok(());
    }

    admin.alter_group_offsets(group, &moved).await?;
    for to in moved {
        eprintln!(
            "group {group:?} had read lost records of {}-{}, and continues at offset {}",
            to.topic, to.partition, to.offset
        );
    }
    Ok(())
}
