"""A low-rate client with librdkafka: an idempotent producer, and a member of a group that reads its records."""

import asyncio
import time
from typing import Any

from confluent_kafka import Consumer, KafkaError, Producer

from tests.memory.tally import TIMEOUT_SECONDS, Tally
from tests.memory.topics import HEARTBEATS

KIND = "librdkafka"
RECORD_SECONDS = 0.25


class Bystander:
    def __init__(self, bootstrap: str, tally: Tally) -> None:
        self.tally = tally
        self.sent_count = 0
        self.acknowledged: set[bytes] = set()
        self.received: set[bytes] = set()

        settings = {"bootstrap.servers": bootstrap, "log_level": 0, "error_cb": self.on_error}
        self.producer = Producer(settings | {"enable.idempotence": True, "message.timeout.ms": TIMEOUT_SECONDS * 1000})
        self.consumer = Consumer(settings | {"group.id": "bystander", "auto.offset.reset": "earliest", "auto.commit.interval.ms": 1000})
        self.consumer.subscribe([HEARTBEATS])

    async def run(self) -> None:
        while True:
            self.send()
            await asyncio.sleep(RECORD_SECONDS)
            self.poll()

    async def catch_up(self) -> None:
        """Returns once a new record is acknowledged, and the consumer has all acknowledged ones."""
        last_value = self.send()
        while last_value not in self.acknowledged or not self.acknowledged <= self.received:
            if len(self.producer) == 0 and last_value not in self.acknowledged:
                last_value = self.send()
            await asyncio.sleep(0.05)
            self.poll()

    def close(self) -> None:
        """An open producer would connect to the nodes of the next mix."""
        self.producer.purge()
        self.producer.close()
        self.consumer.close()

    def send(self) -> bytes:
        value = str(self.sent_count).encode()
        self.sent_count += 1
        begun = time.monotonic()

        def on_delivery(error: Any, _: Any) -> None:
            if not error:
                self.acknowledged.add(value)
            elif error.code() not in (KafkaError._PURGE_QUEUE, KafkaError._PURGE_INFLIGHT):
                self.tally.reject(KIND, error.name(), begun)

        self.producer.produce(HEARTBEATS, value, on_delivery=on_delivery)
        return value

    def poll(self) -> None:
        self.producer.poll(0)
        while (record := self.consumer.poll(0)) is not None:
            if record.error():
                self.on_error(record.error())
            else:
                self.received.add(record.value() or b"")

    def on_error(self, error: Any) -> None:
        # It also reports this when it replaces its first connections, and a real loss has an error of its own.
        if error.code() != KafkaError._ALL_BROKERS_DOWN:
            self.tally.reject(KIND, error.name(), time.monotonic() - RECORD_SECONDS)
