//! `cluster unregister`: removes a broker that will not return.

use highwater_common::units;
use serde_json::json;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::{confirm, output};

/// Arguments of `cluster unregister`.
#[derive(clap::Args, Clone, Debug)]
pub struct UnregisterArguments {
    #[command(flatten)]
    connect: Connect,
    /// Id of the node. It must have stopped, and host no replicas.
    #[arg(value_parser = units::number::<i32>(0))]
    broker: i32,
    /// Skip the confirmation prompt.
    #[arg(short, long)]
    yes: bool,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs `cluster unregister`.
pub(super) async fn run(arguments: UnregisterArguments) -> Result<(), Failure> {
    let broker = arguments.broker;
    confirm::destruction(&format!("remove node {broker} from the cluster"), arguments.yes)?;
    arguments.connect.client().await?.admin().unregister_broker(broker).await?;
    let object = json!({ "broker": broker, "result": "unregistered" });
    output::changed(arguments.json, &object, &format!("unregistered node {broker}"))
}
