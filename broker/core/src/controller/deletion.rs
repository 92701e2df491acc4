//! DeleteTopics, and the topic setting `delete.protection`.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::ids::Timestamp;
use highwater_protocol::message::delete_topics_response::DeletableTopicResult;
use highwater_protocol::message::{DeleteTopicsRequest, DeleteTopicsResponse};
use uuid::Uuid;

use super::bucket::remember_deleted;
use super::change::{Change, Kind};
use super::errors::error_fields;
use super::image::{Image, ResourceType, Topic};
use super::topics::is_internal;
use crate::config::declared::topic::DELETE_PROTECTION;
use crate::rejection::Rejection;

/// Deletes topics. A topic that the request names more than once, by name or by id, is not deleted and gets one error.
pub(super) fn delete(
    image: &Image,
    request: &DeleteTopicsRequest,
    now: Timestamp,
) -> (Vec<Change>, DeleteTopicsResponse) {
    let by_name = request.topic_names.iter().map(|name| (Some(name.as_str()), Uuid::nil()));
    let by_either = request.topics.iter().map(|topic| (topic.name.as_deref(), topic.topic_id));
    let named: Vec<(Option<&str>, Uuid)> = by_name.chain(by_either).collect();

    let mut times: BTreeMap<(Option<&str>, Uuid), usize> = BTreeMap::new();
    for topic in &named {
        *times.entry(*topic).or_default() += 1;
    }
    let by_id: BTreeSet<Uuid> = named.iter().filter(|(name, _)| name.is_none()).map(|(_, id)| *id).collect();
    let ids_of_names: BTreeSet<Uuid> =
        named.iter().filter_map(|(name, _)| image.topic(name.as_ref()?)).map(|topic| topic.id).collect();

    let mut changes = Vec::new();
    let mut responses = Vec::new();
    for (name, id) in named {
        let is_repeated = match times.get(&(name, id)) {
            Some(1) => false,
            // It has neither a name nor an id, so it equals no other topic.
            Some(_) if name.is_none() && id.is_nil() => false,
            // All equal ones get one result.
            Some(_) => true,
            None => continue,
        };
        if name.is_some() || !id.is_nil() {
            times.remove(&(name, id));
        }
        if name.is_none() && ids_of_names.contains(&id) {
            // The result for its name covers both.
            continue;
        }

        let mut response =
            DeletableTopicResult { name: name.map(str::to_owned), topic_id: id, ..DeletableTopicResult::default() };
        let verdict = match find_topic(image, name, id) {
            _ if is_repeated => Err(Rejection::new(
                ErrorCode::InvalidRequest,
                "a topic appears more than once in the request".to_owned(),
            )),
            Ok(topic) if name.is_some() && by_id.contains(&topic.id) => {
                response.topic_id = topic.id;
                Err(Rejection::new(
                    ErrorCode::InvalidRequest,
                    format!("topic {} appears both by name and by id in the request", topic.name),
                ))
            }
            result => result,
        };

        match verdict {
            Ok(topic) => {
                response.name = Some(topic.name.clone());
                response.topic_id = topic.id;
                changes.extend(remember_deleted(image, topic, now));
                changes.push(Kind::TopicDeleted(topic.id.as_bytes().to_vec()).into());
            }
            Err(rejection) => (response.error_code, response.error_message) = error_fields(rejection),
        }
        responses.push(response);
    }
    (changes, DeleteTopicsResponse { responses, ..DeleteTopicsResponse::default() })
}

impl Image {
    /// Whether a topic exists, and may be deleted.
    pub fn is_deletable(&self, name: &str) -> bool {
        find_topic(self, Some(name), Uuid::nil()).is_ok()
    }
}

/// Finds the topic that a request names by name or id.
fn find_topic<'a>(image: &'a Image, name: Option<&str>, id: Uuid) -> Result<&'a Topic, Rejection> {
    let missing = "the topic does not exist";
    let topic = match name {
        None if id.is_nil() => {
            return Err(Rejection::new(ErrorCode::InvalidRequest, "the topic's name or id is missing".to_owned()));
        }
        Some(_) if !id.is_nil() => {
            return Err(Rejection::new(
                ErrorCode::InvalidRequest,
                "the topic's name and id must not both be set".to_owned(),
            ));
        }
        None => image.topic_by_id(id).ok_or_else(|| Rejection::new(ErrorCode::UnknownTopicId, missing.to_owned()))?,
        Some(name) => {
            image.topic(name).ok_or_else(|| Rejection::new(ErrorCode::UnknownTopicOrPartition, missing.to_owned()))?
        }
    };
    if is_internal(&topic.name) {
        return Err(Rejection::new(
            ErrorCode::InvalidRequest,
            format!("topic {} is internal and cannot be deleted", topic.name),
        ));
    }
    if DELETE_PROTECTION.get(image.settings(ResourceType::Topic, &topic.name)) {
        let name = &topic.name;
        let lift = format!("highwater topic alter {name} --unset {DELETE_PROTECTION}");
        return Err(Rejection::new(
            ErrorCode::PolicyViolation,
            format!("topic {name} has {DELETE_PROTECTION}=true; to delete it, first run `{lift}`"),
        ));
    }
    Ok(topic)
}
