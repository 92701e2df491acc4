//! DescribeEvents (key 32002, only Highwater has it), version 0: the events of the node that is asked, the oldest first.
//!
//! The response has the newest `max_events` of those from `since_ms` on and after `after_sequence`, or all of them if
//! `max_events` is not positive.

use highwater_protocol::acl::Operation;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_events_response::{DescribedEvent, EventField};
use highwater_protocol::message::{DescribeEventsRequest, DescribeEventsResponse};
use highwater_services::base::actions::Actions;
use highwater_services::events::{Event, EventSelection};
use highwater_services::security::access::Resource;

use crate::api::request::rights::missing_right;
use crate::api::request::{Answer, RequestContext};

pub(crate) fn describe(context: &RequestContext, request: DescribeEventsRequest, _: &mut Actions) -> Answer {
    if let Err(code) = context.require(Operation::Describe, Resource::Cluster) {
        return context.respond(&failed(code, missing_right(Operation::Describe)));
    }
    let limit = usize::try_from(request.max_events).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
    let selection = EventSelection { since_ms: request.since_ms, after_sequence: request.after_sequence, limit };
    let log = context.server.telemetry().events().clone();
    context.respond_exclusively(async move {
        let read = tokio::task::spawn_blocking(move || log.read(selection)).await;
        match read.unwrap_or_else(|error| Err(error.into())) {
            Ok(events) => {
                DescribeEventsResponse { events: events.into_iter().map(described).collect(), ..Default::default() }
            }
            Err(error) => failed(ErrorCode::KafkaStorageError, format!("cannot read the file of events: {error}")),
        }
    })
}

fn described(Event { sequence, timestamp_ms, level, message, fields }: Event) -> DescribedEvent {
    let fields = fields.into_iter().map(|(name, value)| EventField { name, value }).collect();
    DescribedEvent { sequence, timestamp_ms, level, message, fields }
}

fn failed(code: ErrorCode, message: String) -> DescribeEventsResponse {
    DescribeEventsResponse { error_code: code.number(), error_message: Some(message), ..Default::default() }
}
