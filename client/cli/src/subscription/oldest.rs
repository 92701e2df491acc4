//! The time of the oldest unfinished record in each partition of a share group.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_client::admin::ShareGroupOffset;
use highwater_client::consumer::Fetch;
use highwater_client::{Client, Isolation, Result};
use highwater_common::assignment::assign_from;

/// How long reading may delay the command.
const TIMEOUT: Duration = Duration::from_secs(3);
const FETCH_WAIT: Duration = Duration::from_millis(10);

type Timestamps = BTreeMap<(String, i32), i64>;

/// Returns the timestamp of the oldest unfinished record in each partition that has lag. This needs permission to read
/// the records, so some may be missing.
pub(super) async fn timestamps(client: &Client, offsets: &[ShareGroupOffset]) -> Timestamps {
    let mut timestamps = Timestamps::new();
    let _incomplete = tokio::time::timeout(TIMEOUT, read(client, offsets, &mut timestamps)).await;
    timestamps.retain(|_, timestamp| *timestamp >= 0);
    timestamps
}

async fn read(client: &Client, offsets: &[ShareGroupOffset], timestamps: &mut Timestamps) -> Result<()> {
    let behind: Vec<_> = offsets
        .iter()
        .filter(|offset| offset.lag > Some(0))
        .filter_map(|offset| Some((offset, offset.start?)))
        .collect();
    if behind.is_empty() {
        return Ok(());
    }
    let fetch = Fetch { max_wait: FETCH_WAIT, max_partition_bytes: 16 << 10, ..Fetch::default() };
    // Only the timestamp is used. An open transaction must not hide the age of the lag.
    let mut builder = client.consumer().fetch(fetch).isolation(Isolation::ReadUncommitted);
    for (ShareGroupOffset { topic, partition, .. }, start) in &behind {
        builder = assign_from(builder, topic, *partition, *start);
    }

    let mut consumer = builder.build().await?;
    while timestamps.len() < behind.len() {
        for record in consumer.poll(1, TIMEOUT).await? {
            consumer.pause(&record.topic, record.partition)?;
            timestamps.insert((record.topic.to_string(), record.partition), record.timestamp);
        }
    }
    Ok(())
}
