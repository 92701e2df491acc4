//! Consumers without a group.

use std::time::Duration;

use highwater_client::StartFrom;
use highwater_client::admin::ChangeMode;

use super::{TopicWithGroup, in_time};

/// A consumer of a whole topic never read added partitions, and reported neither an error nor a lag.
#[tokio::test]
async fn only_the_consumer_of_a_whole_topic_reads_added_partitions() -> highwater_client::Result<()> {
    let fixture = TopicWithGroup::with_partitions(1).await;
    fixture.write([fixture.record()]).await;
    let named = fixture.client.consumer().assign(&fixture.name, [0]).set("metadata.max.age.ms", "100")?.build().await?;
    let whole = fixture.client.consumer().topic(&fixture.name).start_from(StartFrom::Latest);
    let mut whole = whole.set("metadata.max.age.ms", "1000")?.build().await?;

    fixture.client.admin().create_partitions(&fixture.name, 3, ChangeMode::Apply).await?;
    fixture.write([0, 1, 2, 2].map(|partition| fixture.record().partition(partition))).await;
    let mut read = Vec::new();
    while read.len() < 4 {
        let records = in_time(whole.poll(10, Duration::MAX)).await?;
        read.extend(records.iter().map(|record| (record.partition, record.offset)));
    }

    read.sort_unstable();
    assert_eq!(read, [(0, 1), (1, 0), (2, 0), (2, 1)]);
    assert_eq!((whole.lag().len(), named.assignment().len()), (3, 1));
    Ok(())
}
