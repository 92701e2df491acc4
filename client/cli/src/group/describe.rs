//! `group describe`: shows the members of a group and their partitions.

use serde_json::json;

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

/// Runs `group describe`.
pub(super) async fn run(arguments: DescribeArguments) -> Result<(), Failure> {
    let group = arguments.connect.client().await?.admin().describe_group(arguments.group.get()).await?;
    if arguments.json {
        let members: Vec<_> = group
            .members
            .iter()
            .map(|member| {
                let target = member.target.as_ref();
                json!({
                    "member": member.member, "instance": member.instance, "client": member.client,
                    "host": member.host, "partitions": by_topic(&member.partitions),
                    "epoch": target.map(|target| target.epoch),
                    "target": target.map(|target| by_topic(&target.partitions)),
                })
            })
            .collect();
        return output::object(&json!({
            "group": group.group, "state": group.state, "type": group.kind, "protocol_type": group.protocol_type,
            "protocol": group.protocol, "epoch": group.epochs.map(|(epoch, _)| epoch),
            "assignment_epoch": group.epochs.map(|(_, epoch)| epoch),
            "coordinator": group.coordinator, "members": members,
        }));
    }
    let protocol = if group.protocol.is_empty() { String::new() } else { format!(", {}", group.protocol) };
    let epochs = group.epochs.map(|(epoch, assigned)| format!(", epoch {epoch}, assigned {assigned}"));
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
    output::table(if has_targets { &names } else { &names[..5] }, &rows)
}

fn by_topic(partitions: &[(String, Vec<i32>)]) -> serde_json::Map<String, serde_json::Value> {
    partitions.iter().map(|(topic, numbers)| (topic.clone(), json!(numbers))).collect()
}

fn listed(partitions: &[(String, Vec<i32>)]) -> String {
    let each = partitions.iter().map(|(topic, numbers)| format!("{topic}[{}]", output::numbers(numbers)));
    each.collect::<Vec<_>>().join(" ")
}
