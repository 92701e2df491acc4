//! Selects the busiest clients, topics and partitions of a node, and the problems of its clients.

use std::cmp::Reverse;
use std::collections::HashMap;
use std::sync::Arc;

use highwater_protocol::ids::PartitionId;
use highwater_protocol::message::DescribeActivityResponse;
use highwater_protocol::message::describe_activity_response::{
    ReportedClient, ReportedName, ReportedPartition, ReportedProblem, ReportedTopic, ReportedUsage,
};
use uuid::Uuid;

use super::client::{ActiveClient, ClientHistory, ClientName, Problem, cut, is_rejection};
use super::limits::{NAME_BYTES, REPORTED_ROWS};
use super::series::{Series, Summary, recent_seconds};
use super::{Activity, WHOLE_TOPIC};

/// Which activity a report has.
pub struct ActivityFilter<'a> {
    /// Only what clients did with the topic that has this id and name.
    pub topic: Option<(Uuid, &'a str)>,
    /// Only the clients of this user. Partitions are left out then, because they are not counted by client.
    pub user: Option<&'a str>,
    /// Returns the name of a topic, if it exists and the caller may describe it.
    pub topic_name: &'a dyn Fn(Uuid) -> Option<String>,
    /// Whether the caller may describe a topic with this name, which need not exist.
    pub may_describe: &'a dyn Fn(&str) -> bool,
}

/// A report while it is collected.
struct Report<'a> {
    filter: &'a ActivityFilter<'a>,
    now_ms: u64,
    clients: Vec<(ReportedClient, Summary)>,
    topics: HashMap<Uuid, Summary>,
    partitions: Vec<(PartitionId, Summary)>,
    problems: Vec<ReportedProblem>,
}

impl Activity {
    /// Returns the heaviest rows of each table, the heaviest first.
    pub fn report(&self, filter: &ActivityFilter<'_>) -> DescribeActivityResponse {
        let now_ms = self.now_ms();
        let mut report = Report {
            filter,
            now_ms,
            clients: Vec::new(),
            topics: HashMap::new(),
            partitions: Vec::new(),
            problems: Vec::new(),
        };
        if filter.user.is_none() {
            for (partition, series) in self.partitions.read().iter() {
                report.add_partition(*partition, series.lock().summary(now_ms));
            }
        }

        let clients: Vec<Arc<ActiveClient>> = self.clients.lock().values().cloned().collect();
        let user = filter.user.map(|user| cut(user, NAME_BYTES));
        for client in clients.iter().filter(|client| user.is_none_or(|user| client.name.user == user)) {
            if let Some(history) = client.history.lock().as_deref() {
                report.add_client(client, history);
            }
        }

        let others = match (filter.user, filter.topic) {
            (Some(_), _) => Summary::default(),
            (None, Some((topic_id, _))) => report.unattributed(topic_id),
            (None, None) => self.others.lock().summary(now_ms),
        };
        report.finish(others)
    }
}

impl Report<'_> {
    fn includes(&self, topic_id: Uuid) -> bool {
        self.filter.topic.is_none_or(|(only, _)| only == topic_id)
    }

    fn add_partition(&mut self, (topic_id, partition): PartitionId, summary: Summary) {
        if summary.is_empty() || !self.includes(topic_id) {
            return;
        }
        *self.topics.entry(topic_id).or_default() += summary;
        if partition != WHOLE_TOPIC {
            self.partitions.push(((topic_id, partition), summary));
        }
    }

    fn add_client(&mut self, client: &ActiveClient, history: &ClientHistory) {
        let all = history.all.summary(self.now_ms);
        let mut topics = Vec::new();
        for (topic_id, series) in &history.topics {
            let mut summary = series.summary(self.now_ms);
            if summary.is_empty() || !self.includes(*topic_id) {
                continue;
            }

            // A quota pauses whole connections, so it delays all topics of the client.
            summary.total.throttled_ms = all.total.throttled_ms;
            let of_topic = self.topics.entry(*topic_id).or_default();
            if self.filter.user.is_some() {
                *of_topic += summary;
            } else {
                of_topic.total.throttled_ms += all.total.throttled_ms;
            }
            topics.push((*topic_id, summary));
        }
        topics.sort_by_key(|(_, summary)| Reverse(summary.weight()));

        let summary = match self.filter.topic {
            Some(_) => topics.first().map(|(_, summary)| *summary).unwrap_or_default(),
            None => all,
        };
        if summary.is_empty() {
            return;
        }
        let row = ReportedClient {
            client: reported_name(&client.name),
            software: client.software.lock().clone(),
            topic: topics.first().and_then(|(topic_id, _)| (self.filter.topic_name)(*topic_id)).unwrap_or_default(),
            usage: self.usage(summary),
        };
        self.clients.push((row, summary));

        for (problem, series) in &history.problems {
            if let Some(row) = self.problem(&client.name, problem, series) {
                self.problems.push(row);
            }
        }
    }

    fn problem(&self, client: &ClientName, problem: &Problem, series: &Series) -> Option<ReportedProblem> {
        let summary = series.summary(self.now_ms);
        if summary.is_empty() {
            return None;
        }

        let row = ReportedProblem {
            client: reported_name(client),
            count: summary.total.errors as i64,
            throttled_ms: summary.total.throttled_ms as i64,
            idle_ms: series.idle_ms(self.now_ms) as i64,
            ..ReportedProblem::default()
        };
        match problem {
            Problem::Throttled(quota) => Some(ReportedProblem { quota: (*quota).to_owned(), is_lasting: true, ..row }),
            Problem::Error { topic, .. } if self.filter.topic.is_some_and(|(_, only)| only != topic.as_str()) => None,
            Problem::Error { api, code, topic } => Some(ReportedProblem {
                api: api.name().to_owned(),
                code: code.number(),
                topic: if (self.filter.may_describe)(topic) { topic.clone() } else { String::new() },
                is_lasting: is_rejection(*code),
                ..row
            }),
        }
    }

    /// Returns the usage of a topic that no listed client accounts for: that of evicted clients, and of the nodes.
    fn unattributed(&self, topic_id: Uuid) -> Summary {
        let all = self.topics.get(&topic_id).copied().unwrap_or_default();
        self.clients.iter().fold(all, |rest, (_, summary)| rest.without(*summary))
    }

    fn finish(mut self, mut others: Summary) -> DescribeActivityResponse {
        self.clients.sort_by_key(|(_, summary)| Reverse(summary.weight()));
        for (_, summary) in self.clients.iter().skip(REPORTED_ROWS) {
            others += *summary;
        }
        self.clients.truncate(REPORTED_ROWS);

        let mut topics: Vec<(Uuid, Summary)> = std::mem::take(&mut self.topics).into_iter().collect();
        topics.sort_by_key(|(_, summary)| Reverse(summary.weight()));
        let topics = topics.into_iter().filter_map(|(topic_id, summary)| {
            Some(ReportedTopic { topic: (self.filter.topic_name)(topic_id)?, usage: self.usage(summary) })
        });
        let topics = topics.take(REPORTED_ROWS).collect();

        self.partitions.sort_by_key(|(_, summary)| Reverse(summary.weight()));
        let partitions = self.partitions.iter().filter_map(|&((topic_id, partition), summary)| {
            let topic = (self.filter.topic_name)(topic_id)?;
            Some(ReportedPartition { topic, partition, usage: self.usage(summary) })
        });
        let partitions = partitions.take(REPORTED_ROWS).collect();

        self.problems.sort_by_key(|problem| Reverse((problem.is_lasting, problem.count + problem.throttled_ms / 1000)));
        self.problems.truncate(REPORTED_ROWS);

        let others = self.usage(others);
        let clients = self.clients.into_iter().map(|(row, _)| row).collect();
        DescribeActivityResponse { clients, others, topics, partitions, problems: self.problems, ..Default::default() }
    }

    fn usage(&self, summary: Summary) -> ReportedUsage {
        let Summary { recent, total } = summary;
        let seconds = recent_seconds(self.now_ms);
        ReportedUsage {
            weight: summary.weight() as i64,
            bytes_in_per_second: recent.bytes_in as f64 / seconds,
            bytes_out_per_second: recent.bytes_out as f64 / seconds,
            requests_per_second: recent.requests as f64 / seconds,
            bytes_in: total.bytes_in as i64,
            bytes_out: total.bytes_out as i64,
            requests: total.requests as i64,
            errors: total.errors as i64,
            throttled_ms: total.throttled_ms as i64,
        }
    }
}

fn reported_name(ClientName { user, client_id, address }: &ClientName) -> ReportedName {
    ReportedName { user: user.clone(), client_id: client_id.clone(), address: address.to_string() }
}
