"""A share group under test: its topic and writer, its workers, and its dead letters."""

import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType

from tests.harness.check import Failure
from tests.harness.wait import wait_for
from tests.interop.share import checker
from tests.interop.share.workers import DEADLINE_S, Delivery, Position, Worker

PARTITIONS = 3
# What the workers are to do with the records, in turns. The length is a prime, so each partition gets all of them.
VALUES = ["reject", "retry", "fail", "renew", *["accept"] * 19]
RECORDS_PER_SECOND = 50


class Group:
    """The group and its topic have the same name."""

    def __init__(self, name: str, bootstrap: str, folder: Path) -> None:
        self.name, self.bootstrap, self.folder = name, bootstrap, folder
        self.client: dict[str, Any] = {"bootstrap.servers": bootstrap, "log_level": 0, "reconnect.backoff.max.ms": 500}
        self.workers: list[Worker] = []
        self.former_workers: list[Worker] = []
        self.written: dict[Position, str] = {}
        self.write_errors: list[KafkaError] = []
        self.letters: dict[Position, str] = {}
        self.create()

        self.producer = Producer(self.client | {"enable.idempotence": True, "linger.ms": 50})
        self.stopping = threading.Event()
        self.writing = threading.Thread(target=self.write_until_stopped, daemon=True)
        self.letter_reader = Consumer(self.client | {"group.id": "unused", "enable.auto.commit": False})
        self.letter_reader.assign([TopicPartition(f"dlq.{name}", 0, OFFSET_BEGINNING)])

    def create(self) -> None:
        admin = AdminClient(self.client)
        letters = NewTopic(f"dlq.{self.name}", 1, config={"errors.deadletterqueue.group.enable": "true"})
        for created in admin.create_topics([NewTopic(self.name, PARTITIONS), letters]).values():
            created.result()

        settings = {
            "share.auto.offset.reset": "earliest",
            "errors.deadletterqueue.topic.name": letters.topic,
            "errors.deadletterqueue.copy.record.enable": "true",
        }
        entries = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in settings.items()]
        resource = ConfigResource(ResourceType.GROUP, self.name, incremental_configs=entries)
        admin.incremental_alter_configs([resource])[resource].result()

    def write(self, number: int, value: str) -> None:
        self.producer.produce(self.name, value, str(number), partition=number % PARTITIONS, on_delivery=self.note_written)
        self.producer.poll(0)

    def note_written(self, error: KafkaError | None, message: Message) -> None:
        if error:
            self.write_errors.append(error)
        else:
            self.written[position_of(message)] = (message.value() or b"").decode()

    def write_until_stopped(self) -> None:
        number = 0
        while not self.stopping.wait(1 / RECORDS_PER_SECOND):
            self.write(number, VALUES[number % len(VALUES)])
            number += 1

    def stop_writing(self) -> None:
        self.stopping.set()
        if self.writing.is_alive():
            self.writing.join()
        if self.producer.flush(DEADLINE_S) or self.write_errors:
            raise Failure(f"records could not be written: {self.write_errors[:3]}")

    def join(self, client: str) -> Worker:
        log = self.folder / f"{self.name}-{len(self.workers) + len(self.former_workers)}.log"
        self.workers.append(Worker(client, [self.bootstrap, self.name, self.name], log))
        return self.workers[-1]

    def remove(self, worker: Worker) -> Worker:
        """Returns a worker that is no longer expected to run."""
        self.workers.remove(worker)
        self.former_workers.append(worker)
        return worker

    def leave_all(self) -> None:
        for worker in list(self.workers):
            self.remove(worker).leave()

    def deliveries(self) -> list[Delivery]:
        return [delivery for worker in self.workers + self.former_workers for delivery in worker.deliveries]

    def wait_for(self, what: str, condition: Callable[[], object]) -> float:
        """Returns the seconds until the condition held."""

        def story() -> str:
            return "\n  ".join([what, *map(str, self.workers)])

        def check_workers() -> None:
            if any(worker.process.poll() is not None for worker in self.workers):
                raise Failure(f"a worker ended while the test waited for {story()}")

        begun = time.monotonic()
        wait_for(story, condition, DEADLINE_S, meanwhile=check_workers)
        return time.monotonic() - begun

    def wait_for_progress(self, after: str) -> float:
        """Waits until each worker, and each partition, has a confirmed acknowledgement of a record that comes from now on."""
        seen = [len(worker.deliveries) for worker in self.workers]

        def all_work() -> bool:
            partitions = [{new.position[0] for new in worker.deliveries[count:] if new.confirmed} for worker, count in zip(self.workers, seen)]
            return all(partitions) and len(set().union(*partitions)) == PARTITIONS

        return self.wait_for(f"confirmed acknowledgements after {after}", all_work)

    def wait_until_finished(self) -> None:
        self.wait_for("each record to be done or a dead letter", lambda: not checker.unfinished(self.written, self.deliveries(), self.read_letters()))

    def read_letters(self) -> dict[Position, str]:
        for letter in self.letter_reader.consume(1000, 0):
            if not letter.error():
                headers = {name.removeprefix("__dlq.errors."): value for name, value in dict(letter.headers() or []).items()}
                self.letters[int(headers["partition"] or ""), int(headers["offset"] or "")] = (letter.value() or b"").decode()
        return self.letters

    def leader(self, topic: str, key: int) -> int:
        """Returns the node that leads partition `key`, modulo the number of partitions."""
        leader = -1

        def has_leader() -> bool:
            nonlocal leader
            partitions = AdminClient(self.client).list_topics(topic, DEADLINE_S).topics[topic].partitions
            leader = partitions[key % len(partitions)].leader if partitions else -1
            return leader >= 0

        self.wait_for(f"a leader of {topic}", has_leader)
        return leader

    def coordinator(self) -> int:
        java_hash = 0
        for letter in self.name:
            java_hash = (java_hash * 31 + ord(letter)) % 2**32
        return self.leader("__consumer_offsets", java_hash % 2**31)

    def end(self) -> None:
        """Leaves nothing running, whatever happened."""
        self.stopping.set()
        for worker in self.workers + self.former_workers:
            worker.kill()
        self.letter_reader.close()


def position_of(message: Message) -> Position:
    partition, offset = message.partition(), message.offset()
    assert partition is not None and offset is not None
    return partition, offset
