//! `highwater backup now` and `highwater backup verify`. Both check the bucket: a backup that lacks its older objects is none.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use highwater_common::wording::count;
use highwater_core::controller::image::Image;
use highwater_core::controller::requests;
use highwater_core::controller::topics::is_internal;
use highwater_node::peer::backups::{CLUSTER_STATE, TaskKind, TaskReport};

use super::report::{Report, ReportedTopic};
use super::tasks::{Reports, Task, all_partitions, name_of};
use super::{Rejection, Restore, ask_controller, invalid, is_copy_disabled};

impl Restore {
    /// Runs a backup or verification task on the whole cluster, and reports what the bucket still lacks afterwards.
    pub async fn verify(&self, kind: TaskKind) -> Result<Report, Rejection> {
        let backups = &self.backups;
        // Without a controller, the partitions can still be backed up. The report then names the rest.
        if backups.cluster.node().controller_node().is_some() {
            ask_controller(&backups.cluster, requests::no_change()).await?;
        }
        let image = backups.cluster.image();
        let has_backups = backups.cluster.node().remote_config().backup_ms.is_some();
        if kind == TaskKind::BackUp && !has_backups {
            return Err(invalid(
                "backups are off: run `highwater cluster config --set remote.backup.ms=60000` first".to_owned(),
            ));
        }
        if image.is_restoring() {
            return Err(invalid(format!(
                "the cluster is only half restored: first run `highwater restore {}` again",
                image.restore.source()
            )));
        }
        self.wait_for_own_folder().await?;
        if self.is_dry_run {
            return Ok(Report::default());
        }

        let mut reports = Task::new(kind).run(&backups.cluster, all_partitions(&image)).await;
        self.upload_again(&image, &mut reports).await;
        // The state comes last, because it notes how far each partition is.
        if has_backups {
            reports.extend(Task::new(kind).run(&backups.cluster, vec![TaskReport::new(CLUSTER_STATE)]).await);
        }

        let mut report = findings(&image, &reports);
        self.report_topics(&image, &reports, &mut report);
        Ok(report)
    }

    /// Makes all replicas upload the objects that are missing from the bucket, if they still have the files, and
    /// updates `reports`.
    async fn upload_again(&self, image: &Image, reports: &mut Reports) {
        let backups = &self.backups;
        let harmed: Vec<TaskReport> = reports.values().filter(|report| !report.lost.is_empty()).cloned().collect();
        let mut by_node: BTreeMap<i32, Vec<TaskReport>> = BTreeMap::new();
        for report in &harmed {
            let (topic_id, index) = report.id();
            for node_id in image.partition(topic_id, index).into_iter().flat_map(|partition| partition.nodes()) {
                by_node.entry(node_id).or_default().push(report.clone());
            }
        }

        let mut uploads = Vec::new();
        for (node_id, partitions) in by_node {
            uploads.push(
                Task { node_id: Some(node_id), ..Task::new(TaskKind::UploadAgain) }.run(&backups.cluster, partitions),
            );
        }
        let uploads = join_all(uploads).await;

        for (id, after) in Task::new(TaskKind::Verify).run(&backups.cluster, harmed).await {
            let Some(report) = reports.get_mut(&id) else { continue };
            report.obstacle = after.obstacle;
            if !after.is_done {
                continue;
            }
            report.replaced += report.lost_objects.saturating_sub(after.lost_objects);
            report.lost_objects = after.lost_objects;
            report.lost = after.lost;
            // A replica that has not answered, or whose upload has failed, may have the rest.
            if !report.lost.is_empty() {
                report.obstacle = uploads.iter().find_map(|of_node| of_node.get(&id)?.obstacle.clone());
            }
        }
    }

    fn report_topics(&self, image: &Image, reports: &Reports, report: &mut Report) {
        let mut disabled = Vec::new();
        for topic in image.topics().filter(|topic| !is_internal(&topic.name)) {
            if is_copy_disabled(&self.backups, image, &topic.name) {
                disabled.push(topic.name.clone());
                continue;
            }

            let partitions = || reports.range((topic.id, 0)..=(topic.id, i32::MAX)).map(|(_, partition)| partition);
            report.topics.push(ReportedTopic {
                cluster_id: image.cluster_id.as_bytes().to_vec(),
                id: topic.id.as_bytes().to_vec(),
                name: topic.name.clone(),
                partitions: topic.partitions.len() as u32,
                bytes: Some(partitions().map(|partition| partition.bytes).sum()),
                saved_at: partitions().map(|partition| partition.reach.map(|reach| reach.complete_at)).min().flatten(),
                ..ReportedTopic::default()
            });
        }
        report.warn_about("no_backup", "These have remote.log.copy.disable=true, and get no backup", disabled);
        if self.backups.cluster.node().remote_config().backup_ms.is_none() {
            report.warn("backups_off", "Backups are off, so the bucket has only the old records of tiered topics");
        }
    }
}

fn findings(image: &Image, reports: &Reports) -> Report {
    let mut repaired = Vec::new();
    let mut lost = Vec::new();
    let mut unfinished = Vec::new();
    for (id, partition) in reports {
        let name = name_of(image, *id);
        if partition.replaced > 0 {
            repaired.push(format!("{name}: {}", count(partition.replaced, "object")));
        }
        match &partition.obstacle {
            Some(why) if partition.lost.is_empty() => unfinished.push(format!("{name}: {why}")),
            Some(why) => {
                unfinished.push(format!("{name} lacks {}, and {why}", count(partition.lost_objects, "object")))
            }
            None => {
                lost.extend(partition.lost.iter().map(|range| format!("{name}: {} to {}", range.first, range.next - 1)))
            }
        }
    }

    repaired.sort();
    unfinished.sort();

    let mut report = Report::default();
    report.warn_about("repaired", "These were gone or damaged, and were uploaded again from the disks", repaired);
    let message = "Neither the bucket nor a disk has these offsets. Put their objects back from a copy of the bucket. Otherwise save the \
                   records before them, and run `highwater topic trim TOPIC --partitions NUMBER --offset NEXT`, where \
                   NEXT is one more than the last lost offset. `highwater cluster health` names such an object";
    report.warn_about("missing_objects", message, lost);
    report.warn_about("unfinished", "These could not be finished. Remove the cause, and run this again", unfinished);
    report
}
