//! A trace passes from a producer to a worker, as OpenTelemetry's SDK sees it.

use std::collections::HashMap;

use opentelemetry::KeyValue;
use opentelemetry::propagation::TextMapPropagator;
use opentelemetry::trace::{SpanKind, TraceContextExt, TracerProvider};
use opentelemetry_sdk::error::OTelSdkResult;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{SdkTracerProvider, SpanData, SpanExporter};
use tokio::sync::watch;
use tracing::Instrument;
use tracing_opentelemetry::OpenTelemetrySpanExt;
use tracing_subscriber::layer::SubscriberExt;

use super::{TopicWithGroup, in_time};

#[derive(Debug)]
struct Exporter(watch::Sender<Vec<SpanData>>);

impl SpanExporter for Exporter {
    async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
        self.0.send_modify(|spans| spans.extend(batch));
        Ok(())
    }
}

#[tokio::test]
async fn the_span_of_a_worker_links_to_that_of_the_producer() {
    let (sender, mut spans) = watch::channel(Vec::new());
    let provider = SdkTracerProvider::builder().with_simple_exporter(Exporter(sender)).build();
    let layer = tracing_opentelemetry::layer().with_tracer(provider.tracer("test"));
    // With only one subscriber, `tracing` would let the threads of other tests switch these spans off.
    let _second = tracing::Dispatch::new(tracing_subscriber::registry());
    let _default = tracing::subscriber::set_default(tracing_subscriber::registry().with(layer));

    let fixture = TopicWithGroup::new().await;
    let checkout = tracing::info_span!("checkout");
    fixture
        .write([fixture.record(), fixture.record().header("Traceparent", "its own")])
        .instrument(checkout.clone())
        .await;
    fixture.write([fixture.record()]).await;

    let records = fixture.read(3).await;
    let mut expected = HashMap::new();
    TraceContextPropagator::new().inject_context(&checkout.context(), &mut expected);
    assert_eq!(records[0].header("traceparent"), Some(expected["traceparent"].as_bytes()));
    assert_eq!((records[1].headers.len(), records[2].headers.len()), (1, 0));

    let has_all = async { drop(spans.wait_for(|spans| spans.len() == 3).await) };
    in_time(fixture.member().work(1, has_all, async |_| Ok(()))).await.expect("stops");
    let spans = spans.borrow();
    assert_eq!(spans[0].links[0].span_context.span_id(), checkout.context().span().span_context().span_id());
    assert_eq!((&*spans[0].name, &spans[0].span_kind), (&*format!("process {}", fixture.name), &SpanKind::Consumer));
    for (key, value) in [("messaging.operation.type", "process"), ("messaging.consumer.group.name", &fixture.name)] {
        assert!(spans[0].attributes.contains(&KeyValue::new(key, value.to_owned())), "{key}");
    }
    assert!(spans[1].links.is_empty());
}
