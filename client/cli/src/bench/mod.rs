//! `highwater bench`: load generators that cost little themselves, and latencies that include waiting.

mod consume;
mod e2e;
mod produce;
mod report;
mod topic;
mod wire;

use highwater_client::Client;
use highwater_client::internal::{self, Target};
use highwater_protocol::message::DescribeNodesRequest;

use crate::confirm;
use crate::connect::Connect;
use crate::failure::Failure;

/// Benchmarks.
#[derive(clap::Subcommand, Clone, Debug)]
pub enum Bench {
    /// Measure writing.
    Produce(produce::ProduceArguments),
    /// Measure reading.
    Consume(consume::ConsumeArguments),
    /// Measure the time from sending a record to reading it.
    E2e(e2e::E2eArguments),
}

/// Runs a benchmark.
pub(crate) fn run(bench: &Bench) -> Result<(), Failure> {
    match bench {
        Bench::Produce(arguments) => produce::run(arguments),
        Bench::Consume(arguments) => consume::run(arguments),
        Bench::E2e(arguments) => e2e::run(arguments),
    }
}

/// Connects to the cluster to be measured, and warns if the node that answers is an unoptimized build.
async fn connect_and_check_build(connect: &Connect) -> Result<Client, Failure> {
    let client = connect.client().await?;

    // Every client may send this request. It fails with Apache Kafka, which can be measured too.
    let request = |_| DescribeNodesRequest { only_http_port: true, ..Default::default() };
    let response = internal::call(&client, Target::Any, i16::MAX, request).await;
    if response.is_ok_and(|node| node.is_unoptimized) {
        let warning = "the cluster runs an unoptimized build, which is several times slower; measure a release build";
        confirm::warn(&[warning.to_owned()]);
    }
    Ok(client)
}
