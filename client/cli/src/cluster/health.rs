//! `cluster health`: prints the problems of a cluster, one line for each cause, and waits for them to pass.

use std::time::{Duration, Instant};

use highwater_common::health::{self, Health};
use highwater_common::json::status::DiskStatus;
use highwater_common::{units, wording};
use highwater_protocol::node_fault::HEALTH_CLIENT_ID;
use serde::Serialize;

use crate::connect::Connect;
use crate::failure::Failure;
use crate::output;

const CHECK_INTERVAL: Duration = Duration::from_millis(200);

/// Arguments of `cluster health`.
#[derive(clap::Args, Clone, Debug)]
pub struct HealthArguments {
    #[command(flatten)]
    connect: Connect,
    /// Wait up to this long for the cluster to become healthy, as in 60 or 60s.
    #[arg(long, value_name = "DURATION", default_value = "0", value_parser = units::duration)]
    wait: Duration,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// The output of `cluster health --json`.
#[derive(Serialize)]
struct HealthObject<'a> {
    is_healthy: bool,
    /// One line for each problem.
    troubles: &'a [String],
    warnings: &'a [String],
    disks: &'a [DiskStatus],
}

/// Runs `cluster health`.
pub(super) async fn run(arguments: HealthArguments) -> Result<(), Failure> {
    let started = Instant::now();
    let mut health = check(&arguments.connect).await?;
    while !health.problems.is_empty() && started.elapsed() < arguments.wait {
        tokio::time::sleep(CHECK_INTERVAL).await;
        health = check(&arguments.connect).await?;
    }
    let problems: Vec<String> = health.problems.iter().map(ToString::to_string).collect();
    if arguments.json {
        let is_healthy = problems.is_empty();
        output::object(&HealthObject {
            is_healthy,
            troubles: &problems,
            warnings: &health.warnings,
            disks: &health.disks,
        })?;
    } else {
        output::line(&if problems.is_empty() { "healthy".to_owned() } else { problems.join("\n") })?;
        health.warnings.iter().for_each(|warning| eprintln!("{warning}"));
    }
    match problems.len() {
        0 => Ok(()),
        count => Err(Failure::Unhealthy(format!("the cluster has {}", wording::count(count, "problem")))),
    }
}

/// Checks the cluster's health. An unreachable cluster is reported as unhealthy, while invalid arguments are an error.
async fn check(connect: &Connect) -> Result<Health, Failure> {
    match connect.client_with_id(HEALTH_CLIENT_ID).await {
        Ok(client) => Ok(health::check(&client).await),
        Err(Failure::Error(reason) | Failure::TimedOut(reason)) => Ok(Health::unreachable(reason)),
        Err(failure) => Err(failure),
    }
}
