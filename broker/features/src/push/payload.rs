//! What is sent: records as JSON or as CloudEvents, with the signatures of Standard Webhooks.

use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use bytes::Bytes;
use highwater_common::json::http::{DecodedRecord, Encoding, Format};
use highwater_core::controller::subscriptions::{PayloadFormat, SigningKey};
use highwater_core::queue::Generation;
use highwater_services::base::random;
use hyper::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use hyper::{Method, Request};
use ring::{digest, hmac};
use uuid::Uuid;

use super::plan::Plan;
use super::{CLUSTER_HEADER, cloud_event};

/// The most bytes that a request body adds to the JSON of each record. `BODY_OVERHEAD` is the most that it adds once
/// for the whole body.
const RECORD_OVERHEAD: usize = 64;
pub(super) const BODY_OVERHEAD: usize = 300;

const JSON: HeaderValue = HeaderValue::from_static("application/json");

/// A record in the form in which it is sent. It shares no memory with its batch.
pub(super) struct Payload {
    body: Bytes,
    headers: Vec<(HeaderName, HeaderValue)>,
}

/// The records of one request.
pub(super) struct Message<'a> {
    pub(super) partition: i32,
    pub(super) generation: Generation,
    pub(super) offsets: &'a [i64],
    pub(super) payloads: Vec<Payload>,
    /// The number of this delivery attempt, starting at 1.
    pub(super) attempt: u32,
}

impl Payload {
    pub(super) fn of(plan: &Plan, partition: i32, record: &DecodedRecord) -> Self {
        match plan.settings.format {
            PayloadFormat::Json => {
                let json =
                    Format { encoding: Encoding::Schema, preview: usize::MAX }.json(&plan.topic, partition, record);
                Self { body: json.into_boxed_slice().into(), headers: Vec::new() }
            }
            PayloadFormat::CloudEvents => {
                let id = format!("{}-{partition}-{}", short_id(plan.topic_id), record.record.offset);
                let source = format!("/topics/{}/{partition}", plan.topic);
                let body = Bytes::copy_from_slice(record.record.value.as_deref().unwrap_or_default());
                Self { body, headers: cloud_event::headers(record, id, source) }
            }
        }
    }

    /// Returns an upper bound for the bytes that this payload adds to a request.
    pub(super) fn bytes(&self) -> usize {
        let mut bytes = self.body.len() + RECORD_OVERHEAD;
        for (name, value) in &self.headers {
            bytes += RECORD_OVERHEAD + name.as_str().len() + value.len();
        }
        bytes
    }
}

impl Message<'_> {
    /// Returns the signed request.
    pub(super) fn into_request(mut self, plan: &Plan, now_ms: i64) -> Request<Bytes> {
        let Payload { body, headers } = match plan.settings.format {
            PayloadFormat::Json => {
                Payload { body: self.json(&plan.subscription.name), headers: vec![(CONTENT_TYPE, JSON)] }
            }
            PayloadFormat::CloudEvents => self.payloads.pop().expect("a request has a record"),
        };
        let id = self.id(plan);
        let timestamp = (now_ms / 1000).to_string();

        let mut signatures = vec![signature(&plan.settings.key, &id, &timestamp, &body)];
        if let Some((replaced_key, until_ms)) = &plan.replaced_key
            && now_ms < *until_ms
        {
            signatures.push(signature(replaced_key, &id, &timestamp, &body));
        }

        let mut request = Request::new(body);
        *request.method_mut() = Method::POST;
        *request.uri_mut() = plan.settings.url.clone();
        request.headers_mut().extend(plan.settings.headers.iter().cloned().chain(headers).chain([
            own_header("webhook-id", &id),
            own_header("webhook-timestamp", &timestamp),
            own_header("webhook-signature", &signatures.join(" ")),
            own_header("highwater-attempt", &self.attempt.to_string()),
            own_header(CLUSTER_HEADER, &plan.cluster_id.to_string()),
        ]));
        request
    }

    /// Builds the JSON body of the request. Each record was serialized when it was read, and may be sent several times,
    /// so only its id and attempt number are added here, before its other fields.
    fn json(&mut self, subscription: &str) -> Bytes {
        let mut body = Vec::with_capacity(BODY_OVERHEAD + self.payloads.iter().map(Payload::bytes).sum::<usize>());
        // The name of a subscription has nothing that JSON escapes.
        body.extend_from_slice(format!("{{\"subscription\":\"{subscription}\",\"records\":[").as_bytes());
        for (index, (offset, payload)) in self.offsets.iter().zip(self.payloads.drain(..)).enumerate() {
            if index > 0 {
                body.push(b',');
            }
            let start = format!("{{\"id\":\"{}\",\"attempt\":{},", record_id(self.partition, *offset), self.attempt);
            body.extend_from_slice(start.as_bytes());
            body.extend_from_slice(payload.body.strip_prefix(b"{").expect("a record is an object"));
        }
        body.extend_from_slice(b"]}");
        body.into()
    }

    /// Returns the request's `webhook-id`. A retry of the same records has the same id, unless they are replayed, go to
    /// another subscription, or the subscription uses partial responses.
    fn id(&self, plan: &Plan) -> String {
        let mut hash = digest::Context::new(&digest::SHA256);
        hash.update(plan.subscription.id.as_bytes());
        for number in [self.generation.term.into(), self.generation.offset].iter().chain(self.offsets) {
            hash.update(&number.to_be_bytes());
        }
        // An endpoint ignores an id that it has answered with 2xx, also if that answer named records as failed.
        if plan.settings.is_partial {
            hash.update(&random().to_be_bytes());
        }
        let hash = u64::from_be_bytes(*hash.finish().as_ref().first_chunk().expect("it has 32 bytes"));
        format!("{}-{}-{hash:016x}", short_id(plan.topic_id), self.partition)
    }
}

/// Returns the id of a record in push requests and partial responses, as `partition:offset`.
pub(super) fn record_id(partition: i32, offset: i64) -> String {
    format!("{partition}:{offset}")
}

/// Formats a UUID as Kafka prints it, in URL-safe base64.
fn short_id(id: Uuid) -> String {
    URL_SAFE_NO_PAD.encode(id.as_bytes())
}

fn own_header(name: &'static str, value: &str) -> (HeaderName, HeaderValue) {
    (HeaderName::from_static(name), HeaderValue::from_str(value).expect("it is printable ASCII"))
}

fn signature(key: &SigningKey, id: &str, timestamp: &str, body: &[u8]) -> String {
    let mut signer = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, &key.0));
    for part in [id.as_bytes(), b".", timestamp.as_bytes(), b".", body] {
        signer.update(part);
    }
    format!("v1,{}", STANDARD.encode(signer.sign()))
}
