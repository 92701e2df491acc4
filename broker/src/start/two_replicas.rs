//! Warns of settings that give partitions two replicas. Apache Kafka survives a stopped broker with them, but a majority of two is two.

use highwater_core::config::Settings;

/// The settings, and what stops while one of two replicas is down.
const SETTINGS: [(&str, &str); 3] = [
    ("offsets.topic.replication.factor", "consumer groups"),
    ("transaction.state.log.replication.factor", "transactions"),
    ("default.replication.factor", "topics with this default"),
];

pub(crate) fn warn(settings: &Settings) {
    for (name, affected) in SETTINGS {
        if settings.get(name).is_some_and(|value| value.trim().parse() == Ok(2)) {
            tracing::warn!(
                "{name} is 2: a partition with two replicas needs both, so {affected} stop while one node is down. Set it to 3"
            );
        }
    }
}
