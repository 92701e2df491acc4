//! The backups in the bucket. The console only lists them: a restore may take hours.

use highwater_common::json::backups;

use super::{Answer, Caller, Json};

pub(super) async fn list(caller: Caller) -> Answer {
    let report = caller.client().await?.admin().list_backups().await?;
    Ok(Json(backups::listing(&report)))
}
