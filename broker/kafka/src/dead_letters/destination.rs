//! The topics that dead letters go to, and the producers that write them.

use std::collections::HashMap;
use std::time::Duration;

use highwater_client::admin::NewTopic;
use highwater_client::internal::explain_denial;
use highwater_client::{Acks, Client, ErrorCode, Producer};
use highwater_core::config::declared::share_coordinator::LETTER_AUTO_CREATE_TOPICS;
use highwater_core::config::declared::topic::LETTER_GROUP_ENABLE;
use highwater_core::controller::topics::is_internal;
use highwater_core::queue::DeadLetterSettings;
use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_services::base::limits::SMALL_BYTES;
use highwater_services::queue::limits::LARGEST_LETTER_BYTES;
use highwater_services::queue::{LETTER_CLIENT_ID, Queue};
use highwater_services::security::access::{Requester, Resource};
use parking_lot::Mutex;
use uuid::Uuid;

use super::limits::{LETTER_BYTES, LETTER_PRODUCERS, LETTER_WAIT};
use crate::peer::PeerPort;
use crate::server::delegated::{Delegate, Delegation};

/// The topic setting that allows any group to write dead letters to the topic.
const CONSENT: &str = LETTER_GROUP_ENABLE.name();

/// A dead letter topic, with a producer that has the permissions of the user in whose name it writes.
pub(super) struct DeadLetterTopic {
    pub(super) topic: String,
    pub(super) partitions: i32,
    pub(super) producer: Producer,
    key: DeadLetterProducerKey,
}

/// The key of a cached producer of dead letters. A topic that is recreated or gets more partitions gets a new producer,
/// whose metadata is current.
#[derive(Clone, PartialEq, Eq, Hash)]
struct DeadLetterProducerKey {
    writer: Delegation,
    topic_id: Uuid,
    partitions: i32,
}

/// A cache of recently used producers for dead letter topics.
pub(super) struct Destinations {
    delegate: Delegate,
    peers: Option<PeerPort>,
    producers: Mutex<HashMap<DeadLetterProducerKey, Producer>>,
}

impl Destinations {
    pub(super) fn new(delegate: Delegate, peers: Option<PeerPort>) -> Self {
        Self { delegate, peers, producers: Mutex::default() }
    }

    /// Checks that a queue's dead letters may be written to their topic now. The error says why not, and what to do.
    pub(super) async fn get(&self, queue: &Queue, settings: &DeadLetterSettings) -> Result<DeadLetterTopic, String> {
        let server = &self.delegate.server;
        let name = settings.topic.as_str();
        if name == queue.topic() || is_internal(name) {
            return Err(format!(
                "they cannot go to {name}, which the group reads or which is internal: choose another topic"
            ));
        }

        let writer = settings.owner.as_ref().map_or_else(Delegation::node, Delegation::of_owner);
        self.check_right(&writer, Operation::Write, name)?;
        if settings.copies {
            self.check_right(&writer, Operation::Read, queue.topic())?;
        }

        let needs_consent = settings.needs_consent;
        if needs_consent && server.image().topic(name).is_none() {
            self.create_if_allowed(name, &writer).await?;
        }

        let image = server.image();
        let Some(topic) = image.topic(name) else {
            let consent = if needs_consent { format!(" --config {CONSENT}=true") } else { String::new() };
            return Err(format!("topic {name} does not exist: run `highwater topic create {name}{consent}`"));
        };
        let config = image.topic_config(name, server.config().node_id, server.node().static_config());
        if needs_consent && !config.takes_dead_letters {
            return Err(format!(
                "topic {name} does not take dead letters: run `highwater topic alter {name} --set {CONSENT}=true`"
            ));
        }

        if config.compacts() {
            return Err(format!(
                "compaction would remove letters from topic {name}: run `highwater topic alter {name} --set cleanup.policy=delete`"
            ));
        }

        let partitions = i32::try_from(topic.partitions.len()).unwrap_or(i32::MAX).max(1);
        let key = DeadLetterProducerKey { writer, topic_id: topic.id, partitions };
        let producer = self.producer(&key).await?;
        Ok(DeadLetterTopic { topic: name.to_owned(), partitions, producer, key })
    }

    fn check_right(&self, writer: &Delegation, operation: Operation, topic: &str) -> Result<(), String> {
        let server = &self.delegate.server;
        let session = writer.session();
        let requester = Requester { session: &session, client_id: LETTER_CLIENT_ID, key: ApiKey::Produce };
        let resource = Resource::Topic(topic);
        requester
            .require(server.security().authorizer(), server.security().audit(), &server.image(), operation, resource)
            .map_err(|_| {
                let denial = explain_denial(session.user(), operation, resource.kind(), topic);
                let advice = "so give it, or set --dead-letter again as another user";
                format!("the user who has set them up lacks a permission, {advice}: {denial}")
            })
    }

    async fn create_if_allowed(&self, name: &str, writer: &Delegation) -> Result<(), String> {
        if !self.delegate.server.node().setting(LETTER_AUTO_CREATE_TOPICS) {
            return Ok(());
        }

        let client = self.client(writer).await?;
        let topic = NewTopic::new(name).config(CONSENT, "true");
        match client.admin().create_topic(topic, false).await {
            Err(error) if error.code() != Some(ErrorCode::TopicAlreadyExists) => Err(error.to_string()),
            _ => Ok(()),
        }
    }

    /// Drops the producer of a destination after a failure.
    pub(super) fn forget(&self, destination: &DeadLetterTopic) {
        self.producers.lock().remove(&destination.key);
    }

    /// Drops all producers, and so their connections to other nodes.
    pub(super) fn close(&self) {
        self.producers.lock().clear();
    }

    async fn producer(&self, key: &DeadLetterProducerKey) -> Result<Producer, String> {
        if let Some(known) = self.producers.lock().get(key) {
            return Ok(known.clone());
        }
        // A letter may be written twice anyway, so partitions need not remember a producer id for it.
        let builder =
            self.client(&key.writer).await?.producer().idempotent(false).acks(Acks::All).linger(Duration::ZERO);
        let builder = builder.delivery_timeout(LETTER_WAIT).max_block(LETTER_WAIT);
        let largest =
            self.delegate.server.config().max_request_bytes.min(LARGEST_LETTER_BYTES).saturating_sub(SMALL_BYTES);
        let producer = builder.max_request_bytes(largest).max_buffered_bytes(largest + LETTER_BYTES).build();
        let mut producers = self.producers.lock();
        if producers.len() >= LETTER_PRODUCERS {
            producers.clear();
        }
        producers.insert(key.clone(), producer.clone());
        Ok(producer)
    }

    async fn client(&self, writer: &Delegation) -> Result<Client, String> {
        self.delegate
            .client(self.peers.clone(), writer.clone(), LETTER_CLIENT_ID)
            .await
            .map_err(|error| error.to_string())
    }
}
