//! Estimates the memory that a request to the controller takes on a node while it is in progress.
//!
//! A request is far smaller than what it leads to: a result for each item, a log entry that every node decodes, and a
//! reply that is encoded again on its way to the client. Followers cannot reject an entry. So the node of the client
//! and then the controller's leader check this estimate against the free memory of all nodes.
//!
//! The estimate is for the node that does all of these steps. Requests that cannot be large count as nothing.

use highwater_protocol::message::{
    AlterClientQuotasRequest, AlterConfigsRequest, AlterPartitionReassignmentsRequest, CreatePartitionsRequest,
    CreateTopicsRequest, DeleteAclsRequest, DeleteTopicsRequest, IncrementalAlterConfigsRequest,
};

use super::image::{Image, ResourceType};
use super::item_budget::ITEM_BYTES;
use super::limits::MESSAGE_BYTES;
use super::placement::MAX_PARTITIONS_PER_REQUEST;
use super::requests::Request;
use super::security::acl_edits;
use super::supported::FORMATS;
use crate::config::Settings;

/// Estimated working memory for one item of a request, including its change and its result.
const RESULT_BYTES: usize = 768;
/// Estimated working memory for a change that has no result of its own, such as a setting or a partition.
const CHANGE_BYTES: usize = 384;
/// Estimated working memory for the list of settings in the result for a new topic.
const LISTED_SETTINGS_BYTES: usize = 8 << 10;
/// Number of copies of a request's names and values that are in memory at the same time.
const TEXT_COPIES: usize = 6;
/// A node that supports this level of `highwater.version` deletes ACLs in parts.
const PARTIAL_DELETION_LEVEL: i16 = 17;

impl Request {
    /// Returns the memory that has to be free on every node for this request.
    pub fn working_bytes(&self, image: &Image) -> usize {
        match self {
            Self::CreateTopics { request, .. } => topic_creation_bytes(request),
            Self::DeleteTopics(request) => topic_deletion_bytes(request),
            Self::CreatePartitions(request) => partition_creation_bytes(image, request),
            Self::AlterConfigs(request, _) => replaced_settings_bytes(image, request),
            Self::IncrementalAlterConfigs(request, _) => changed_settings_bytes(image, request),
            Self::AlterPartitionReassignments(request) => reassignment_bytes(request),
            Self::CreateAcls(request) => {
                let acls = request.creations.iter();
                acls.map(|acl| ITEM_BYTES + result(acl.resource_name.len() + acl.principal.len() + acl.host.len()))
                    .sum()
            }
            Self::DeleteAcls(request) => acl_deletion_bytes(image, request),
            Self::AlterCredentials(edits) => {
                let mut bytes = 0;
                for edit in edits {
                    let salt_bytes = edit.credential.as_ref().map_or(0, |credential| credential.salt.len());
                    bytes += ITEM_BYTES + result(edit.user.len() + salt_bytes);
                }
                bytes
            }
            Self::StartRotation(password) => {
                let salt_bytes: usize = password.credentials.values().map(|credential| credential.salt.len()).sum();
                ITEM_BYTES + result(password.user.len() + salt_bytes)
            }
            Self::ImportUsers(request) => {
                let mut bytes = 0;
                for user in &request.users {
                    bytes += result(user.name.len());
                    bytes += user.credentials.iter().map(|credential| change(credential.salt.len())).sum::<usize>();
                }
                bytes
            }
            Self::AlterUserGroups(request) => {
                request.members.iter().map(|member| change(member.group.len() + member.principal.len())).sum()
            }
            Self::AlterQuotas(request) => quota_bytes(request),
            Self::AlterLimits(request) => {
                request.limits.iter().map(|limit| change(limit.name.len() + length(limit.value.as_ref()))).sum()
            }
            Self::UpdateFeatures(request) => {
                request.feature_updates.iter().map(|update| result(update.feature.len())).sum()
            }
            _ => 0,
        }
    }
}

fn topic_creation_bytes(request: &CreateTopicsRequest) -> usize {
    // Further topics are rejected, so their results have no settings.
    let mut bytes = request.topics.len().min(MAX_PARTITIONS_PER_REQUEST) * LISTED_SETTINGS_BYTES;
    for topic in &request.topics {
        bytes += result(topic.name.len()) + topic.assignments.len() * CHANGE_BYTES;
        for config in &topic.configs {
            bytes += change(topic.name.len() + config.name.len() + length(config.value.as_ref()));
        }
    }
    bytes
}

fn topic_deletion_bytes(request: &DeleteTopicsRequest) -> usize {
    let by_name = request.topic_names.iter().map(String::len);
    let by_either = request.topics.iter().map(|topic| length(topic.name.as_ref()));
    by_name.chain(by_either).map(result).sum()
}

fn partition_creation_bytes(image: &Image, request: &CreatePartitionsRequest) -> usize {
    let mut bytes = 0;
    for topic in &request.topics {
        // The entry repeats the partitions that the topic has.
        let existing = image.topic(&topic.name).map_or(0, |topic| topic.partitions.len());
        let assigned = topic.assignments.as_ref().map_or(0, Vec::len);
        bytes += result(topic.name.len()) + (existing + assigned) * CHANGE_BYTES;
    }
    bytes
}

fn replaced_settings_bytes(image: &Image, request: &AlterConfigsRequest) -> usize {
    let mut bytes = 0;
    for resource in &request.resources {
        let resource_bytes = resource.resource_name.len();
        bytes += result(resource_bytes);
        for config in &resource.configs {
            bytes += change(resource_bytes + config.name.len() + length(config.value.as_ref()));
        }

        // The settings that the request does not name are removed.
        let stored = stored_settings(image, resource.resource_type, &resource.resource_name);
        bytes += stored.into_iter().flatten().map(|(name, _)| change(resource_bytes + name.len())).sum::<usize>();
    }
    bytes
}

fn changed_settings_bytes(image: &Image, request: &IncrementalAlterConfigsRequest) -> usize {
    let mut bytes = 0;
    for resource in &request.resources {
        let resource_bytes = resource.resource_name.len();
        bytes += result(resource_bytes);

        let stored = stored_settings(image, resource.resource_type, &resource.resource_name);
        for config in &resource.configs {
            // APPEND and SUBTRACT write the whole list again.
            let stored_bytes = length(stored.and_then(|settings| settings.get(&config.name)));
            bytes += change(resource_bytes + config.name.len() + length(config.value.as_ref()) + stored_bytes);
        }
    }
    bytes
}

fn stored_settings<'a>(image: &'a Image, resource_type: i8, resource: &str) -> Option<&'a Settings> {
    ResourceType::from_number(resource_type).map(|kind| image.settings(kind, resource))
}

fn reassignment_bytes(request: &AlterPartitionReassignmentsRequest) -> usize {
    let mut bytes = 0;
    for topic in &request.topics {
        // The error of each partition may repeat the name of its topic.
        let message_bytes = topic.name.len().min(MESSAGE_BYTES);
        bytes += change(topic.name.len()) + topic.partitions.len() * result(message_bytes);
    }
    bytes
}

/// Returns the working memory for a DeleteAcls request. The matching ACLs are not counted, because the controller
/// deletes only as many at a time as fit, unless a node runs an older release.
fn acl_deletion_bytes(image: &Image, request: &DeleteAclsRequest) -> usize {
    let mut bytes = 0;
    for filter in &request.filters {
        let names = [&filter.resource_name_filter, &filter.principal_filter, &filter.host_filter];
        bytes += result(names.into_iter().flatten().map(String::len).sum());
    }

    // A leader of an older release deletes them all at once.
    if has_older_node(image) {
        bytes += acl_edits::deletion_bytes(image, request);
    }
    bytes
}

fn has_older_node(image: &Image) -> bool {
    let mut supported = image.brokers.values().map(|broker| broker.supported.0.get(FORMATS));
    supported.any(|levels| levels.is_none_or(|levels| *levels.end() < PARTIAL_DELETION_LEVEL))
}

fn quota_bytes(request: &AlterClientQuotasRequest) -> usize {
    let mut bytes = 0;
    for entry in &request.entries {
        let entity_bytes = entry.entity.iter().map(|part| length(part.entity_name.as_ref())).sum();
        bytes += result(entity_bytes) + entry.ops.len() * change(entity_bytes);
    }
    bytes
}

fn result(text_bytes: usize) -> usize {
    RESULT_BYTES + TEXT_COPIES * text_bytes
}

fn change(text_bytes: usize) -> usize {
    CHANGE_BYTES + TEXT_COPIES * text_bytes
}

fn length(text: Option<&String>) -> usize {
    text.map_or(0, String::len)
}
