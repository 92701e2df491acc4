//! Who uses a Highwater cluster right now: its busiest clients, topics and partitions, and the problems of its clients.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

use highwater_protocol::acl::Operation;
use highwater_protocol::api::ApiKey;
use highwater_protocol::error_code::ErrorCode;
use highwater_protocol::message::describe_activity_response::{
    ReportedClient, ReportedName, ReportedProblem, ReportedUsage,
};
use highwater_protocol::message::{DescribeActivityRequest, DescribeActivityResponse};
use tokio::task::JoinSet;

use super::Admin;
use super::results::answer_within;
use crate::cluster::Needs;
use crate::error::{Error, Kind, Result, check_code};

/// How long a node may take to answer.
const NODE_TIMEOUT: Duration = Duration::from_secs(3);

/// Which activity to return. The default is that of all users and topics.
#[derive(Clone, Debug, Default)]
pub struct ActivityQuery {
    topic: Option<String>,
    user: Option<String>,
}

impl ActivityQuery {
    /// Selects what clients did with this topic.
    #[must_use]
    pub fn topic(self, topic: impl Into<String>) -> Self {
        Self { topic: Some(topic.into()), ..self }
    }

    /// Selects the clients of this user, whose name has no `User:`. The result has no partitions then.
    #[must_use]
    pub fn user(self, user: impl Into<String>) -> Self {
        Self { user: Some(user.into()), ..self }
    }
}

/// The answer to an [`ActivityQuery`]. Each node sends its 500 busiest rows of each kind.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Activity {
    /// The clients of the last five minutes, the busiest first.
    pub clients: Vec<ClientActivity>,
    /// The usage of all clients that are not listed.
    pub other_clients: RecentUsage,
    /// The topics, the busiest first.
    pub topics: Vec<TopicActivity>,
    /// The partitions, the busiest first.
    pub partitions: Vec<PartitionActivity>,
    /// The errors and the throttling of the last five minutes. Rejections and throttling come first.
    pub problems: Vec<ClientProblem>,
    /// The nodes whose activity is missing, each with the reason.
    pub unanswered: BTreeMap<i32, Error>,
}

/// What a client, a topic or a partition has used. Rates cover the last 20 to 25 seconds, and totals the last five to
/// six minutes.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
#[non_exhaustive]
pub struct RecentUsage {
    /// The rate at which batches are written.
    pub bytes_in_per_second: f64,
    /// The rate at which batches are read.
    pub bytes_out_per_second: f64,
    /// The rate of requests. For a topic, each read or write of a partition that has records counts as one.
    pub requests_per_second: f64,
    /// The total size of the written batches.
    pub bytes_in: i64,
    /// The total size of the read batches.
    pub bytes_out: i64,
    /// The total number of requests.
    pub requests: i64,
    /// The total number of errors in responses.
    pub errors: i64,
    /// The total time for which quotas have paused connections. For a topic, it is that of the topic's clients.
    pub throttled_ms: i64,
    /// The number by which the nodes rank their rows.
    weight: i64,
}

/// A client as the nodes tell it from others. Its texts come from the client, and may contain any characters.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub struct ClientIdentity {
    /// The user's name, or `ANONYMOUS`.
    pub user: String,
    /// The client id, which is `http` for callers of the HTTP port.
    pub client_id: String,
    /// The IP address.
    pub address: String,
}

/// What one client has done on all nodes.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ClientActivity {
    /// Who the client is.
    pub client: ClientIdentity,
    /// The name and version of the client's library, if it has sent them.
    pub software: Option<String>,
    /// The topic that the client uses most on its busiest node.
    pub topic: Option<String>,
    /// What the client has used.
    pub usage: RecentUsage,
}

/// How much all clients have used a topic.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct TopicActivity {
    /// The topic's name.
    pub topic: String,
    /// The reads, writes and errors of the topic.
    pub usage: RecentUsage,
}

/// How much all clients have used a partition.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct PartitionActivity {
    /// The topic's name.
    pub topic: String,
    /// The partition number.
    pub partition: i32,
    /// The reads, writes and errors of the partition.
    pub usage: RecentUsage,
}

/// An error that a client has got, or a quota that has throttled it.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ClientProblem {
    /// Who the client is.
    pub client: ClientIdentity,
    /// The error or the quota.
    pub cause: ProblemCause,
    /// Whether the problem stays until somebody acts. Other errors are normal, as after a change of leaders.
    pub is_lasting: bool,
    /// How often the client has got the error.
    pub count: i64,
    /// For how long the quota has paused the client's connections.
    pub throttled_ms: i64,
    /// How long ago the problem last occurred.
    pub idle_ms: i64,
}

/// The cause of a [`ClientProblem`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum ProblemCause {
    /// An error in responses.
    Error {
        /// The name of the request, such as `Produce`.
        api: String,
        /// The error.
        code: ErrorCode,
        /// The topic, if the error is about one that the caller may describe.
        topic: Option<String>,
    },
    /// The quota with this name, such as `producer_byte_rate`.
    Quota(String),
}

/// The responses of the nodes that have answered, and the errors of the others, by node id.
pub(super) struct NodeActivities {
    pub(super) responses: BTreeMap<i32, DescribeActivityResponse>,
    pub(super) unanswered: BTreeMap<i32, Error>,
}

impl Admin {
    /// Asks all nodes what their clients have done in the last five minutes, and adds it up. This needs the permission to
    /// describe the cluster, and leaves out the topics that the caller may not describe.
    ///
    /// A node that is silent or has an older release is named in [`Activity::unanswered`]. The call fails if no node
    /// answers, as with Apache Kafka.
    pub async fn activity(&self, query: &ActivityQuery) -> Result<Activity> {
        let request =
            DescribeActivityRequest { topic: query.topic.clone(), user: query.user.clone(), only_rotations: false };
        let NodeActivities { responses, unanswered } = self.activity_of_all_nodes(&request).await?;
        Ok(Activity { unanswered, ..merged(responses.into_values().collect()) })
    }

    /// Sends a request to all nodes. Fails if none answers.
    pub(super) async fn activity_of_all_nodes(&self, request: &DescribeActivityRequest) -> Result<NodeActivities> {
        let cluster = self.find_nodes().await?;
        let mut answers = JoinSet::new();
        for node in cluster.brokers.iter().map(|broker| broker.id) {
            let admin = self.clone();
            let request = request.clone();
            let is_fenced = cluster.fenced.contains(&node);
            answers.spawn(async move {
                if is_fenced {
                    return (node, Err(Error::new(Kind::Connect, "it is down, or cut off from the other nodes")));
                }
                (node, answer_within(NODE_TIMEOUT, admin.activity_of(node, &request)).await)
            });
        }

        let mut responses = BTreeMap::new();
        let mut unanswered = BTreeMap::new();
        for (node, answer) in answers.join_all().await {
            match answer {
                Ok(response) => {
                    responses.insert(node, response);
                }
                Err(error) => {
                    unanswered.insert(node, error);
                }
            }
        }
        // The error of a node that has answered says more than that of a silent one.
        if responses.is_empty()
            && let Some(error) = unanswered.values().max_by_key(|error| error.code().is_some())
        {
            return Err(error.clone());
        }
        Ok(NodeActivities { responses, unanswered })
    }

    async fn activity_of(&self, node: i32, request: &DescribeActivityRequest) -> Result<DescribeActivityResponse> {
        let connection = self.client.connection(node).await?;
        if connection.version(ApiKey::DescribeActivity).is_err() {
            let message =
                format!("node {node} does not count its clients: it has an older release, or is not Highwater");
            return Err(Error::new(Kind::Protocol, message));
        }

        let response = connection.call(request).await?;
        let is_about_cluster = response.error_code == ErrorCode::ClusterAuthorizationFailed.number();
        let topic = if is_about_cluster { None } else { request.topic.as_deref() };
        let what = || topic.map_or_else(|| "describing clients".to_owned(), |topic| format!("topic {topic}"));
        let checked = check_code(response.error_code, what, None);
        checked.needs(&self.client, Operation::Describe, topic.unwrap_or_default())?;
        Ok(response)
    }
}

impl Activity {
    /// Keeps the first `rows` of each list. The clients that go are added to [`Self::other_clients`].
    pub fn truncate(&mut self, rows: usize) {
        for client in self.clients.iter().skip(rows) {
            self.other_clients.include(client.usage);
        }
        self.clients.truncate(rows);
        self.topics.truncate(rows);
        self.partitions.truncate(rows);
        self.problems.truncate(rows);
    }
}

impl RecentUsage {
    fn of(reported: &ReportedUsage) -> Self {
        Self {
            bytes_in_per_second: reported.bytes_in_per_second,
            bytes_out_per_second: reported.bytes_out_per_second,
            requests_per_second: reported.requests_per_second,
            bytes_in: reported.bytes_in,
            bytes_out: reported.bytes_out,
            requests: reported.requests,
            errors: reported.errors,
            throttled_ms: reported.throttled_ms,
            weight: reported.weight,
        }
    }

    fn include(&mut self, other: Self) {
        self.bytes_in_per_second += other.bytes_in_per_second;
        self.bytes_out_per_second += other.bytes_out_per_second;
        self.requests_per_second += other.requests_per_second;
        self.bytes_in += other.bytes_in;
        self.bytes_out += other.bytes_out;
        self.requests += other.requests;
        self.errors += other.errors;
        self.throttled_ms += other.throttled_ms;
        self.weight += other.weight;
    }
}

/// Adds up the responses of the nodes.
fn merged(responses: Vec<DescribeActivityResponse>) -> Activity {
    let mut clients = Vec::new();
    let mut other_clients = RecentUsage::default();
    let mut topics = Vec::new();
    let mut partitions = Vec::new();
    let mut problems = Vec::new();
    for response in responses {
        clients.extend(response.clients);
        other_clients.include(RecentUsage::of(&response.others));
        topics.extend(response.topics.into_iter().map(|row| (row.topic, row.usage)));
        partitions.extend(response.partitions.into_iter().map(|row| ((row.topic, row.partition), row.usage)));
        problems.extend(response.problems);
    }
    Activity {
        clients: merged_clients(clients),
        other_clients,
        topics: merged_usage(topics).map(|(topic, usage)| TopicActivity { topic, usage }).collect(),
        partitions: merged_usage(partitions)
            .map(|((topic, partition), usage)| PartitionActivity { topic, partition, usage })
            .collect(),
        problems: merged_problems(problems),
        unanswered: BTreeMap::new(),
    }
}

fn merged_clients(mut rows: Vec<ReportedClient>) -> Vec<ClientActivity> {
    // The busiest node of a client names its topic.
    rows.sort_by_key(|row| Reverse(row.usage.weight));
    let mut clients: BTreeMap<ClientIdentity, ClientActivity> = BTreeMap::new();
    for row in rows {
        let sum = clients.entry(identity(row.client)).or_insert_with_key(|client| ClientActivity {
            client: client.clone(),
            software: None,
            topic: None,
            usage: RecentUsage::default(),
        });
        sum.software = sum.software.take().or(non_empty(row.software));
        sum.topic = sum.topic.take().or(non_empty(row.topic));
        sum.usage.include(RecentUsage::of(&row.usage));
    }

    let mut clients: Vec<ClientActivity> = clients.into_values().collect();
    clients.sort_by_key(|client| Reverse(client.usage.weight));
    clients
}

fn merged_usage<K: Ord>(rows: Vec<(K, ReportedUsage)>) -> impl Iterator<Item = (K, RecentUsage)> {
    let mut sums: BTreeMap<K, RecentUsage> = BTreeMap::new();
    for (key, usage) in rows {
        sums.entry(key).or_default().include(RecentUsage::of(&usage));
    }

    let mut sums: Vec<(K, RecentUsage)> = sums.into_iter().collect();
    sums.sort_by_key(|(_, usage)| Reverse(usage.weight));
    sums.into_iter()
}

fn merged_problems(rows: Vec<ReportedProblem>) -> Vec<ClientProblem> {
    let mut problems: BTreeMap<(ClientIdentity, ProblemCause), ClientProblem> = BTreeMap::new();
    for ReportedProblem { client, api, code, topic, quota, is_lasting, count, throttled_ms, idle_ms } in rows {
        let client = identity(client);
        let cause = match non_empty(quota) {
            Some(quota) => ProblemCause::Quota(quota),
            None => ProblemCause::Error { api, code: ErrorCode::from_number(code), topic: non_empty(topic) },
        };
        let key = (client.clone(), cause.clone());
        let empty = ClientProblem { client, cause, is_lasting, count: 0, throttled_ms: 0, idle_ms };
        let sum = problems.entry(key).or_insert(empty);
        sum.count += count;
        sum.throttled_ms += throttled_ms;
        sum.idle_ms = sum.idle_ms.min(idle_ms);
    }

    let mut problems: Vec<ClientProblem> = problems.into_values().collect();
    // A second of throttling ranks like one error.
    problems.sort_by_key(|problem| Reverse((problem.is_lasting, problem.count + problem.throttled_ms / 1000)));
    problems
}

fn identity(ReportedName { user, client_id, address }: ReportedName) -> ClientIdentity {
    ClientIdentity { user, client_id, address }
}

fn non_empty(text: String) -> Option<String> {
    if text.is_empty() { None } else { Some(text) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn row(client_id: &str, topic: &str, bytes_in: i64) -> ReportedClient {
        ReportedClient {
            client: ReportedName { client_id: client_id.to_owned(), ..ReportedName::default() },
            topic: topic.to_owned(),
            usage: ReportedUsage { bytes_in, weight: bytes_in, ..ReportedUsage::default() },
            ..ReportedClient::default()
        }
    }

    #[test]
    fn a_client_is_added_up_over_the_nodes_and_cut_rows_count_as_others() {
        let nodes = [vec![row("a", "x", 5), row("b", "y", 3)], vec![row("b", "z", 4)]];
        let responses = nodes.map(|clients| DescribeActivityResponse { clients, ..Default::default() });
        let mut activity = merged(responses.into());
        activity.truncate(1);

        let first = &activity.clients[0];
        assert_eq!(
            (first.client.client_id.as_str(), first.topic.as_deref(), first.usage.bytes_in),
            ("b", Some("z"), 7)
        );
        assert_eq!((activity.clients.len(), activity.other_clients.bytes_in), (1, 5));
    }
}
