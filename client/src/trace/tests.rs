//! A trace passes from a producer to a worker, as OpenTelemetry's SDK sees it.

use std::collections::HashMap;
use std::time::Duration;

use highwater_tests::node::TestNode;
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

use super::parse;
use crate::{Client, Record, StartFrom};

const DEADLINE: Duration = Duration::from_secs(120);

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

    let node = TestNode::start(&[("offsets.topic.num.partitions", "1"), ("group.initial.rebalance.delay.ms", "0")]);
    node.create_topic("orders", 1, &[]);
    let client = Client::builder(node.process.kafka().to_string()).connect().await.expect("connects");
    let producer = client.producer().build();
    let checkout = tracing::info_span!("checkout");
    for record in [Record::new("orders"), Record::new("orders").header("Traceparent", "its own")] {
        async { producer.send(record).await }.instrument(checkout.clone()).await.expect("is written");
    }
    producer.send(Record::new("orders")).await.expect("is written");

    let reader = || client.consumer().topic("orders").start_from(StartFrom::Earliest);
    let mut consumer = reader().build().await.expect("builds");
    let mut records = Vec::new();
    while records.len() < 3 {
        let polled = tokio::time::timeout(DEADLINE, consumer.poll(3, Duration::MAX)).await;
        records.extend(polled.expect("ends in time").expect("reads"));
    }

    let mut expected = HashMap::new();
    TraceContextPropagator::new().inject_context(&checkout.context(), &mut expected);
    assert_eq!(records[0].header("traceparent"), Some(expected["traceparent"].as_bytes()));
    assert_eq!((records[1].headers.len(), records[2].headers.len()), (1, 0));

    let has_all = async { drop(spans.wait_for(|spans| spans.len() == 3).await) };
    let worker = reader().group("billing").work(1, has_all, async |_| Ok(()));
    tokio::time::timeout(DEADLINE, worker).await.expect("ends in time").expect("stops");
    let spans = spans.borrow();
    assert_eq!(spans[0].links[0].span_context.span_id(), checkout.context().span().span_context().span_id());
    assert_eq!((&*spans[0].name, &spans[0].span_kind), ("process orders", &SpanKind::Consumer));
    for (key, value) in [("messaging.operation.type", "process"), ("messaging.consumer.group.name", "billing")] {
        assert!(spans[0].attributes.contains(&KeyValue::new(key, value.to_owned())), "{key}");
    }
    assert!(spans[1].links.is_empty());
}

#[test]
fn a_malformed_parent_is_ignored() {
    let ids = "0123456789abcdef0123456789abcdef-0123456789abcdef";
    let sender = parse(&format!(" 00-{ids}-01 "), "shop=1").expect("valid");
    assert_eq!(format!("{}-{}", sender.trace_id(), sender.span_id()), ids);
    assert!(sender.is_sampled() && sender.trace_state().get("shop") == Some("1"));
    assert!(parse(&format!("01-{ids}-00-more"), "?").is_some());

    let zeros = format!("00-{:032}-{:016}-01", 0, 0);
    for parent in
        [format!("00-{ids}"), format!("00-{ids}-01-more"), format!("ff-{ids}-01"), "00-1-1-01".to_owned(), zeros]
    {
        assert_eq!(parse(&parent, ""), None, "{parent}");
    }
}
