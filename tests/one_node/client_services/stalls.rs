//! What the client logs while it cannot continue.

use std::sync::Arc;
use std::time::Duration;

use highwater_client::admin::NewTopic;
use highwater_client::group::{ListenerFuture, Rebalance, RebalanceListener};
use highwater_client::{Client, GroupProtocol, Record, TopicPartition};
use highwater_tests::node::TestNode;
use highwater_tests::wait;

use super::{DEADLINE, SETTINGS, TopicWithGroup};

struct HungListener;

impl RebalanceListener for HungListener {
    fn assigned<'a>(&'a self, _: &'a Rebalance, _: &'a [TopicPartition]) -> ListenerFuture<'a> {
        Box::pin(std::future::pending())
    }
}

/// These waits and retries were logged at the level DEBUG, or not at all.
#[tokio::test]
async fn each_long_wait_is_logged_with_its_reason() -> Result<(), Box<dyn std::error::Error>> {
    let log = tempfile::NamedTempFile::new()?;
    let subscriber = tracing_subscriber::fmt().with_writer(Arc::new(log.reopen()?)).finish();
    // With only one subscriber, `tracing` turns a log line off for all threads when another test reaches it first.
    let _second = tracing::Dispatch::new(tracing::subscriber::NoSubscriber::new());
    let _logging = tracing::subscriber::set_default(subscriber);

    let fixture = TopicWithGroup::new().await;
    let _hung = fixture.member().listener(HungListener).build().await?;
    let _misspelt = fixture.client.consumer().group("a").topic("odrers").build().await?;
    let _misspelt_queue = fixture.client.share_consumer("b").topic("odrers").build().await?;

    let mut node = TestNode::start(SETTINGS);
    let client = Client::builder(node.process.kafka().to_string()).connect().await?;
    let producer = client.producer().build();
    producer.send(Record::new("t")).await?;
    let _alone = client.consumer().topic("t").build().await?;
    let classic = client.consumer().group("c").topic("t").build().await?;
    let newer = client.consumer().group("d").topic("t").protocol(GroupProtocol::Consumer).build().await?;
    client.admin().create_topic(NewTopic::new("empty"), false).await?;
    let mut queue = client.share_consumer("e").topic("empty").build().await?;
    wait::until_async("the queue is assigned", DEADLINE, async || {
        queue.poll(1, Duration::ZERO).await.is_ok() && !queue.assignment().is_empty()
    })
    .await;
    for member in [&classic, &newer] {
        wait::until_async("the member is assigned", DEADLINE, async || member.position("t", 0).is_some()).await;
    }
    node.process.kill();
    drop(producer.enqueue(Record::new("t").partition(0)).await?);
    tokio::spawn(async move { queue.poll(1, Duration::MAX).await });

    for reason in [
        "waits for the listener's `assigned`",
        "topic odrers of group a does not exist",
        "topic odrers of group b does not exist",
        "cannot write to t-0: ",
        "cannot fetch t-0: ",
        "cannot take part in group c: ",
        "cannot take part in group d: ",
        "cannot take part in share group e: ",
        "cannot fetch for share group e: ",
    ] {
        let is_logged = async || std::fs::read_to_string(log.path()).expect("is text").contains(reason);
        wait::until_async(reason, DEADLINE, is_logged).await;
    }
    Ok(())
}
