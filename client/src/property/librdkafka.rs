//! The properties of librdkafka that this client has under another name, or not at all.

/// Property names that only librdkafka has, each with its name in the Java client.
const SYNONYMS: [(&str, &str); 9] = [
    ("compression.codec", "compression.type"),
    ("fetch.message.max.bytes", "max.partition.fetch.bytes"),
    ("fetch.wait.max.ms", "fetch.max.wait.ms"),
    ("max.in.flight", "max.in.flight.requests.per.connection"),
    ("message.timeout.ms", "delivery.timeout.ms"),
    ("metadata.broker.list", "bootstrap.servers"),
    ("queue.buffering.max.ms", "linger.ms"),
    ("request.required.acks", "acks"),
    ("socket.timeout.ms", "request.timeout.ms"),
];

/// Boolean librdkafka properties, each with the only value that this client supports.
const FIXED_SWITCHES: [(&str, bool); 7] = [
    ("api.version.request", true),
    ("check.crcs", true),
    ("enable.auto.offset.store", true),
    ("enable.partition.eof", false),
    ("enable.ssl.certificate.verification", true),
    ("socket.keepalive.enable", false),
    ("socket.nagle.disable", true),
];

/// Returns Java's name for a property of librdkafka, and any other name as it is.
pub fn javas_name(key: &str) -> &str {
    SYNONYMS.iter().find(|(name, _)| *name == key).map_or(key, |(_, javas)| *javas)
}

/// Returns whether the client always behaves as this value of a boolean property asks.
pub(super) fn is_always(key: &str, is_on: bool) -> bool {
    FIXED_SWITCHES.contains(&(key, is_on))
}

/// Returns advice on what to use instead of an unsupported property.
pub(super) fn advice(key: &str) -> Option<&'static str> {
    Some(match key {
        "batch.num.messages" | "sticky.partitioning.linger.ms" => "use batch.size, in bytes",
        "queue.buffering.max.messages" => "use buffer.memory, in bytes",
        "queued.min.messages" => "use queued.max.bytes",
        "receive.message.max.bytes" => "use fetch.max.bytes",
        "retries" | "message.send.max.retries" => "the producer retries until delivery.timeout.ms, so use that",
        "retry.backoff.max.ms" => "the producer's pause is always retry.backoff.ms, so use that",
        "reconnect.backoff.ms" | "reconnect.backoff.max.ms" | "fetch.error.backoff.ms" => {
            "remove it, since the client always pauses from 100 ms to 1 s"
        }
        "transactional.id" | "transaction.timeout.ms" => {
            "call `transactional` and `transaction_timeout` for a producer"
        }
        "delivery.report.only.error" => "drop each `Delivery`, and call `Producer::flush_checked`",
        "enable.auto.offset.store" => "set enable.auto.commit=false and call `commit_record`, or use `work`",
        "enable.partition.eof" => "`Consumer::lag` is 0 at the end of a partition",
        "max.poll.records" => "pass the limit to `poll`",
        "statistics.interval.ms" => "pass `Statistics` to `ClientBuilder::hooks`",
        "debug" | "log_level" | "log.connection.close" => {
            "set the level of highwater_client in your `tracing` subscriber"
        }
        "enable.ssl.certificate.verification" => "name the broker's certificate or its CA in ssl.ca.location",
        "socket.keepalive.enable" | "connections.max.idle.ms" => {
            "request.timeout.ms ends a dead connection, so use that"
        }
        "socket.send.buffer.bytes" | "socket.receive.buffer.bytes" => "remove it, since the system sizes the buffers",
        "broker.address.family" | "client.dns.lookup" => "remove it, since the client tries all addresses of a name",
        "api.version.request" | "api.version.fallback.ms" | "broker.version.fallback" => {
            "remove it, since the client always asks a broker for its versions"
        }
        "check.crcs" | "socket.nagle.disable" => "remove it, since it is always true",
        _ if key.starts_with("sasl.oauthbearer.") => "fetch the token in a function, and pass that to `Sasl::token`",
        _ if key.starts_with("sasl.kerberos.") => "set sasl.mechanism to SCRAM-SHA-512, PLAIN or OAUTHBEARER",
        _ => return None,
    })
}
