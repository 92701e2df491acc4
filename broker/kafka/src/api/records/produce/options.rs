//! The options of a Produce request.

use std::sync::Arc;

use highwater_core::config::topic::TopicConfig;
use highwater_core::data::{Acks, DataMachine};
use highwater_core::rejection::Rejection;
use highwater_node::{Clock, Replica};
use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::ProduceRequest;
use highwater_protocol::records::batch::BatchHeader;
use highwater_services::queue::LETTER_CLIENT_ID;
use highwater_services::queue::limits::LARGEST_LETTER_BYTES;
use highwater_services::security::access::Resource;

use crate::api::limits::OWN_WORK_MS;
use crate::api::request::rights::Rights;

/// Options of a request that apply to all its partitions.
pub(super) struct ProduceOptions {
    pub(super) acks: Result<Acks, Rejection>,
    pub(super) version: i16,
    /// The transactional id, if the client may use it.
    pub(super) transactional_id: Option<Arc<str>>,
    /// Whether any of its batches is transactional.
    pub(super) has_transactional: bool,
    /// Whether transactional batches of several producers are in the request.
    pub(super) has_many_producers: bool,
    /// Whether the request comes from a node that writes dead letters, which may exceed the topic's size limit. It is
    /// recognized by its client id, which only the node can choose on a delegated connection.
    pub(super) has_dead_letters: bool,
    pub(super) timeout_ms: u64,
    pub(super) clock: Clock,
}

impl ProduceOptions {
    pub(super) fn of(rights: &Rights<'_>, request: &ProduceRequest) -> Self {
        let acks = match request.acks {
            0 | 1 => Ok(Acks::Leader),
            -1 => Ok(Acks::All),
            other => {
                Err(Rejection::new(ErrorCode::InvalidRequiredAcks, format!("acks must be -1, 0 or 1, not {other}")))
            }
        };

        let partitions = request.topic_data.iter().flat_map(|topic| &topic.partition_data);
        let headers = partitions.filter_map(|data| BatchHeader::decode(data.records.as_ref()?).ok());
        let mut producers = headers.filter(BatchHeader::is_transactional).map(|header| header.producer_id);
        let first_producer = producers.next();
        let has_transactional = first_producer.is_some();
        let has_many_producers = producers.any(|producer| Some(producer) != first_producer);

        let mut transactional_id = None;
        if has_transactional
            && let Some(id) = request.transactional_id.as_deref()
            && rights.may(Operation::Write, Resource::TransactionalId(id))
        {
            transactional_id = Some(Arc::from(id));
        }

        let timeout_ms = match u64::try_from(request.timeout_ms) {
            Ok(0) | Err(_) => OWN_WORK_MS,
            Ok(timeout_ms) => timeout_ms,
        };

        let context = rights.context;
        Self {
            acks,
            version: context.version,
            transactional_id,
            has_transactional,
            has_dead_letters: context.client.is_delegated && context.client_id.as_deref() == Some(LETTER_CLIENT_ID),
            has_many_producers,
            timeout_ms,
            clock: context.server.clock(),
        }
    }

    /// Returns the settings of a topic for this request.
    pub(super) fn config(&self, replica: &Arc<Replica<DataMachine>>) -> Arc<TopicConfig> {
        let mut config = replica.config();
        if self.has_dead_letters {
            Arc::make_mut(&mut config).max_message_bytes = LARGEST_LETTER_BYTES;
        }
        config
    }
}
