//! `subscription pause`, `resume` and `delete`.

use highwater_client::admin::Admin;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

/// Arguments of `subscription pause` and `resume`.
#[derive(clap::Args, Clone, Debug)]
pub struct Names {
    #[command(flatten)]
    pub(crate) connect: Connect,
    /// Names of subscriptions.
    #[arg(value_name = "NAME", required = true)]
    pub(crate) names: Vec<String>,
    /// Print JSON, one object per subscription.
    #[arg(long)]
    json: bool,
}

/// Arguments of `subscription delete`.
#[derive(clap::Args, Clone, Debug)]
pub struct DeleteArguments {
    #[command(flatten)]
    pub(crate) names: Names,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
}

pub(super) async fn pause(names: Names) -> Result<(), Failure> {
    names.change("paused", Admin::pause_subscription).await
}

pub(super) async fn resume(names: Names) -> Result<(), Failure> {
    names.change("resumed", Admin::resume_subscription).await
}

pub(super) async fn delete(DeleteArguments { names, yes }: DeleteArguments) -> Result<(), Failure> {
    let noun = if names.names.len() == 1 { "subscription" } else { "subscriptions" };
    confirm::destruction(&format!("delete the {noun} {} with all offsets", names.names.join(", ")), yes)?;
    names.change("deleted", Admin::delete_subscription).await
}

impl Names {
    async fn change(
        &self,
        result: &str,
        change: impl AsyncFn(&Admin, &str) -> highwater_client::Result<()>,
    ) -> Result<(), Failure> {
        let admin = self.connect.client().await?.admin();
        for name in &self.names {
            change(&admin, name).await?;
            let object = json!({ "subscription": name, "result": result });
            output::changed(self.json, &object, &format!("{result} subscription {}", output::escaped(name)))?;
        }
        Ok(())
    }
}
