//! Properties that contradict each other.

use std::sync::Arc;

use highwater_client::{Assignor, GroupProtocol};

use super::TopicWithGroup;

/// The last of `acks=1` and `enable.idempotence=true` won without a word.
#[tokio::test]
async fn a_property_that_another_one_overrides_is_logged() -> Result<(), Box<dyn std::error::Error>> {
    let fixture = TopicWithGroup::new().await;
    let log = tempfile::NamedTempFile::new()?;
    let subscriber = tracing_subscriber::fmt().with_ansi(false).with_writer(Arc::new(log.reopen()?)).finish();
    // With only one subscriber, `tracing` turns a log line off for all threads when another test reaches it first.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let _logging = tracing::subscriber::set_default(subscriber);

    for [first, second] in [
        [("acks", "1"), ("max.in.flight", "10")],
        [("enable.idempotence", "true"), ("acks", "all")],
        [("acks", "1"), ("enable.idempotence", "true")],
        [("enable.idempotence", "true"), ("acks", "0")],
        [("enable.idempotence", "true"), ("max.in.flight", "6")],
        [("linger.ms", "2000"), ("delivery.timeout.ms", "1000")],
    ] {
        fixture.client.producer().set(first.0, first.1)?.set(second.0, second.1)?.build();
    }
    fixture.member().remote_assignor("range").build().await?;
    fixture.member().protocol(GroupProtocol::Consumer).assignors([Assignor::Range]).build().await?;

    let expected = [
        r#"ignored="acks=1" used="enable.idempotence=true""#,
        r#"ignored="enable.idempotence=true" used="acks=0""#,
        r#"ignored="max.in.flight.requests.per.connection=6""#,
        "set linger.ms below delivery.timeout.ms",
        r#"ignored="group.remote.assignor""#,
        r#"ignored="partition.assignment.strategy""#,
    ];
    let log = std::fs::read_to_string(log.path())?;
    assert_eq!(log.lines().count(), expected.len(), "{log}");
    assert!(log.lines().zip(expected).all(|(line, part)| line.contains(part)), "{log}");
    Ok(())
}
