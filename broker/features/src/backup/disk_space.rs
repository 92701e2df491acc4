//! Checks that a restore fits the disks before it begins. Its leaders check again with each block.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use highwater_common::units::human_size;
use highwater_core::controller::image::Image;
use highwater_node::peer::backups::TaskRequest;
use highwater_protocol::error_code::ErrorCode;
use highwater_services::prefix_limits::check_growth;

use super::partitions::Survey;
use super::{Rejection, Restore, tasks};

impl Restore {
    /// Checks that a single restored topic fits into the disk limits of its name prefixes.
    pub(super) async fn check_limits(&self, survey: &Survey, after: &Image, topic: &str) -> Result<(), Rejection> {
        let mut total = 0;
        for ((topic_id, index), bytes) in survey.downloads() {
            if let Some(partition) = after.partition(topic_id, index) {
                total += bytes * partition.replicas.len() as u64;
            }
        }
        check_growth(&self.backups.cluster, &[(topic, total)]).await
    }

    /// Checks that each node has enough free disk space for the restored records. `after` is the metadata image with
    /// the replicas where they will be after the restore.
    pub(super) async fn check_disk_space(&self, survey: &Survey, after: &Image) -> Result<(), Rejection> {
        let mut needed: BTreeMap<i32, u64> = BTreeMap::new();
        for ((topic_id, index), bytes) in survey.downloads() {
            for node_id in after.partition(topic_id, index).into_iter().flat_map(|partition| partition.nodes()) {
                *needed.entry(node_id).or_default() += bytes;
            }
        }

        let questions: Vec<_> =
            needed.keys().map(|node_id| tasks::ask(&self.backups.cluster, *node_id, TaskRequest::default())).collect();
        let answers = join_all(questions).await;
        let mut short = Vec::new();
        for ((node_id, bytes), answer) in needed.into_iter().zip(answers) {
            if let Some(free_bytes) = answer.map(|answer| answer.free_bytes)
                && free_bytes < bytes
            {
                short.push(format!(
                    "node {node_id} needs {} and can spare {}",
                    human_size(bytes.cast_signed()),
                    human_size(free_bytes.cast_signed())
                ));
            }
        }

        if short.is_empty() {
            return Ok(());
        }
        let advice = "Free or add disk space, or restore into another cluster with the same bucket";
        Err(Rejection::new(
            ErrorCode::PolicyViolation,
            format!("the records do not fit: {}. {advice}", short.join(", ")),
        ))
    }
}
