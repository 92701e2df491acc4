//! Moves groups back whose offsets lie beyond the end of a recovered partition. They would skip the records that get these offsets next.

use std::collections::BTreeMap;

use highwater_client::admin::{Admin, LiveGroups};
use highwater_client::{Result, TopicPartition};
use highwater_common::silence::ANSWER_TIMEOUT;

/// The offsets at which recovered partitions continue.
pub(super) type Ends = BTreeMap<TopicPartition, i64>;

/// Moves all consumer groups back that are ahead. The partitions are recovered by now, so a failure only says what is left to do.
pub(super) async fn rewind_groups(admin: &Admin, ends: &Ends) {
    if ends.is_empty() {
        return;
    }
    let advice = "A group that had read lost records skips new ones: see `highwater group lag`, and move it back to the \
                  offset of the plan with `highwater group reset`";
    let listed = admin.list_live_groups(ANSWER_TIMEOUT).await;
    let listed = listed.unwrap_or_else(|error| LiveGroups { groups: Vec::new(), missing: vec![error] });
    if let Some(error) = listed.missing.first() {
        eprintln!("Some groups are not checked ({error}). {advice}");
    }
    for group in listed.groups.iter().filter(|group| !group.is_share_group()) {
        if let Err(error) = rewind(admin, &group.group, ends).await {
            eprintln!("Group {:?} is not moved back ({error}). {advice}", group.group);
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
