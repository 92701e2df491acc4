//! `group describe`: shows the members of a group, their partitions, and the group's latest rebalances.

use std::collections::BTreeMap;

use highwater_client::admin::{GroupDescription, MemberDescription, RebalanceHistory};
use highwater_common::json::status::{GroupStatus, MemberStatus, RebalanceHistoryStatus};
use serde::Serialize;

use super::rebalances;
use crate::connect::Connect;
use crate::failure::Failure;
use crate::names::GroupName;
use crate::output;

/// Arguments of `group describe`.
#[derive(clap::Args, Clone, Debug)]
pub struct DescribeArguments {
    #[command(flatten)]
    pub(crate) connect: Connect,
    #[command(flatten)]
    pub(crate) group: GroupName,
    /// Print a JSON object.
    #[arg(long)]
    json: bool,
}

/// The output of `group describe --json`.
#[derive(Serialize)]
struct GroupObject<'a> {
    group: &'a str,
    #[serde(flatten)]
    status: GroupStatus,
    r#type: &'a str,
    protocol_type: &'a str,
    protocol: &'a str,
    epoch: Option<i32>,
    assignment_epoch: Option<i32>,
    members: Vec<MemberObject<'a>>,
    rebalances: Option<RebalanceHistoryStatus>,
}

impl<'a> GroupObject<'a> {
    fn new(group: &'a GroupDescription, history: Option<&RebalanceHistory>) -> Self {
        let (epoch, assignment_epoch) = group.epochs.map(|epochs| (epochs.group, epochs.assignment)).unzip();
        Self {
            group: &group.group,
            status: group.into(),
            r#type: group.kind.name(),
            protocol_type: &group.protocol_type,
            protocol: &group.protocol,
            epoch,
            assignment_epoch,
            members: group.members.iter().map(Into::into).collect(),
            rebalances: history.map(Into::into),
        }
    }
}

#[derive(Serialize)]
struct MemberObject<'a> {
    member: &'a str,
    #[serde(flatten)]
    status: MemberStatus,
    partitions: BTreeMap<String, Vec<i32>>,
    epoch: Option<i32>,
    target: Option<BTreeMap<String, Vec<i32>>>,
}

impl<'a> From<&'a MemberDescription> for MemberObject<'a> {
    fn from(member: &'a MemberDescription) -> Self {
        let target = member.target.as_ref();
        Self {
            member: &member.member,
            status: member.into(),
            partitions: member.partitions.iter().cloned().collect(),
            epoch: target.map(|target| target.epoch),
            target: target.map(|target| target.partitions.iter().cloned().collect()),
        }
    }
}

/// Runs `group describe`.
pub(super) async fn run(arguments: DescribeArguments) -> Result<(), Failure> {
    let admin = arguments.connect.client().await?.admin();
    let group = admin.describe_group(arguments.group.get()).await?;
    let history = rebalances::load(&admin, &group).await;
    if arguments.json {
        return output::object(&GroupObject::new(&group, history.as_ref()));
    }
    let protocol = if group.protocol.is_empty() { String::new() } else { format!(", {}", group.protocol) };
    let epochs = group.epochs.map(|epochs| format!(", epoch {}, assigned {}", epochs.group, epochs.assignment));
    output::line(&output::escaped(&format!(
        "{}: {}, {}{protocol}{}, coordinated by node {}",
        group.group,
        group.state,
        group.kind,
        epochs.unwrap_or_default(),
        group.coordinator
    )))?;
    let has_targets = group.epochs.is_some() && !group.is_share_group();
    let rows: Vec<_> = group
        .members
        .into_iter()
        .map(|member| {
            let instance = member.instance.unwrap_or_default();
            let mut row = vec![member.member, instance, member.client, member.host, listed(&member.partitions)];
            if let Some(target) = member.target {
                row.extend([target.epoch.to_string(), listed(&target.partitions)]);
            }
            row
        })
        .collect();
    let names = ["MEMBER", "INSTANCE", "CLIENT", "HOST", "PARTITIONS", "EPOCH", "TARGET"];
    output::table(if has_targets { &names } else { &names[..5] }, &rows)?;
    history.as_ref().map_or(Ok(()), rebalances::print)
}

fn listed(partitions: &[(String, Vec<i32>)]) -> String {
    let each = partitions.iter().map(|(topic, numbers)| format!("{topic}[{}]", output::numbers(numbers)));
    each.collect::<Vec<_>>().join(" ")
}
