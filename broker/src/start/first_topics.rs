//! Creates configured topics that do not exist yet. This happens before clients may connect, because a client could
//! create them with other settings.

use std::sync::Arc;

use highwater_core::config::declared::topic::CLEANUP_POLICY;
use highwater_core::controller::requests;
use highwater_features::server::Server;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::CreateTopicsRequest;
use highwater_protocol::message::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use highwater_protocol::message::create_topics_response::CreatableTopicResult;
use highwater_services::base::limits::CONTROLLER_WAIT;
use highwater_services::config::FirstTopic;
use tokio::time::{Instant, sleep, timeout};

use super::limits::{FIRST_TOPICS_BROKER_WAIT, FIRST_TOPICS_RETRY, FIRST_TOPICS_WAIT};

/// Creates all configured topics, and waits a moment for them. Topics that need brokers which have not started yet are
/// created in the background.
pub(crate) async fn create(server: &Arc<Server>) {
    if server.config().first_topics.is_empty() {
        return;
    }
    let server = Arc::clone(server);
    let creation = tokio::spawn(async move {
        for topic in &server.config().first_topics {
            create_topic(&server, topic).await;
        }
    });
    drop(timeout(FIRST_TOPICS_WAIT, creation).await);
}

async fn create_topic(server: &Arc<Server>, topic: &FirstTopic) {
    let deadline = Instant::now() + FIRST_TOPICS_BROKER_WAIT;
    loop {
        let result = request_topic(server, topic).await;
        let code = match &result {
            Ok(result) => ErrorCode::from_number(result.error_code),
            Err(code) => *code,
        };
        match (code, result) {
            (ErrorCode::None, Ok(result)) => {
                server.cluster().notifiers().reconciler.notify();
                let serving = server.node().when_serving(result.topic_id, result.num_partitions);
                drop(timeout(FIRST_TOPICS_WAIT, serving).await);
                return;
            }
            (ErrorCode::TopicAlreadyExists, _) => return,
            // Other brokers may still be starting.
            (ErrorCode::InvalidReplicationFactor, _)
                if !server.config().nodes.is_empty() && Instant::now() < deadline =>
            {
                sleep(FIRST_TOPICS_RETRY).await;
            }
            (code, result) => {
                let reason = result.ok().and_then(|result| result.error_message).unwrap_or_default();
                tracing::error!(topic = topic.name, ?code, reason, "failed to create a configured topic");
                return;
            }
        }
    }
}

async fn request_topic(server: &Arc<Server>, topic: &FirstTopic) -> Result<CreatableTopicResult, ErrorCode> {
    let mut configs = Vec::new();
    if let Some(policy) = &topic.cleanup_policy {
        configs.push(CreatableTopicConfig { name: CLEANUP_POLICY.to_string(), value: Some(policy.to_string()) });
    }
    let creatable = CreatableTopic {
        name: topic.name.clone(),
        num_partitions: topic.partitions,
        replication_factor: topic.replicas,
        configs,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest { topics: vec![creatable], ..CreateTopicsRequest::default() };

    let ids = vec![server.node().random_id()];
    let fixed = Arc::clone(server.node().static_config());
    let reply = server.cluster().act(|actions| {
        server.cluster().ask_controller(requests::CreateTopics { request, ids, fixed }, CONTROLLER_WAIT, actions)
    });
    match reply.await {
        Ok(response) => response.topics.into_iter().next().ok_or(ErrorCode::UnknownServerError),
        _ => Err(ErrorCode::NotController),
    }
}
