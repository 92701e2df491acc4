"""Writes transactions with confluent-kafka, or reads what was committed. transactions.py says which values."""

import json
import sys
from collections.abc import Callable
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition

DEADLINE_S = 120


def write(bootstrap: str, topic: str, partitions: str, name: str, count: str) -> int:
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": name})
    producer.init_transactions(DEADLINE_S)
    for transaction in range(int(count)):
        producer.begin_transaction()
        for partition in range(int(partitions)):
            producer.produce(topic, f"{name} {transaction} {partition}", partition=partition)
        producer.flush()
        if transaction % 3 == 2:
            producer.abort_transaction(DEADLINE_S)
        else:
            producer.commit_transaction(DEADLINE_S)
    return int(count)


def copy(bootstrap: str, topic: str, _partitions: str, name: str, count: str, to: str) -> int:
    settings = {"bootstrap.servers": bootstrap, "group.id": name, "isolation.level": "read_committed"}
    consumer = Consumer(settings | {"enable.auto.commit": False, "auto.offset.reset": "earliest", "fetch.wait.max.ms": 100})
    consumer.subscribe([topic])
    producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": name})
    producer.init_transactions(DEADLINE_S)
    copied = transaction = 0
    while copied < int(count):
        messages: list[Any] = consumer.consume(40, 0.1)
        if not messages:
            continue
        producer.begin_transaction()
        first: dict[int, TopicPartition] = {}
        positions = {}
        for message in messages:
            if message.error():
                raise SystemExit(message.error())
            producer.produce(to, f"{name} copied {message.value().decode()}")
            first.setdefault(message.partition(), TopicPartition(topic, message.partition(), message.offset()))
            positions[message.partition()] = TopicPartition(topic, message.partition(), message.offset() + 1)
        producer.send_offsets_to_transaction(list(positions.values()), consumer.consumer_group_metadata(), DEADLINE_S)
        if transaction % 3 == 1:
            # librdkafka's abort stalls if a batch in flight gets a retriable error: it waits for that batch, but does not send it again.
            producer.flush()
            producer.abort_transaction(DEADLINE_S)
            for position in first.values():
                consumer.seek(position)
        else:
            producer.commit_transaction(DEADLINE_S)
            copied += len(messages)
        transaction += 1
    consumer.close()
    return copied


def read(bootstrap: str, topic: str, partitions: str, count: str) -> list[str]:
    consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": "unused", "isolation.level": "read_committed"})
    consumer.assign([TopicPartition(topic, partition, 0) for partition in range(int(partitions))])
    values: list[str] = []
    while len(values) < int(count):
        message = consumer.poll(DEADLINE_S)
        if message is None or message.error():
            raise SystemExit(f"{len(values)} of {count} records, then {message and message.error()}")
        values.append((message.value() or b"").decode())
    consumer.close()
    return values


FORMS: dict[str, Callable[..., object]] = {"write": write, "copy": copy, "read": read}
print(json.dumps(FORMS[sys.argv[1]](*sys.argv[2:])))
