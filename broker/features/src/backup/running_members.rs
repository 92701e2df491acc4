//! Warns of consumers that run while their group gets its offsets back. Kafka's protocol cannot make them ask for those again.

use std::collections::BTreeSet;

use highwater_client::admin::GroupState;
use highwater_core::group::SavedGroup;
use highwater_core::internal_topics::OFFSETS_TOPIC;

use super::Restore;
use super::limits::MEMBER_CHECK_TIME;
use super::report::Report;

impl Restore {
    /// Warns of restored consumer groups that have running members. The warning lists the restored offsets, because a
    /// member's next commit overwrites them.
    pub(super) async fn report_running_members(&self, groups: &[SavedGroup], report: &mut Report) {
        if groups.is_empty() || self.backups.cluster.image().topic(OFFSETS_TOPIC).is_none() {
            return;
        }
        let running = self.groups_with_members().await;

        let mut offsets = Vec::new();
        for group in groups.iter().filter(|group| group.share_origin.is_none()) {
            if running.as_ref().is_some_and(|running| !running.contains(&group.id)) {
                continue;
            }
            for saved in group.offsets.iter().filter(|saved| saved.offset >= 0) {
                offsets.push(format!(
                    "{} --topic {} --partitions {} --to {}",
                    group.id, saved.topic, saved.partition, saved.offset
                ));
            }
        }
        let have = if running.is_some() { "have" } else { "may have" };
        let message = format!(
            "These groups {have} running members, which keep their own positions, and so may repeat or skip records. Stop them before \
             the restore. If it is too late for that, stop them, run `highwater group reset` with each of these lines, and start them"
        );
        report.warn_about("running_members", &message, offsets);
    }

    /// Returns the ids of the groups that have members, or `None` unless all coordinators answer.
    async fn groups_with_members(&self) -> Option<BTreeSet<String>> {
        let client = self.backups.cluster.own_client().await.ok()?;
        let mut listed = client.admin().list_live_groups(MEMBER_CHECK_TIME).await.ok()?;
        listed.groups.retain(|group| !matches!(group.state, GroupState::Empty | GroupState::Dead));
        listed.missing.is_empty().then(|| listed.groups.into_iter().map(|group| group.group).collect())
    }
}
