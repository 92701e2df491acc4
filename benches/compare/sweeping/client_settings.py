"""The settings of both client libraries. Timeouts and retries keep their defaults."""

from benches.compare.sweeping.cluster import MAX_MESSAGE_BYTES, Cluster

Settings = dict[str, object]

# With a short key.
RECORD_HEADER_BYTES = 14
# The header, and what the libraries reserve.
BATCH_SPARE_BYTES = 128
GROWN_BATCH_BYTES = 500_000
# Java allocates the whole size for each open batch.
ALL_BATCHES_BYTES = 64_000_000


def load(cluster: Cluster) -> Settings:
    draw = cluster.draw
    # An idempotent producer keeps its rate over a long round trip only if its batches can grow.
    settings = producer(cluster, min(GROWN_BATCH_BYTES, ALL_BATCHES_BYTES // draw.partitions))
    settings["enable.idempotence"] = "true" if draw.acks == "all" else "false"
    if draw.has_transactions:
        settings["transactional.id"] = "sweep"
    if draw.client == "librdkafka":
        # Only this log has the errors that the producer retries.
        settings["debug"] = "msg,eos"
    return settings


def flood(cluster: Cluster) -> Settings:
    # An idempotent producer has only five requests in flight, and would be the limit itself.
    return producer(cluster) | {"enable.idempotence": "false", "max.in.flight.requests.per.connection": 10_000}


def reader(cluster: Cluster) -> Settings:
    settings = connection(cluster) | {"enable.auto.commit": "false", "isolation.level": "read_committed"}
    if cluster.draw.client == "librdkafka":
        # The library needs the name of a group, but never joins it.
        settings |= {"group.id": "sweep", "fetch.queue.backoff.ms": 10, "debug": "topic"}
    return settings


def producer(cluster: Cluster, least_batch_size: int = 0) -> Settings:
    draw = cluster.draw
    batch_size = draw.batch_bytes + draw.batch_records * RECORD_HEADER_BYTES + BATCH_SPARE_BYTES
    batch_size = max(batch_size, least_batch_size)
    settings = connection(cluster) | {"acks": draw.acks, "batch.size": batch_size}
    if draw.client == "java":
        return settings | {"max.request.size": max(batch_size, 2**20), "buffer.memory": 2**30}
    return settings | {"message.max.bytes": MAX_MESSAGE_BYTES, "queue.buffering.max.messages": 0}


def connection(cluster: Cluster) -> Settings:
    settings: Settings = {"bootstrap.servers": cluster.bootstrap}
    if not cluster.draw.has_tls:
        return settings

    folder = cluster.certificates()
    authority, certificate, key = folder / "ca.crt", folder / "tls.crt", folder / "tls.key"
    settings["security.protocol"] = "SSL"
    if cluster.draw.client == "librdkafka":
        return settings | {"ssl.ca.location": authority, "ssl.certificate.location": certificate, "ssl.key.location": key}

    store = folder.parent / "client.pem"
    store.write_text(key.read_text() + certificate.read_text())
    settings |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": authority}
    return settings | {"ssl.keystore.type": "PEM", "ssl.keystore.location": store}
