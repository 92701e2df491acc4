//! The names of the properties that each builder accepts.

pub(crate) const CLIENT: &[&str] = &[
    "allow.auto.create.topics",
    "bootstrap.servers",
    "client.id",
    "request.timeout.ms",
    "socket.connection.setup.timeout.ms",
    "sasl.jaas.config",
    "sasl.mechanism",
    "sasl.mechanisms",
    "sasl.password",
    "sasl.username",
    "security.protocol",
    "ssl.ca.location",
    "ssl.ca.pem",
    "ssl.certificate.location",
    "ssl.certificate.pem",
    "ssl.endpoint.identification.algorithm",
    "ssl.key.location",
    "ssl.key.password",
    "ssl.key.pem",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
];

pub(crate) const PRODUCER: &[&str] = &[
    "acks",
    "allow.auto.create.topics",
    "batch.size",
    "buffer.memory",
    "client.rack",
    "compression.type",
    "delivery.timeout.ms",
    "enable.idempotence",
    "linger.ms",
    "max.block.ms",
    "max.in.flight.requests.per.connection",
    "max.request.size",
    "metadata.max.age.ms",
    "partitioner",
    "partitioner.rack.aware",
    "retry.backoff.ms",
];

pub(crate) const CONSUMER: &[&str] = &[
    "auto.commit.interval.ms",
    "auto.offset.reset",
    "client.rack",
    "enable.auto.commit",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "group.id",
    "group.instance.id",
    "group.protocol",
    "group.remote.assignor",
    "heartbeat.interval.ms",
    "isolation.level",
    "max.partition.fetch.bytes",
    "max.poll.interval.ms",
    "metadata.max.age.ms",
    "partition.assignment.strategy",
    "queued.max.bytes",
    "session.timeout.ms",
];

pub(crate) const SHARE_CONSUMER: &[&str] = &[
    "client.rack",
    "fetch.max.bytes",
    "fetch.max.wait.ms",
    "fetch.min.bytes",
    "max.poll.interval.ms",
    "share.acquire.mode",
];

/// Returns the name of the builder that accepts a property, such as `client.producer()`, for use in an error message.
pub(super) fn builder_of(key: &str) -> Option<&'static str> {
    match key {
        "compression.level" | "message.max.bytes" | "queue.buffering.max.kbytes" => Some("`client.producer()`"),
        "queued.max.messages.kbytes" => Some("`client.consumer()`"),
        "client.rack" | "metadata.max.age.ms" | "topic.metadata.refresh.interval.ms" => {
            Some("`client.producer()` or `client.consumer()`")
        }
        _ if CLIENT.contains(&key) => Some("`Client::builder`"),
        _ if PRODUCER.contains(&key) => Some("`client.producer()`"),
        _ if CONSUMER.contains(&key) => Some("`client.consumer()`"),
        _ if SHARE_CONSUMER.contains(&key) => Some("`client.share_consumer`"),
        _ => None,
    }
}
