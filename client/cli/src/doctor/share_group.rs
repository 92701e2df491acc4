//! A share group: its workers, its lag, and whether its dead letters can be written.

use highwater_client::admin::{Admin, ConfigResource, GroupDescription, ShareGroupOffset};
use highwater_client::{ErrorCode, Result};
use highwater_common::dead_letters::{CONSENT_SETTING, GROUP_TOPIC_SETTING};
use highwater_common::{subscription, wording};

use super::finding::{Check, Finding};
use crate::acl;

const FIRST_START: &str = "It starts where its setting share.auto.offset.reset says: a group of Kafka's \
    clients starts at the end by default, so that it gets only new records";

/// Checks a share group, and its offsets in a topic.
pub(super) async fn examine(admin: &Admin, described: &GroupDescription, topic: Option<&str>) -> Result<Vec<Finding>> {
    let group = &described.group;
    let mut findings = match admin.describe_subscription(group).await {
        Ok(found) => {
            let text = format!("{group} is a push subscription, which is {}", subscription::state(&found).name());
            vec![match subscription::advice(&found) {
                Some(advice) => Finding::problem(Check::Members, text).advice(advice),
                None => Finding::ok(Check::Members, text)
                    .advice("No client can join it: see `highwater subscription describe`"),
            }]
        }
        Err(error) if subscription::is_absent(&error) => {
            std::iter::once(members(described, topic)).chain(letters(admin, group).await).collect()
        }
        Err(error) => return Err(error),
    };
    if let Some(topic) = topic {
        findings.push(offsets(group, topic, &admin.share_group_offsets(group).await?));
    }
    Ok(findings)
}

fn members(described: &GroupDescription, topic: Option<&str>) -> Finding {
    let GroupDescription { group, members, .. } = described;
    let text = format!("{group} is a share group with {}", wording::count(members.len(), "member"));
    let mut assigned = members.iter().flat_map(|member| &member.partitions).filter(|(_, list)| !list.is_empty());
    match topic {
        _ if members.is_empty() => Finding::warning(Check::Members, text).advice(
            "Workers that use HTTP do not count as members. If you have none, start a worker and check its log",
        ),
        Some(topic) if assigned.all(|(name, _)| name != topic) => {
            Finding::warning(Check::Members, format!("{text}, and none of them reads {topic}"))
                .advice("Check the topics that the workers subscribe to")
        }
        _ => Finding::ok(Check::Members, text),
    }
}

fn offsets(group: &str, topic: &str, offsets: &[ShareGroupOffset]) -> Finding {
    let begun: Vec<_> = offsets.iter().filter(|offset| offset.topic == topic && offset.start.is_some()).collect();
    let reset = format!("`highwater group reset {} --topic {} --to start`", acl::quoted(group), acl::quoted(topic));
    match begun.iter().map(|offset| offset.lag).sum::<Option<i64>>() {
        _ if begun.is_empty() => {
            Finding::warning(Check::Offsets, format!("{group} has not begun to read {topic}")).advice(FIRST_START)
        }
        None => Finding::skipped(Check::Offsets, format!("the lag of {group} in {topic} is unknown")),
        Some(0) => Finding::ok(
            Check::Offsets,
            format!("{group} has no due record left in {topic}; to get all again, run {reset}"),
        ),
        Some(lag) => {
            Finding::ok(Check::Offsets, format!("{group} has {} to finish in {topic}", wording::count(lag, "record")))
        }
    }
}

/// Checks the dead-letter configuration of a share group. Returns `None` if this client may not read the group's
/// settings.
async fn letters(admin: &Admin, group: &str) -> Option<Finding> {
    let settings = admin.describe_group_configs(group).await.ok()?;
    let topic = settings.into_iter().find(|entry| entry.name == GROUP_TOPIC_SETTING)?.value.unwrap_or_default();
    let command =
        |topic: &str| format!("`highwater group alter {} --dead-letter {}`", acl::quoted(group), acl::quoted(topic));
    if topic.is_empty() {
        let text = format!("{group} has no topic for dead letters");
        let list = format!("`highwater dead-letter list {}`", acl::quoted(group));
        return Some(match admin.failed_records(group).await {
            Ok(failed) if failed.is_empty() => Finding::ok(Check::DeadLetters, format!("{group} has no dead letters")),
            Ok(_) => Finding::warning(Check::DeadLetters, format!("records have failed in {group}"))
                .advice(format!("See {list}")),
            Err(_) => Finding::ok(Check::DeadLetters, text)
                .advice(format!("To keep failed records, run {}", command("dlq.NAME"))),
        });
    }

    let resource = ConfigResource::Topic(topic.clone());
    let wrong = match admin.describe_configs(&resource, Some(&[CONSENT_SETTING.to_owned()]), false).await {
        Ok(entries) if entries.iter().any(|entry| entry.value.as_deref() == Some("true")) => {
            return Some(Finding::ok(Check::DeadLetters, format!("{topic} takes the dead letters of {group}")));
        }
        Ok(_) => format!("lacks {CONSENT_SETTING}=true"),
        Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition) => "does not exist".to_owned(),
        Err(_) => return None,
    };
    let text = format!("{topic}, the topic for the dead letters of {group}, {wrong}");
    Some(Finding::warning(Check::DeadLetters, text).advice(format!("Run {}", command(&topic))))
}
