//! Prefixes that are near their limits. These are only warnings, so that a team cannot hold up a rollout.

use highwater_client::admin::{Admin, PrefixLimit};
use highwater_protocol::limit::Amount;
use tokio::time::timeout;

use crate::prefix_limits;
use crate::silence::ANSWER_TIMEOUT;

/// Returns warnings about the cluster's prefix limits. There are none for Apache Kafka and older releases, which have
/// no such limits.
pub(super) async fn warnings(admin: &Admin) -> Vec<String> {
    let Ok(Ok(limits)) = timeout(ANSWER_TIMEOUT, admin.list_limits(None)).await else { return Vec::new() };
    limits.iter().filter_map(warning).collect()
}

fn warning(limit: &PrefixLimit) -> Option<String> {
    prefix_limits::warning(&limit.prefix, Amount::from_name(&limit.name)?, limit.used?, limit.value.parse().ok()?)
}
