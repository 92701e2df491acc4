//! The busiest clients, topics and partitions, and the problems of clients.

use highwater_client::admin::{Activity, ClientActivity, ClientIdentity, ClientProblem, ProblemCause, RecentUsage};
use serde::Serialize;

/// Who has used the cluster in the last five minutes. Each list begins with its most important row.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub struct ActivityStatus {
    clients: Vec<ClientUsageStatus>,
    /// The sum of all clients that are not listed.
    other_clients: UsageStatus,
    topics: Vec<TopicUsageStatus>,
    /// Empty if the activity is that of one user.
    partitions: Vec<PartitionUsageStatus>,
    problems: Vec<ClientProblemStatus>,
    /// One sentence for each node whose activity is missing.
    missing: Vec<String>,
}

/// Rates of the last 20 seconds, and totals of the last five minutes.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct UsageStatus {
    bytes_in_per_second: f64,
    bytes_out_per_second: f64,
    requests_per_second: f64,
    bytes_in: i64,
    bytes_out: i64,
    requests: i64,
    errors: i64,
    throttled_ms: i64,
}

/// A user with a client id at an address.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct ClientNameStatus {
    user: String,
    client_id: String,
    address: String,
}

/// What a client has used.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct ClientUsageStatus {
    #[serde(flatten)]
    client: ClientNameStatus,
    /// The name and version of the client's library.
    library: Option<String>,
    /// The topic that the client uses most.
    topic: Option<String>,
    #[serde(flatten)]
    usage: UsageStatus,
}

/// How much a topic is used.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct TopicUsageStatus {
    topic: String,
    #[serde(flatten)]
    usage: UsageStatus,
}

/// How much a partition is used.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct PartitionUsageStatus {
    topic: String,
    partition: i32,
    #[serde(flatten)]
    usage: UsageStatus,
}

/// An error that a client has got, or a quota that has throttled it.
#[derive(Serialize)]
#[cfg_attr(test, derive(schemars::JsonSchema))]
struct ClientProblemStatus {
    #[serde(flatten)]
    client: ClientNameStatus,
    /// Kafka's name of the error, or null for a quota.
    error: Option<String>,
    /// The request that has got the error.
    api: Option<String>,
    /// The topic that the error is about.
    topic: Option<String>,
    /// The name of the quota, or null for an error.
    quota: Option<String>,
    /// False for errors of normal operation, as after a change of leaders.
    is_lasting: bool,
    /// How often the client has got the error.
    count: i64,
    throttled_ms: i64,
    /// How long ago the problem last occurred.
    idle_ms: i64,
}

/// Returns one sentence for each node whose activity is missing.
pub fn missing_activity(activity: &Activity) -> Vec<String> {
    activity.unanswered.iter().map(|(node, error)| format!("the clients of node {node} are missing: {error}")).collect()
}

impl From<&Activity> for ActivityStatus {
    fn from(activity: &Activity) -> Self {
        let topics = activity.topics.iter();
        let topics =
            topics.map(|row| TopicUsageStatus { topic: row.topic.clone(), usage: UsageStatus::from(&row.usage) });
        let partitions = activity.partitions.iter().map(|row| PartitionUsageStatus {
            topic: row.topic.clone(),
            partition: row.partition,
            usage: UsageStatus::from(&row.usage),
        });
        Self {
            clients: activity.clients.iter().map(ClientUsageStatus::from).collect(),
            other_clients: UsageStatus::from(&activity.other_clients),
            topics: topics.collect(),
            partitions: partitions.collect(),
            problems: activity.problems.iter().map(ClientProblemStatus::from).collect(),
            missing: missing_activity(activity),
        }
    }
}

impl From<&RecentUsage> for UsageStatus {
    fn from(usage: &RecentUsage) -> Self {
        let rounded = |rate: f64| (rate * 100.0).round() / 100.0;
        Self {
            bytes_in_per_second: rounded(usage.bytes_in_per_second),
            bytes_out_per_second: rounded(usage.bytes_out_per_second),
            requests_per_second: rounded(usage.requests_per_second),
            bytes_in: usage.bytes_in,
            bytes_out: usage.bytes_out,
            requests: usage.requests,
            errors: usage.errors,
            throttled_ms: usage.throttled_ms,
        }
    }
}

impl From<&ClientIdentity> for ClientNameStatus {
    fn from(client: &ClientIdentity) -> Self {
        Self { user: client.user.clone(), client_id: client.client_id.clone(), address: client.address.clone() }
    }
}

impl From<&ClientActivity> for ClientUsageStatus {
    fn from(activity: &ClientActivity) -> Self {
        Self {
            client: ClientNameStatus::from(&activity.client),
            library: activity.software.clone(),
            topic: activity.topic.clone(),
            usage: UsageStatus::from(&activity.usage),
        }
    }
}

impl From<&ClientProblem> for ClientProblemStatus {
    fn from(problem: &ClientProblem) -> Self {
        let status = Self {
            client: ClientNameStatus::from(&problem.client),
            error: None,
            api: None,
            topic: None,
            quota: None,
            is_lasting: problem.is_lasting,
            count: problem.count,
            throttled_ms: problem.throttled_ms,
            idle_ms: problem.idle_ms,
        };
        match &problem.cause {
            ProblemCause::Error { api, code, topic } => {
                Self { error: Some(code.name().to_owned()), api: Some(api.clone()), topic: topic.clone(), ..status }
            }
            ProblemCause::Quota(quota) => Self { quota: Some(quota.clone()), ..status },
        }
    }
}
