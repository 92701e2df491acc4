//! The backups in the bucket. The console only lists them: a restore may take hours.

use highwater_common::json::status::BackupListing;

use super::{Answer, Caller, answer};

pub(super) async fn list(caller: Caller) -> Answer<BackupListing> {
    let report = caller.client().await?.admin().list_backups().await?;
    answer(BackupListing::from(&report))
}
