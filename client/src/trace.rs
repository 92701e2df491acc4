//! Passes traces through records, in the headers of W3C Trace Context, and by OpenTelemetry's conventions for messaging.

use opentelemetry::trace::{SpanContext, SpanId, TraceContextExt, TraceFlags, TraceId, TraceState};
use tracing::Span;
use tracing::field::Empty;
use tracing_opentelemetry::OpenTelemetrySpanExt;

use crate::Header;
use crate::record::ConsumerRecord;

const PARENT: &str = "traceparent";
const STATE: &str = "tracestate";

impl ConsumerRecord {
    /// Returns a span for processing this record, with a link to the span that sent it. Workers use it by themselves. Needs
    /// the feature `opentelemetry`.
    pub fn span(&self) -> Span {
        let span = tracing::info_span!(
            "process",
            otel.name = format!("process {}", self.topic),
            otel.kind = "consumer",
            otel.status_code = Empty,
            "error.type" = Empty,
            messaging.system = "kafka",
            messaging.operation.name = "process",
            "messaging.operation.type" = "process",
            messaging.consumer.group.name = Empty,
            messaging.destination.name = &*self.topic,
            messaging.destination.partition.id = %self.partition,
            messaging.kafka.offset = self.offset,
        );
        if let Some(parent) = self.trace_header(PARENT)
            && let Some(sender) = parse(parent, self.trace_header(STATE).unwrap_or_default())
        {
            span.add_link(sender);
        }
        span
    }

    fn trace_header(&self, name: &str) -> Option<&str> {
        let header = self.headers.iter().rfind(|header| is_named(header, name))?;
        std::str::from_utf8(header.value.as_ref()?).ok()
    }
}

/// Returns a copy of these headers with the W3C trace context of the current span added. Returns `None` if there is no
/// active trace, or if the headers already have a `traceparent`.
pub(crate) fn with_current_span(headers: &[Header]) -> Option<Vec<Header>> {
    let current = Span::current();
    if current.is_none() || headers.iter().any(|header| is_named(header, PARENT)) {
        return None;
    }
    let span = current.context().span().span_context().clone();
    if !span.is_valid() {
        return None;
    }

    let mut headers = headers.to_vec();
    let parent = format!("00-{}-{}-{:02x}", span.trace_id(), span.span_id(), span.trace_flags() & TraceFlags::SAMPLED);
    headers.push(Header { key: PARENT.into(), value: Some(parent.into()) });
    let state = span.trace_state().header();
    if !state.is_empty() {
        headers.push(Header { key: STATE.into(), value: Some(state.into()) });
    }
    Some(headers)
}

fn is_named(header: &Header, name: &str) -> bool {
    header.key.eq_ignore_ascii_case(name.as_bytes())
}

/// Parses the headers `traceparent` and `tracestate`. Returns `None` if the first is malformed, as W3C Trace Context
/// requires.
fn parse(parent: &str, state: &str) -> Option<SpanContext> {
    let mut parts = parent.trim().split('-');
    let version = hex_digits(parts.next()?, 2)?;
    let trace = TraceId::from_hex(hex_digits(parts.next()?, 32)?).ok()?;
    let span = SpanId::from_hex(hex_digits(parts.next()?, 16)?).ok()?;
    let flags = u8::from_str_radix(hex_digits(parts.next()?, 2)?, 16).ok()?;
    // Only later versions may have more parts.
    if version == "ff" || (version == "00" && parts.next().is_some()) {
        return None;
    }

    let state = state.parse().unwrap_or(TraceState::NONE);
    Some(SpanContext::new(trace, span, TraceFlags::new(flags), true, state)).filter(SpanContext::is_valid)
}

fn hex_digits(text: &str, length: usize) -> Option<&str> {
    (text.len() == length && text.bytes().all(|byte| byte.is_ascii_hexdigit())).then_some(text)
}

#[cfg(test)]
mod tests;
