//! DeleteTopics (key 20). The controller decides, after the last backup of the topics.

use highwater_protocol::message::DeleteTopicsRequest;
use highwater_services::base::actions::Actions;

use crate::api::request::changes::{Change, ChangeRequest, change, topic_resource};
use crate::api::request::deletion::{self, Deletion, LastBackup};
use crate::api::request::{Answer, RequestContext};

pub(crate) fn handle(context: &RequestContext, request: DeleteTopicsRequest, actions: &mut Actions) -> Answer {
    match deletion::begin(context, request, LastBackup::Make, actions) {
        Deletion::Rejected(response) => context.respond(&response),
        Deletion::Submitted(response) => context.respond_later(response),
        Deletion::BackingUp(response) => context.respond_exclusively(response),
    }
}

impl ChangeRequest for DeleteTopicsRequest {
    fn changes(&self, response: Option<&Self::Response>) -> impl IntoIterator<Item = Change> {
        if let Some(response) = response {
            let mut changes = Vec::new();
            for result in &response.responses {
                let name = result.name.clone().unwrap_or_else(|| result.topic_id.to_string());
                changes.push(change(topic_resource(&name), "delete", Some(result.error_code)));
            }
            return changes;
        }
        let names = self.topics.iter().map(|topic| topic.name.clone().unwrap_or_else(|| topic.topic_id.to_string()));
        names
            .chain(self.topic_names.iter().cloned())
            .map(|name| change(topic_resource(&name), "delete", None))
            .collect()
    }
}
