//! Reads where the partitions of a mirror end, here and at the source.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use highwater_client::StartFrom;
use highwater_client::admin::OffsetQuery;
use highwater_client::internal::{self, Target};
use highwater_core::controller::image::Image;
use highwater_core::controller::mirrors::Mirror;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::DescribeMirrorsRequest;
use highwater_protocol::message::describe_mirrors_response::{DescribedMirror, MirroredPartition};
use highwater_protocol::mirror::Severity;

use super::Source;
use super::limits::PROMOTION_REPORT_WAIT;
use crate::mirror::findings::{FindingKind, concerns_topics};
use crate::mirror::service::Mirrors;

/// A map by topic name and partition.
pub(super) type ByPartition<T> = BTreeMap<(String, i32), T>;

/// Returns what each node that answers says about a mirror.
async fn descriptions(mirrors: &Mirrors, mirror: &Mirror) -> Result<Vec<DescribedMirror>, String> {
    let client = mirrors.cluster.own_client().await?;
    let nodes: Vec<i32> =
        mirrors.cluster.image().brokers.keys().copied().filter(|node| mirrors.cluster.node().is_alive(*node)).collect();

    let mut calls = Vec::new();
    for node in nodes {
        let request = |_| DescribeMirrorsRequest { name: Some(mirror.name.clone()), include_partitions: true };
        let call = internal::call(&client, Target::Broker(node), 0, request);
        calls.push(tokio::time::timeout(PROMOTION_REPORT_WAIT, call));
    }

    let mut descriptions = Vec::new();
    for answer in join_all(calls).await {
        if let Ok(Ok(response)) = answer {
            descriptions.extend(response.mirrors);
        }
    }
    Ok(descriptions)
}

/// Fails if the mirror's last sync passes could not copy a resource that these topics need.
pub(super) async fn check_findings(mirrors: &Mirrors, mirror: &Mirror, topics: &[String]) -> Result<(), String> {
    // Other nodes send the names of kinds, and a newer release may have more of them.
    for finding in descriptions(mirrors, mirror).await?.into_iter().flat_map(|mirror| mirror.findings) {
        let blocks = finding.severity == Severity::Blocking.number() || finding.kind == FindingKind::Source.name();
        let is_relevant = finding.kind != FindingKind::Topic.name() || concerns_topics(&finding.name, topics);
        if blocks && is_relevant {
            return Err(finding.message);
        }
    }
    Ok(())
}

/// Returns the mirror status that partition leaders report. Partitions of a node that does not answer are missing.
pub(super) async fn local_reports(
    mirrors: &Mirrors,
    mirror: &Mirror,
) -> Result<ByPartition<MirroredPartition>, String> {
    let mut reports = ByPartition::new();
    for topic in descriptions(mirrors, mirror).await?.into_iter().flat_map(|mirror| mirror.topics) {
        for report in topic.partitions {
            reports.insert((topic.name.clone(), report.partition), report);
        }
    }
    Ok(reports)
}

/// Returns the high watermarks of all partitions that these topics have at the source now, or why one is unknown. A topic that
/// was deleted there has none.
pub(super) async fn source_ends(
    source: &Source,
    topics: &[String],
) -> Result<ByPartition<Result<i64, String>>, String> {
    let client = source.client().await?;
    let names: Vec<&str> = topics.iter().map(String::as_str).collect();
    let (metadata, errors) = internal::metadata(&client, Some(&names)).await.map_err(|error| error.to_string())?;
    if let Some((topic, code)) = errors.iter().find(|(_, code)| *code != ErrorCode::UnknownTopicOrPartition) {
        return Err(format!("the source answers {code} for topic {topic}"));
    }

    let mut lookups = Vec::new();
    for topic in metadata.topics.values() {
        for partition in &topic.partitions {
            lookups.push(OffsetQuery::new(&topic.name, partition.index, StartFrom::Latest));
        }
    }
    let listed = client.admin().list_offsets_each(&lookups).await.map_err(|error| error.to_string())?;

    let mut ends = ByPartition::new();
    for (OffsetQuery { topic, partition, .. }, listed) in lookups.into_iter().zip(listed) {
        let end = listed.map(|listed| listed.offset).map_err(|error| error.to_string());
        ends.insert((topic, partition), end);
    }
    Ok(ends)
}

/// Returns the topics of the source that the mirror selects, and has not created.
pub(super) async fn uncopied_topics(
    mirrors: &Mirrors,
    source: &Source,
    mirror: &Mirror,
) -> Result<Vec<String>, String> {
    let (metadata, _) = internal::metadata(&source.client().await?, None).await.map_err(|error| error.to_string())?;
    let image: &Image = &mirrors.cluster.image();
    let mut names: Vec<String> = metadata.topics.into_keys().collect();
    names.retain(|name| source.settings.wants_topic(name) && !image.mirrors.has_had(&mirror.name, name));
    names.sort();
    Ok(names)
}
