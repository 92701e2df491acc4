//! `highwater doctor`: takes the steps that a client takes, one by one, and says where it fails and what to change.
//!
//! It changes nothing in the cluster. So it never lets Metadata create a topic, never joins a group, and sends FindCoordinator,
//! which creates `__consumer_offsets`, only when it knows that there is a coordinator.

mod address;
mod brokers;
mod bucket;
mod finding;
mod group;
mod rebalances;
mod share_group;
mod topic;

use std::time::Duration;

use futures_util::future::join_all;
use highwater_client::ClientBuilder;
use highwater_client::internal::{ClientBuilderExt, Prober};
use highwater_common::{units, wording};

use self::finding::{Check, Finding, Outcome};
use crate::connect::Connect;
use crate::failure::Failure;
use crate::{acl, output};

/// Arguments of `doctor`.
#[derive(clap::Args, Clone, Debug)]
pub struct DoctorArguments {
    #[command(flatten)]
    connect: Connect,
    /// Check that this topic can be read: its leaders, the right to read it, and its offsets.
    #[arg(short, long, value_name = "TOPIC", value_parser = name)]
    topic: Option<String>,
    /// Check that this group can be used: its coordinator, the right to use it, its members and offsets.
    #[arg(short, long, value_name = "GROUP", value_parser = name)]
    group: Option<String>,
    /// Wait this long for each answer.
    #[arg(long, value_name = "DURATION", default_value = "5s", value_parser = units::duration)]
    timeout: Duration,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

fn name(text: &str) -> Result<String, String> {
    if text.is_empty() { Err("the name is empty".to_owned()) } else { Ok(text.to_owned()) }
}

/// Runs `doctor`.
pub(crate) async fn run(arguments: DoctorArguments) -> Result<(), Failure> {
    let builder = arguments.connect.builder()?.connect_timeout(arguments.timeout).request_timeout(arguments.timeout);
    let findings = examine(&builder.clone().prober()?, builder, &arguments).await;
    let problems = findings.iter().filter(|finding| finding.outcome == Outcome::Problem).count();
    if arguments.json {
        output::object(&serde_json::json!({ "is_healthy": problems == 0, "steps": findings }))?;
    } else {
        findings.iter().try_for_each(|finding| output::line(&finding.to_string()))?;
    }
    match problems {
        0 => Ok(()),
        count => Err(Failure::Unhealthy(format!("found {}", wording::count(count, "problem")))),
    }
}

async fn examine(prober: &Prober, builder: ClientBuilder, arguments: &DoctorArguments) -> Vec<Finding> {
    let attempts = prober.bootstrap().iter().map(|address| address::reach(prober, address, arguments.timeout));
    let (findings, reached): (Vec<_>, Vec<_>) = join_all(attempts).await.into_iter().unzip();
    let mut findings = findings.concat();
    let reached: Vec<_> = reached.into_iter().flatten().collect();
    let Some(first) = reached.first() else { return findings };
    // One bootstrap address is enough for a client.
    for finding in findings.iter_mut().filter(|finding| finding.outcome == Outcome::Problem) {
        finding.outcome = Outcome::Warning;
    }
    findings.extend(brokers::one_cluster(&reached));
    let brokers = brokers::advertised(prober, first, arguments.timeout, &mut findings).await;
    findings.extend(brokers::versions(first, &brokers).await);
    let logs = match &arguments.topic {
        Some(topic) => topic::examine(prober, first, &brokers, topic, &mut findings).await,
        None => topic::Logs::new(),
    };
    if let Some(group) = &arguments.group {
        match group::coordinator(prober, first, &brokers, group).await {
            Ok(found) => {
                findings.push(found);
                findings.extend(group::examine(builder, group, arguments.topic.as_deref(), &logs).await);
            }
            Err(missing) => findings.push(missing),
        }
    }
    // Last, because a silent controller lets these requests time out, which closes their connections.
    findings.extend(brokers::memory(&brokers).await);
    findings.push(brokers::clock(first).await);
    findings
}

/// Returns the finding for a client that is not authorized to consume from a resource, such as `topic:orders`.
fn denied(prober: &Prober, resource: &str) -> Finding {
    let user = prober.user().filter(|user| !user.is_empty());
    let access = format!("{} consume {}", acl::quoted(user.unwrap_or("USER")), acl::quoted(resource));
    Finding::problem(Check::Rights, format!("{} may not consume from {resource}", user.unwrap_or("this client")))
        .advice(format!("Ask an administrator to run `highwater acl why {access}` and, if no ACL denies it, `highwater acl allow {access}`"))
}
