//! Mirrors. The console only shows them: their changes need files of the operator, or wait for minutes.

use highwater_common::json::console::{MirrorDetails, MirrorList};

use super::{Answer, Caller, Query, answer, required};

pub(super) async fn list(caller: Caller) -> Answer<MirrorList> {
    let mirrors = caller.client().await?.admin().describe_mirrors().await?;
    answer(MirrorList::new(&mirrors))
}

pub(super) async fn describe(caller: Caller, query: Query) -> Answer<MirrorDetails> {
    let mirror = caller.client().await?.admin().describe_mirror(required(&query, "name")?).await?;
    answer(MirrorDetails::from(&mirror))
}
