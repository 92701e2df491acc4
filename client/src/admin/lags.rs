//! Asks a Highwater cluster how many records follow committed offsets.

use std::collections::{BTreeMap, BTreeSet};

use highwater_protocol::message::describe_lags_request::{DescribeLagsRequest, LagOffset};

use super::{Admin, CommittedOffset};
use crate::error::Result;

/// The most offsets that a broker accepts in one request.
const OFFSETS_PER_REQUEST: usize = 1000;

impl Admin {
    /// Returns the lag of each offset, as the metrics of a Highwater cluster have it: the records from there on, without
    /// transaction markers and aborted records. It is `None` if the partition's leader does not say, as with Apache Kafka.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # async fn example(admin: Admin) -> Result<()> {
    /// let offsets = admin.group_offsets("billing").await?;
    /// let behind: i64 = admin.describe_lags(&offsets).await?.into_iter().flatten().sum();
    /// # Ok(()) }
    /// ```
    pub async fn describe_lags(&self, offsets: &[CommittedOffset]) -> Result<Vec<Option<i64>>> {
        if offsets.is_empty() {
            return Ok(Vec::new());
        }
        let topics: BTreeSet<&str> = offsets.iter().map(|offset| offset.topic.as_str()).collect();
        self.client.refresh_metadata(Some(&Vec::from_iter(topics)), false).await?;
        let mut by_leader: BTreeMap<i32, Vec<(usize, &CommittedOffset)>> = BTreeMap::new();
        for (at, committed) in offsets.iter().enumerate() {
            if let Some((leader, _)) = self.client.leader(&committed.topic, committed.partition) {
                by_leader.entry(leader).or_default().push((at, committed));
            }
        }

        let mut lags = vec![None; offsets.len()];
        for (leader, led) in by_leader {
            for chunk in led.chunks(OFFSETS_PER_REQUEST) {
                let wanted = chunk.iter().map(|(_, committed)| LagOffset {
                    topic: committed.topic.clone(),
                    partition: committed.partition,
                    offset: committed.offset,
                });
                let request = DescribeLagsRequest { offsets: wanted.collect(), ..DescribeLagsRequest::default() };
                let Ok(response) = self.client.call(leader, &request).await else { break };
                for ((at, _), lag) in chunk.iter().zip(response.lags) {
                    lags[*at] = (lag.error_code == 0).then_some(lag.records);
                }
            }
        }
        Ok(lags)
    }
}
