//! Records that queues have given up without a dead-letter topic. They are warnings: failed jobs must not hold up a
//! rolling restart.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use highwater_client::admin::Admin;
use highwater_text::terminal::escaped;
use tokio::time::timeout;

use super::LISTS_WITHIN;
use crate::dead_letters::{MirroredTopics, failed_count, without_deleted};
use crate::silence::ANSWER_TIMEOUT;
use crate::wording;

/// The most groups that are named.
const NAMED: usize = 10;

/// Returns a sentence for each group that keeps failed records, as far as the client may see them.
pub(super) async fn warnings(admin: &Admin, nodes: Vec<i32>) -> Vec<String> {
    let (answers, mirrored) = tokio::join!(
        join_all(nodes.into_iter().map(|node| timeout(ANSWER_TIMEOUT, admin.failed_records_on(node)))),
        timeout(LISTS_WITHIN, MirroredTopics::describe(admin)),
    );
    let mut failed: Vec<_> = answers.into_iter().flatten().flatten().flatten().collect();
    // The subscription's own warning is about these.
    failed.retain(|range| !range.is_blocking);
    // The health of a mirror's source reports these.
    if let Ok(Ok(mirrored)) = mirrored {
        failed.retain(|range| mirrored.mirror_of(range).is_none());
    }

    let mut by_group: BTreeMap<String, i64> = BTreeMap::new();
    for range in without_deleted(admin, failed).await {
        *by_group.entry(range.group.clone()).or_default() += failed_count(&range);
    }

    let mut warnings = Vec::new();
    for (group, records) in by_group.iter().take(NAMED) {
        let group = escaped(group);
        let letters = wording::count(*records, "dead letter");
        warnings.push(format!(
            "group {group} has {letters}: see `highwater dead-letter list {group}`, then run `highwater dead-letter \
             resend {group}` before retention deletes their records, or `highwater dead-letter discard {group}`"
        ));
    }
    if by_group.len() > NAMED {
        let more = wording::count(by_group.len() - NAMED, "more group");
        warnings.push(format!("there are dead letters in {more}, which health names once these have none"));
    }
    warnings
}
