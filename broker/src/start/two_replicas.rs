//! Warns of settings that give partitions two replicas. Apache Kafka survives a stopped broker with them, but a majority of two is two.

use highwater_core::config::Settings;
use highwater_core::config::declared::broker::{
    DEFAULT_REPLICATION_FACTOR, OFFSETS_TOPIC_REPLICATION_FACTOR, TRANSACTION_STATE_LOG_REPLICATION_FACTOR,
};

pub(crate) fn warn(settings: &Settings) {
    let factors = [
        (
            OFFSETS_TOPIC_REPLICATION_FACTOR.name(),
            OFFSETS_TOPIC_REPLICATION_FACTOR.unsigned(settings),
            "consumer groups",
        ),
        (
            TRANSACTION_STATE_LOG_REPLICATION_FACTOR.name(),
            TRANSACTION_STATE_LOG_REPLICATION_FACTOR.unsigned(settings),
            "transactions",
        ),
        (DEFAULT_REPLICATION_FACTOR.name(), DEFAULT_REPLICATION_FACTOR.unsigned(settings), "topics with this default"),
    ];
    for (name, replicas, affected) in factors {
        if replicas == 2 {
            tracing::warn!(
                "{name} is 2: a partition with two replicas needs both, so {affected} stop while one node is down. Set it to 3"
            );
        }
    }
}
