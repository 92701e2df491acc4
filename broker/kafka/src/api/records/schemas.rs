//! The part of a Produce that validates schemas. Ids alone are checked at once; all else is done outside the threads that serve
//! sockets.

use std::sync::Arc;

use bytes::BytesMut;
use highwater_core::config::topic::TopicConfig;
use highwater_core::controller::registry::Code;
use highwater_core::data::Objection;
use highwater_features::registry::validation::{Failure, validate};
use highwater_features::registry::{Reader, catch_up};
use highwater_features::server::Server;
use highwater_protocol::records::batch::{BatchHeader, RecordsError};

use super::batch::INFLATED_HERE;
use crate::api::request::RequestContext;

/// The initial limit for a batch's decompressed records. Only a batch that needs more takes the memory of the topic's
/// full limit.
const FIRST_LIMIT: usize = 16 << 20;

/// Whether a batch passes schema validation without slow work, such as parsing a schema.
pub(super) fn passes_at_once(server: &Server, topic: &str, config: &TopicConfig, batch: (&BatchHeader, &[u8])) -> bool {
    let rules = &config.schemas;
    let limit = config.max_decompressed_bytes.min(INFLATED_HERE);
    !rules.key.needs_parsing()
        && !rules.value.needs_parsing()
        && validate(server.schemas(), topic, rules, batch, limit).is_ok()
}

/// Validates the batches of one request.
pub(super) struct Validator<'a> {
    context: &'a RequestContext,
    /// Whether the controller has confirmed that the image is current. `None` until it was asked.
    is_current: Option<bool>,
}

impl<'a> Validator<'a> {
    pub(super) fn new(context: &'a RequestContext) -> Self {
        Self { context, is_current: None }
    }

    /// Validates the records of a batch against the topic's schemas. Returns the reason for rejecting the first record
    /// that fails, if any does.
    pub(super) async fn check(
        &mut self,
        topic: &Arc<str>,
        config: &Arc<TopicConfig>,
        header: BatchHeader,
        batch: &mut BytesMut,
    ) -> Result<Option<Objection>, RecordsError> {
        let mut limit = config.max_decompressed_bytes.min(FIRST_LIMIT);
        let caller_id = self.context.caller_id(topic);
        loop {
            let server = Arc::clone(&self.context.server);
            let topic = Arc::clone(topic);
            let own_config = Arc::clone(config);
            let lent = std::mem::take(batch);
            let validating = self.context.server.limits().heavy().run(caller_id, limit, move || {
                let verdict = validate(server.schemas(), &topic, &own_config.schemas, (&header, &lent), limit);
                (verdict, lent)
            });
            // A panic there closes the connection, as it does on this thread.
            let (verdict, returned) = validating.await.expect("validating records must not panic");
            *batch = returned;

            match verdict {
                Ok(()) => return Ok(None),
                Err(Failure::Batch(RecordsError::TooLarge(_))) if limit < config.max_decompressed_bytes => {
                    limit = config.max_decompressed_bytes;
                }
                Err(Failure::Batch(error)) => return Err(error),
                Err(Failure::Record { may_be_new: true, .. }) if self.is_current.is_none() => {
                    self.is_current = Some(catch_up(self.context.server.cluster()).await);
                }
                Err(Failure::Record { may_be_new: true, .. }) if self.is_current == Some(false) => {
                    return Ok(Some(Objection::SchemaUnavailable));
                }
                Err(Failure::Record { position, mut message, id, .. }) => {
                    // The reason names types and fields.
                    let reader = Reader::new(self.context.server.schemas(), &self.context.session, "");
                    if let Some(id) = id
                        && let Err(denial) = reader.schema(&config.schemas.context, id)
                        && denial.code == Code::Denied
                    {
                        message = format!("the topic rejects record {position}, and {denial}");
                    }
                    return Ok(Some(Objection::SchemaViolation { position, message }));
                }
            }
        }
    }
}
