//! `cluster dismiss`: ends the findings that health keeps after a restore or a promotion.

use serde_json::json;

use super::ClusterArguments;
use crate::failure::Failure;
use crate::output;

/// Runs `cluster dismiss`.
pub(super) async fn run(arguments: ClusterArguments) -> Result<(), Failure> {
    arguments.connect.client().await?.admin().dismiss_findings().await?;
    output::changed(
        arguments.json,
        &json!({ "result": "dismissed" }),
        "dismissed the findings of restores and promotions",
    )
}
