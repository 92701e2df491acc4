"""Numbered records from a producer to a consumer group, both of librdkafka."""

import threading
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from confluent_kafka import Consumer, KafkaError, Message, Producer

TOPIC = "numbers"
PAUSE_S = 0.05
TIMEOUT_S = 300


class Load:
    """Runs until `finish`, which checks that no client has failed, and that each record was read once."""

    def __init__(self, of_producer: dict[str, Any], of_consumer: dict[str, Any]) -> None:
        self.sent = 0
        self.acknowledged = 0
        self.longest_wait_s = 0.0
        self.read: dict[tuple[int | None, int | None], int] = {}
        self.failures: list[str] = []
        self.changed = threading.Condition()
        self.is_producing = True
        self.is_consuming = True

        self.producer = Producer(of_producer | {"enable.idempotence": True, "log_level": 0})
        self.consumer = Consumer(of_consumer | {"group.id": "readers", "auto.offset.reset": "earliest", "log_level": 0})
        threads = ThreadPoolExecutor()
        self.producing = threads.submit(self.produce)
        self.consuming = threads.submit(self.consume)

    def produce(self) -> None:
        while self.is_producing:
            self.producer.produce(TOPIC, key=str(self.sent), value=str(self.sent), on_delivery=self.delivered)
            self.sent += 1
            next_record = time.monotonic() + PAUSE_S
            while (left := next_record - time.monotonic()) > 0:
                self.producer.poll(max(left, 0.001))

    def delivered(self, error: KafkaError | None, record: Message) -> None:
        with self.changed:
            if error:
                self.failures.append(f"producer: {error}")
            else:
                self.acknowledged += 1
                self.longest_wait_s = max(self.longest_wait_s, record.latency() or 0)

    def consume(self) -> None:
        self.consumer.subscribe([TOPIC])
        while self.is_consuming:
            record = self.consumer.poll(0.5)
            with self.changed:
                if record is not None and record.error():
                    self.failures.append(f"consumer: {record.error()}")
                elif record is not None:
                    self.read[record.partition(), record.offset()] = int(record.value() or b"")
                self.changed.notify_all()
        self.consumer.close()

    def wait_for_more(self, records: int) -> None:
        """Waits until all records so far are read, and this many more."""
        wanted = set(range(self.sent + records))
        with self.changed:
            is_done = self.changed.wait_for(lambda: bool(self.failures) or wanted <= set(self.read.values()), TIMEOUT_S)
        assert is_done and not self.failures, f"{len(self.read)} of {len(wanted)} records were read; failures: {self.failures[:5]}"

    def take_longest_wait_s(self) -> float:
        with self.changed:
            longest = self.longest_wait_s
            self.longest_wait_s = 0
            return longest

    def stop(self) -> None:
        self.is_producing = False
        self.is_consuming = False

    def finish(self) -> None:
        self.is_producing = False
        self.producing.result()
        self.producer.flush(TIMEOUT_S)
        self.wait_for_more(0)
        self.stop()
        self.consuming.result()
        assert self.acknowledged == self.sent and sorted(self.read.values()) == list(range(self.sent))
