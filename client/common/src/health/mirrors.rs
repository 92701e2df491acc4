//! Mirrors that do not keep up. They are warnings: a broken source must not hold up a rolling restart.

use highwater_client::admin::Admin;
use highwater_text::terminal::escaped;
use tokio::time::timeout;

use super::LISTS_WITHIN;
use crate::mirror;

/// Returns a warning for each problem of a mirror. There are none for Apache Kafka and older releases, which have no
/// mirrors.
pub(super) async fn warnings(admin: &Admin) -> Vec<String> {
    let mirrors = timeout(LISTS_WITHIN, admin.describe_mirrors()).await.into_iter().flatten().flatten();
    let warnings = mirrors.flat_map(|mirror| mirror::warnings(&mirror).into_iter().chain(mirror::blocked(&mirror)));
    warnings.map(|text| escaped(&text)).collect()
}
