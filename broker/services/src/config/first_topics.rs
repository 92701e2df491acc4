//! Parses the topics to create at startup, written as in `KAFKA_CREATE_TOPICS`:
//! NAME:PARTITIONS:REPLICAS:CLEANUP_POLICY, with commas between topics.

use highwater_core::config::declared::topic::CLEANUP_POLICY;
use highwater_core::config::topic::CleanupPolicy;

use super::ConfigError;

/// A topic to create if it does not exist.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct FirstTopic {
    /// The topic's name.
    pub name: String,
    /// The number of partitions; -1 for the broker's `num.partitions`.
    pub partitions: i32,
    /// The replication factor; -1 for the broker's `default.replication.factor`.
    pub replicas: i16,
    /// `cleanup.policy`, if it is not the broker's.
    pub cleanup_policy: Option<CleanupPolicy>,
}

/// Parses a list of topics to create at startup. Line breaks separate them as well as commas, as in Kafka's images.
pub(super) fn parse_first_topics(list: &str) -> Result<Vec<FirstTopic>, ConfigError> {
    let topics = list.split([',', '\n']).map(str::trim).filter(|topic| !topic.is_empty());
    topics.map(|topic| parse_first_topic(topic).map_err(|reason| invalid_topic(topic, &reason))).collect()
}

fn invalid_topic(topic: &str, reason: &str) -> ConfigError {
    let form = "write NAME:PARTITIONS:REPLICAS or NAME:PARTITIONS:REPLICAS:CLEANUP_POLICY";
    ConfigError::BadValue(format!("cluster.topics (KAFKA_CREATE_TOPICS) {topic}: {reason}; {form}"))
}

fn parse_first_topic(text: &str) -> Result<FirstTopic, String> {
    let parts: Vec<&str> = text.split(':').map(str::trim).collect();
    let part = |position: usize| parts.get(position).copied().filter(|part| !part.is_empty());
    let name = part(0).ok_or("the topic has no name")?.to_owned();
    if parts.len() > 4 {
        return Err(format!("too many parts ({})", parts.len()));
    }
    let checked_policy = part(3).map(|policy| CLEANUP_POLICY.definition().check(policy)).transpose()?;
    let cleanup_policy = checked_policy.and_then(|policy| CLEANUP_POLICY.parse(&policy));
    let partitions = part(1).map_or(Ok(-1), |count| positive(count, "partitions"))?;
    let replicas = part(2).map_or(Ok(-1), |count| positive(count, "replicas"))?;
    Ok(FirstTopic { name, partitions, replicas, cleanup_policy })
}

fn positive<N: std::str::FromStr + PartialOrd + Default>(text: &str, what: &str) -> Result<N, String> {
    text.parse()
        .ok()
        .filter(|count| *count > N::default())
        .ok_or_else(|| format!("{text:?} is not a valid number of {what}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_of_topics_is_read() {
        let topic = |name: &str, partitions, replicas, policy: Option<&str>| FirstTopic {
            name: name.to_owned(),
            partitions,
            replicas,
            cleanup_policy: policy.and_then(|policy| CLEANUP_POLICY.parse(policy)),
        };
        let read = parse_first_topics("orders:6:3, prices:1:1:compact,\nplain,").expect("a good list");
        assert_eq!(
            read,
            [topic("orders", 6, 3, None), topic("prices", 1, 1, Some("compact")), topic("plain", -1, -1, None)]
        );
        for (list, reason) in [
            ("orders:six:1", "\"six\" is not a valid number of partitions"),
            ("orders:1:0", "\"0\" is not a valid number of replicas"),
            ("orders:1:1:squash", "squash"),
            (":1:1", "the topic has no name"),
            ("a:1:1:compact:1", "too many parts (5)"),
        ] {
            let error = parse_first_topics(list).expect_err(reason).to_string();
            assert!(error.contains(reason) && error.contains("write NAME:PARTITIONS:REPLICAS"), "{error}");
        }
    }
}
