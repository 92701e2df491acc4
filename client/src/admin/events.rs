//! The events of a Highwater cluster: what its nodes logged, and the changes that clients made.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::message::DescribeEventsRequest;
use highwater_protocol::message::describe_events_response::DescribedEvent;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::results::answer_within;
use super::{Admin, ClusterDescription};
use crate::cluster::{Broker, Needs};
use crate::connection::Connection;
use crate::error::{Error, Kind, Result, check_code};

/// How long a node may take to answer.
const NODE_TIMEOUT: Duration = Duration::from_secs(3);
/// Identical events from different nodes within this time are merged into one.
const SAME_EVENT_MS: u64 = 5000;

/// How serious an event is.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[non_exhaustive]
pub enum EventLevel {
    /// A normal event.
    #[default]
    Info,
    /// Something that an operator should look at.
    Warn,
    /// Something failed.
    Error,
}

impl EventLevel {
    /// Returns the level's name as it appears in a node's log: `INFO`, `WARN` or `ERROR`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Info => "INFO",
            Self::Warn => "WARN",
            Self::Error => "ERROR",
        }
    }

    /// Returns the level with this name, in any letter case.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::Info, Self::Warn, Self::Error].into_iter().find(|level| level.name().eq_ignore_ascii_case(name.trim()))
    }
}

/// An event that one or more nodes have logged. Parts of its message and fields come from clients, and may contain any
/// characters.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Event {
    /// When the first node logged the event, in milliseconds since the Unix epoch.
    pub timestamp_ms: i64,
    /// The ids of the nodes that logged the event, in order.
    pub nodes: Vec<i32>,
    /// How serious the event is.
    pub level: EventLevel,
    /// What happened.
    pub message: String,
    /// The event's structured fields, as names and values. An event about a change that a client made has `resource`,
    /// `detail`, `principal`, `address` and `client`.
    pub fields: Vec<(String, String)>,
}

/// Which events to return. The default is all that the nodes have.
#[derive(Clone, Debug, Default)]
pub struct EventQuery {
    since_ms: i64,
    nodes: Vec<i32>,
    level: EventLevel,
    limit: Option<usize>,
    /// The sequence number of the last event that each node has sent.
    cursors: BTreeMap<i32, i64>,
    /// The timestamp at which the first result began, if its limit cut off older events. A node that answers only a
    /// later query is not asked for events before this time.
    begin_ms: Option<i64>,
    /// The newest events that were returned, to recognize them when further nodes send them too.
    returned: Vec<Event>,
}

impl EventQuery {
    /// Selects events from this time on, in milliseconds since the Unix epoch.
    #[must_use]
    pub fn since_ms(self, since_ms: i64) -> Self {
        Self { since_ms, ..self }
    }

    /// Asks only these nodes. Without any, asks all.
    #[must_use]
    pub fn nodes(self, nodes: impl IntoIterator<Item = i32>) -> Self {
        Self { nodes: nodes.into_iter().collect(), ..self }
    }

    /// Selects events that are at least this serious.
    #[must_use]
    pub fn level(self, level: EventLevel) -> Self {
        Self { level, ..self }
    }

    /// Selects only the newest `limit` events.
    #[must_use]
    pub fn limit(self, limit: usize) -> Self {
        Self { limit: Some(limit), ..self }
    }

    fn request(&self, node: i32) -> DescribeEventsRequest {
        // Nodes do not select by level. To them, 0 is no limit.
        let limit = if self.level == EventLevel::Info { self.limit } else { None };
        let cursor = self.cursors.get(&node).copied();
        DescribeEventsRequest {
            since_ms: if cursor.is_none() { self.begin_ms.unwrap_or(self.since_ms) } else { self.since_ms },
            after_sequence: cursor.unwrap_or(-1),
            max_events: limit.map_or(0, |limit| i32::try_from(limit.max(1)).unwrap_or(0)),
        }
    }
}

/// The answer to an [`EventQuery`].
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Events {
    /// The events, the oldest first.
    pub events: Vec<Event>,
    /// The ids of the nodes that sent their events, in order.
    pub answered: Vec<i32>,
    /// The nodes whose events are missing, each with the reason.
    pub unanswered: BTreeMap<i32, Error>,
    /// The query that returns the events after this result.
    pub next: EventQuery,
}

impl Admin {
    /// Asks the nodes for their events, and merges them by time. An event that several nodes logged is returned once.
    ///
    /// A node that is silent or has an older release is named in [`Events::unanswered`]. Apache Kafka has no events.
    ///
    /// ```no_run
    /// # use highwater_client::{admin::*, *};
    /// # use std::time::Duration;
    /// # async fn example(admin: Admin) -> Result<()> {
    /// // Print the last ten events, then follow new ones.
    /// let mut query = EventQuery::default().limit(10);
    /// loop {
    ///     let answer = admin.events(&query).await?;
    ///     answer.events.iter().for_each(|event| println!("{:?}", event.message));
    ///     query = answer.next;
    ///     tokio::time::sleep(Duration::from_secs(1)).await;
    /// }
    /// # }
    /// ```
    pub async fn events(&self, query: &EventQuery) -> Result<Events> {
        let answers = self.ask_nodes(query).await?;

        let mut all = Vec::new();
        let mut unanswered = BTreeMap::new();
        let mut cursors = query.cursors.clone();
        let mut answered = Vec::new();
        for (node, answer) in answers {
            match answer {
                Ok(events) => {
                    answered.push(node);
                    if let Some(last) = events.last() {
                        cursors.insert(node, last.sequence);
                    }
                    let events = events.into_iter().map(|reported| event(node, reported));
                    all.extend(events.filter(|event| event.level >= query.level));
                }
                Err(error) if matches!(error.kind(), Kind::Denied | Kind::Login) => return Err(error),
                Err(error) => {
                    unanswered.insert(node, error);
                }
            }
        }

        let mut returned = merged(query.returned.clone(), all);
        let new = &returned[query.returned.len()..];
        let skipped = new.len().saturating_sub(query.limit.unwrap_or(usize::MAX));
        let events = new[skipped..].to_vec();

        let is_cut = query.limit.is_some_and(|limit| limit <= new.len());
        let begin_ms =
            if is_cut { events.first().or(new.last()).map(|event| event.timestamp_ms) } else { query.begin_ms };
        let newest_ms = returned.iter().map(|event| event.timestamp_ms).max().unwrap_or_default();
        returned.retain(|event| event.timestamp_ms.abs_diff(newest_ms) <= SAME_EVENT_MS);
        let next = EventQuery { limit: None, cursors, begin_ms, returned, ..query.clone() };
        Ok(Events { events, answered, unanswered, next })
    }

    /// Asks the nodes of a query at the same time, and returns their answers by node id.
    async fn ask_nodes(&self, query: &EventQuery) -> Result<BTreeMap<i32, Result<Vec<DescribedEvent>>>> {
        let cluster = self.find_nodes().await?;
        if let Some(unknown) = query.nodes.iter().find(|id| cluster.brokers.iter().all(|broker| broker.id != **id)) {
            let all: Vec<String> = cluster.brokers.iter().map(|broker| broker.id.to_string()).collect();
            let message = format!("node {unknown} does not exist: the ids in the cluster are {}", all.join(","));
            return Err(Error::new(Kind::Config, message));
        }

        let mut answers = JoinSet::new();
        for node in cluster.brokers {
            if !query.nodes.is_empty() && !query.nodes.contains(&node.id) {
                continue;
            }

            let admin = self.clone();
            let request = query.request(node.id);
            let is_fenced = cluster.fenced.contains(&node.id);
            answers.spawn(async move {
                let answer = answer_within(NODE_TIMEOUT, admin.events_of(&node, is_fenced, &request)).await;
                (node.id, answer)
            });
        }
        Ok(BTreeMap::from_iter(answers.join_all().await))
    }

    /// Returns all nodes of the cluster, and refreshes their addresses in the client's metadata. If a node does not
    /// answer within a short timeout, the next one is asked.
    pub(super) async fn find_nodes(&self) -> Result<ClusterDescription> {
        // Each request goes to the next node.
        let refresh = || self.client.refresh_metadata(Some(&[]), false);
        if timeout(NODE_TIMEOUT, refresh()).await.is_err() {
            refresh().await?;
        }
        match timeout(NODE_TIMEOUT, self.describe_cluster()).await {
            Ok(cluster) => cluster,
            Err(_) => self.describe_cluster().await,
        }
    }

    async fn events_of(
        &self,
        node: &Broker,
        is_fenced: bool,
        request: &DescribeEventsRequest,
    ) -> Result<Vec<DescribedEvent>> {
        // The metadata leaves out a fenced node, whose events may tell why it is fenced.
        let connection = if is_fenced {
            Arc::new(Connection::connect(&node.address(), self.client.settings()).await?)
        } else {
            self.client.connection(node.id).await?
        };
        if connection.version(ApiKey::DescribeEvents).is_err() {
            return Err(Error::new(Kind::Protocol, "it keeps no events: it has an older release, or is not Highwater"));
        }

        let response = connection.call(request).await?;
        let what = || "describing events".to_owned();
        let message = response.error_message.as_deref();
        check_code(response.error_code, what, message).needs(&self.client, Operation::Describe, "")?;
        Ok(response.events)
    }
}

fn event(node: i32, DescribedEvent { timestamp_ms, level, message, fields, .. }: DescribedEvent) -> Event {
    let fields = fields.into_iter().map(|field| (field.name, field.value)).collect();
    Event { timestamp_ms, nodes: vec![node], level: EventLevel::from_name(&level).unwrap_or_default(), message, fields }
}

/// Merges the events of single nodes, ordered by time. An event that several nodes logged appears once, with all of
/// them.
fn merged(mut events: Vec<Event>, mut new: Vec<Event>) -> Vec<Event> {
    new.sort_by_key(|event| (event.timestamp_ms, event.nodes[0]));
    let text = |event: &Event| (event.message.clone(), event.fields.clone());
    let mut by_text: HashMap<_, Vec<usize>> = HashMap::new();
    for (at, event) in events.iter().enumerate() {
        by_text.entry(text(event)).or_default().push(at);
    }

    for event in new {
        let equal = by_text.entry(text(&event)).or_default();
        let node = event.nodes[0];
        equal.retain(|at| events[*at].timestamp_ms.abs_diff(event.timestamp_ms) <= SAME_EVENT_MS);
        match equal.iter().find(|at| !events[**at].nodes.contains(&node)) {
            Some(at) => {
                events[*at].nodes.push(node);
                events[*at].nodes.sort_unstable();
            }
            None => {
                equal.push(events.len());
                events.push(event);
            }
        }
    }
    events
}
