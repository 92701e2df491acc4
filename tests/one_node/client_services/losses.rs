//! No record is lost in silence.

use std::sync::Arc;
use std::time::Duration;

use highwater_client::{Compression, ErrorCode, Kind};

use super::{DEADLINE, TopicWithGroup, in_time};

#[tokio::test]
async fn a_failed_record_fails_the_next_flush_or_close() {
    let fixture = TopicWithGroup::new().await;
    let producer = fixture.client.producer().compression(Compression::None).build();
    let too_large = fixture.record().value(vec![0; 30_000]);

    drop(producer.enqueue(too_large.clone()).await.expect("there is room"));
    let (first, second) = tokio::join!(producer.flush_checked(), producer.flush_checked());
    for error in [first, second].map(|flushed| flushed.expect_err("both have waited for it")) {
        assert_eq!((error.code(), error.possibly_written()), (Some(ErrorCode::MessageTooLarge), false));
        assert!(error.to_string().contains("for 1 record;"), "{error}");
    }
    drop(producer.enqueue(fixture.record()).await.expect("there is room"));
    producer.flush_checked().await.expect("nothing has failed since");

    // These fail before the call begins.
    for _ in 0..2 {
        drop(producer.enqueue(too_large.clone()).await.expect("there is room"));
        producer.flush().await;
    }
    let error = producer.close_checked(DEADLINE).await.expect_err("two are lost");
    assert!(error.to_string().contains("for 2 records;"), "{error}");
}

#[tokio::test]
async fn a_producer_that_is_dropped_with_unsent_records_logs_that() {
    let fixture = TopicWithGroup::new().await;
    let producer = fixture.client.producer().linger(DEADLINE).build();
    drop(producer.enqueue(fixture.record()).await.expect("there is room"));

    let log = tempfile::NamedTempFile::new().expect("a file");
    let subscriber =
        tracing_subscriber::fmt().with_ansi(false).with_writer(Arc::new(log.reopen().expect("opens"))).finish();
    tracing::subscriber::with_default(subscriber, || drop(producer));
    let log = std::io::read_to_string(log).expect("text");
    assert!(log.contains("dropped with unsent records") && log.contains("records=1"), "{log}");
}

#[tokio::test]
async fn the_commit_of_a_queue_has_one_result() {
    let fixture = TopicWithGroup::new().await;
    fixture.write([fixture.record()]).await;
    let mut consumer = fixture.queue().build().await.expect("joins");
    let delivery = in_time(consumer.poll(1, Duration::MAX)).await.expect("reads").remove(0);
    consumer.accept(&delivery);
    consumer.commit_checked().await.expect("is locked");
    consumer.accept(&delivery);
    assert_eq!(consumer.commit_checked().await.expect_err("is not locked").kind(), Kind::Lost);
}
