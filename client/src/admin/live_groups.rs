//! Groups in a cluster whose brokers do not all answer.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_protocol::message::ListGroupsRequest;
use highwater_protocol::message::list_groups_response::ListedGroup;
use tokio::time::Instant;

use super::states::{GroupState, GroupType};
use super::{Admin, GroupListing};
use crate::cluster::{Client, RETRY_BACKOFF};
use crate::error::{Error, Kind, Result, check_code};

/// The topic whose leaders coordinate groups.
pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";

/// The groups that could be listed.
#[derive(Clone, Debug, Default)]
pub struct LiveGroups {
    /// The groups, ordered by id.
    pub groups: Vec<GroupListing>,
    /// Why groups may be missing; empty if all are listed.
    pub missing: Vec<Error>,
}

impl Admin {
    /// Lists the groups of all brokers that answer. While some do not, or partitions of the offsets topic have no leader, it tries again
    /// for up to `time`: other brokers take over the groups of a lost one.
    pub async fn list_live_groups(&self, time: Duration) -> Result<LiveGroups> {
        let deadline = Instant::now() + time;
        loop {
            let listed = self.list_groups_once(deadline).await;
            let is_final = match &listed {
                Ok(listed) => listed.missing.is_empty(),
                Err(error) => !error.is_retriable(),
            };
            if is_final || Instant::now() >= deadline {
                return listed;
            }
            tokio::time::sleep(RETRY_BACKOFF).await;
        }
    }

    async fn list_groups_once(&self, deadline: Instant) -> Result<LiveGroups> {
        let (metadata, _) = self.client.refresh_metadata(Some(&[OFFSETS_TOPIC]), false).await?;
        let brokers: Vec<i32> = metadata.brokers.iter().map(|broker| broker.id).collect();
        let requests: Vec<_> =
            brokers.iter().map(|broker| tokio::spawn(groups_until(deadline, self.client.clone(), *broker))).collect();
        let mut listed = LiveGroups::default();
        let mut groups = BTreeSet::new();
        for request in requests {
            match request.await {
                Ok(Ok(found)) => groups.extend(found),
                Ok(Err(error)) => listed.missing.push(error),
                Err(error) => {
                    listed.missing.push(Error::new(Kind::Closed, format!("listing groups: {error}")).with_source(error))
                }
            }
        }
        listed.groups = groups.into_iter().collect();
        let partitions =
            metadata.topics.get(OFFSETS_TOPIC).map(|topic| topic.partitions.as_slice()).unwrap_or_default();
        let leaderless = partitions.iter().filter(|partition| !brokers.contains(&partition.leader)).count();
        if leaderless > 0 {
            let message = format!("{leaderless} of {} partitions of {OFFSETS_TOPIC} have no leader", partitions.len());
            listed.missing.push(Error::new(Kind::TimedOut, message));
        }
        Ok(listed)
    }
}

async fn groups_until(deadline: Instant, client: Client, broker: i32) -> Result<Vec<GroupListing>> {
    match tokio::time::timeout_at(deadline, groups_of(&client, broker)).await {
        Ok(groups) => groups,
        Err(_) => Err(Error::new(Kind::TimedOut, format!("listing the groups of broker {broker}: no answer in time"))),
    }
}

/// Lists the groups that one broker coordinates.
pub(super) async fn groups_of(client: &Client, broker: i32) -> Result<Vec<GroupListing>> {
    let response = client.call(broker, &ListGroupsRequest::default()).await?;
    check_code(response.error_code, || format!("listing the groups of broker {broker}"), None)?;
    Ok(response.groups.into_iter().map(listing).collect())
}

fn listing(group: ListedGroup) -> GroupListing {
    GroupListing {
        group: group.group_id,
        state: GroupState::from_name(&group.group_state),
        // Brokers that do not name the type know only classic groups.
        kind: if group.group_type.is_empty() { GroupType::Classic } else { GroupType::from_name(&group.group_type) },
        protocol_type: group.protocol_type,
    }
}
