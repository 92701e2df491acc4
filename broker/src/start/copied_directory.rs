//! Notices that the data directory is a copy. Its original may have given out ids since, which running clients still use.
//!
//! One file holds the time at which the file system created it. A copy of that file has another. A snapshot of the whole disk has
//! not, and some file systems do not tell. Then the operator writes something else into the file.

use std::fs::File;
use std::io::{self, Read};
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::time::UNIX_EPOCH;

use highwater_core::controller::backup::UsedIds;
use highwater_core::controller::restore::Step;
use highwater_features::backup::make_step;
use highwater_features::server::Server;
use highwater_services::base::limits::CONTROLLER_CHECK;
use highwater_services::base::random;

const FILE: &str = "created";

/// Makes the cluster skip producer ids and schema ids if the data directory is a copy, because the original may have
/// allocated them since. Call this before clients can connect.
pub(super) async fn skip_ids_if_copied(server: &Arc<Server>) {
    if let Err(error) = check(server).await {
        tracing::debug!(%error, "cannot tell whether the data directory is a copy");
    }
}

async fn check(server: &Arc<Server>) -> io::Result<()> {
    let path = server.config().dir.join(FILE);
    let mut file = File::options().read(true).write(true).create(true).truncate(false).open(path)?;
    let created = file.metadata()?.created().unwrap_or(UNIX_EPOCH).duration_since(UNIX_EPOCH).unwrap_or_default();
    let created = format!("{:020}\n", created.as_nanos());
    let mut noted = Vec::new();
    (&mut file).take(created.len() as u64).read_to_end(&mut noted)?;
    if noted == created.as_bytes() {
        return Ok(());
    }

    // The ids come first, so that a crash in between skips them twice, and not never.
    if !noted.is_empty() {
        tracing::info!("the data directory is a copy; skipping the ids that its original may have given out");
        while make_step(server.backups(), Step::skip_ids(UsedIds::default(), random())).await.is_err() {
            tokio::time::sleep(CONTROLLER_CHECK).await;
        }
    }
    file.write_all_at(created.as_bytes(), 0)
}
