//! CreatePartitions: adds partitions to topics.

use std::collections::BTreeSet;

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::create_partitions_request::CreatePartitionsTopic;
use highwater_protocol::message::create_partitions_response::CreatePartitionsTopicResult;
use highwater_protocol::message::{CreatePartitionsRequest, CreatePartitionsResponse};

use super::change::{Change, Kind, TopicChange};
use super::errors::error_fields;
use super::image::Image;
use super::placement::{Placement, check_new_partition};
use super::topics::duplicates;
use crate::rejection::Rejection;

pub(super) fn create(
    image: &Image,
    request: &CreatePartitionsRequest,
    mut placement: Placement<'_>,
) -> (Vec<Change>, CreatePartitionsResponse) {
    let mut changes = Vec::new();
    let mut results = Vec::new();
    let repeated = duplicates(request.topics.iter().map(|topic| topic.name.as_str()));
    let mut seen = BTreeSet::new();
    for topic in &request.topics {
        let is_repeated = repeated.contains(topic.name.as_str());
        if is_repeated && !seen.insert(topic.name.as_str()) {
            continue;
        }

        let grown = if is_repeated {
            Err(Rejection::new(
                ErrorCode::InvalidRequest,
                format!("topic {} appears more than once in the request", topic.name),
            ))
        } else {
            check_not_mirrored(image, &topic.name).and_then(|()| with_new_partitions(image, topic, &mut placement))
        };

        let mut result = CreatePartitionsTopicResult { name: topic.name.clone(), ..Default::default() };
        match grown {
            Ok(change) if !request.validate_only => changes.push(Kind::Topic(change).into()),
            Ok(_) => {}
            Err(rejection) => (result.error_code, result.error_message) = error_fields(rejection),
        }
        results.push(result);
    }
    if !changes.is_empty() {
        changes.push(Kind::NextReplica(placement.next_replica).into());
    }
    (changes, CreatePartitionsResponse { results, ..CreatePartitionsResponse::default() })
}

/// Rejects partitions that the source of a mirrored topic does not have.
fn check_not_mirrored(image: &Image, topic: &str) -> Result<(), Rejection> {
    let Some(mirror) = image.mirrors.config(topic) else { return Ok(()) };
    let advice = "add the partitions in its source, or promote it first";
    Err(Rejection::new(ErrorCode::PolicyViolation, format!("mirror {} copies topic {topic}: {advice}", mirror.name)))
}

pub(super) fn with_new_partitions(
    image: &Image,
    requested: &CreatePartitionsTopic,
    placement: &mut Placement<'_>,
) -> Result<TopicChange, Rejection> {
    let Some(topic) = image.topic(&requested.name) else {
        return Err(Rejection::new(ErrorCode::UnknownTopicOrPartition, "the topic does not exist".to_owned()));
    };
    if requested.name == crate::internal_topics::TRANSACTIONS_TOPIC {
        let message =
            format!("{} cannot get more partitions: transactional ids would lose their coordinators", requested.name);
        return Err(Rejection::new(ErrorCode::InvalidRequest, message));
    }

    let now = topic.partitions.len();
    let more = usize::try_from(requested.count).unwrap_or(0).saturating_sub(now);
    if more == 0 {
        let message = if usize::try_from(requested.count) == Ok(now) {
            format!("Topic already has {now} partition(s).")
        } else {
            let name = &requested.name;
            let count = requested.count;
            format!("The topic {name} currently has {now} partition(s); {count} would not be an increase.")
        };
        return Err(Rejection::new(ErrorCode::InvalidPartitions, message));
    }

    let replication_factor = topic.partitions.first().map_or(1, |partition| partition.replicas.len());
    placement.of_prefixes.add(image, &topic.name, more)?;
    placement.reserve(more, replication_factor)?;
    placement.start_topic(&topic.partitions);
    let added = match &requested.assignments {
        None => {
            placement.check_replication_factor(replication_factor)?;
            (0..more).map(|_| placement.new_partition(replication_factor)).collect()
        }
        Some(assignments) if assignments.len() != more => {
            let message = format!("The request adds {more} partition(s), but has {} assignment(s).", assignments.len());
            return Err(Rejection::new(ErrorCode::InvalidReplicaAssignment, message));
        }
        Some(assignments) => {
            let mut added = Vec::new();
            for assignment in assignments {
                check_new_partition(image, &assignment.broker_ids, Some(replication_factor))?;
                placement.check_memory(&assignment.broker_ids)?;
                added.push(placement.new_partition_on(&assignment.broker_ids));
            }
            added
        }
    };

    let mut change = topic.as_change();
    change.partitions.extend(added);
    Ok(change)
}
