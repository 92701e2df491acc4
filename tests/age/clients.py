"""What comes and goes in one round: a topic, producers, a transactional id, groups of both protocols, and logins."""

import json
import urllib.request

from confluent_kafka import Consumer, Producer

from tests.age.nodes import DEADLINE_SECONDS, AgingCluster
from tests.harness.node import HTTP
from tests.harness.wait import wait_for

USER = "operator"
PASSWORD = "a password for one test"
PARTITIONS = 6
RECORDS = 60
JOURNALLED_RECORDS = 1000
JOURNALLED_RECORD_BYTES = 40_000


def settings(cluster: AgingCluster) -> dict[str, str | int]:
    return {"bootstrap.servers": cluster.address, "log_level": 2}


def prepare(cluster: AgingCluster) -> None:
    cluster.run("topic", "create", "events", "-p", str(PARTITIONS))
    cluster.run("topic", "create", "table", "-p", str(PARTITIONS), "-c", "cleanup.policy=compact")
    cluster.run("topic", "create", "round-0", "-p", str(PARTITIONS))
    cluster.run("user", "create", USER, "--new-password-file", "-", text=PASSWORD)
    fill_journals(cluster)


def fill_journals(cluster: AgingCluster) -> None:
    """A journal gets its third file after 17 MiB, at any age. These few clients would need months for that."""
    producer = Producer({**settings(cluster), "linger.ms": 0})
    for _ in range(JOURNALLED_RECORDS):
        producer.produce("round-0", bytes(JOURNALLED_RECORD_BYTES))
        assert producer.flush(DEADLINE_SECONDS) == 0


def run_round(cluster: AgingCluster, number: int) -> None:
    topic = f"round-{number}"
    # Its records must not expire if a step of the clock comes late.
    cluster.run("topic", "create", topic, "-p", str(PARTITIONS), "-c", "retention.ms=-1")
    cluster.run("topic", "delete", f"round-{number - 1}", "--yes")

    write(Producer({**settings(cluster), "enable.idempotence": True}), ["events", "table"])
    transactional = Producer({**settings(cluster), "transactional.id": f"writer-{number}"})
    transactional.init_transactions(DEADLINE_SECONDS)
    transactional.begin_transaction()
    write(transactional, [topic])
    transactional.commit_transaction(DEADLINE_SECONDS)

    for protocol in ("classic", "consumer"):
        read(cluster, topic, f"{protocol}-{number}", protocol)
    for node in cluster.nodes:
        log_in(node.host)
        node.get("/metrics")


def write(producer: Producer, topics: list[str]) -> None:
    errors: list[object] = []
    for topic in topics:
        producer.list_topics(topic, DEADLINE_SECONDS)
        for key in range(RECORDS):
            producer.produce(topic, bytes(200), str(key), key % PARTITIONS, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(DEADLINE_SECONDS) == 0 and not any(errors), errors


def read(cluster: AgingCluster, topic: str, group: str, protocol: str) -> None:
    """Leaves a group behind, whose offsets in the table outlive the topic."""
    member = {"group.id": group, "group.protocol": protocol}
    consumer = Consumer({**settings(cluster), **member, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 50})
    consumer.subscribe([topic, "table"])
    seen: set[object] = set()

    def has_all() -> bool:
        seen.update((record.topic(), record.key()) for record in consumer.consume(1000, 0.05) if not record.error())
        return len(seen) == 2 * RECORDS

    wait_for(f"the records of {group}", has_all, DEADLINE_SECONDS, interval=0.05)
    consumer.close()


def log_in(host: str) -> None:
    body = json.dumps({"user": USER, "password": PASSWORD}).encode()
    request = urllib.request.Request(f"http://{host}:8080/v1/session", body, {"Content-Type": "application/json"})
    HTTP.open(request, timeout=DEADLINE_SECONDS).close()
