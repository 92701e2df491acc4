"""What happens to the topics of running readers. Each event has a topic that it changes, and another one that it leaves alone."""

import collections
import os
import signal
from collections.abc import Callable
from typing import Any

from confluent_kafka import KafkaException, Producer, TopicPartition
from confluent_kafka.admin import (
    AclBinding,
    AclBindingFilter,
    AclOperation,
    AclPermissionType,
    AdminClient,
    NewPartitions,
    NewTopic,
    ResourcePatternType,
    ResourceType,
)

from tests.harness.check import Failure
from tests.harness.node import run_command
from tests.harness.wait import wait_for
from tests.interop.scenarios.readers import Partition, Reader
from tests.interop.scenarios.relay import Relay
from tests.interop.scenarios.servers import Servers

PARTITIONS = 2
DEADLINE_S = 120
# More than a recreated topic gets, so that old positions lie beyond its end.
FIRST_RECORDS = 5
# The key of tombstones.
ERASED = "erased"


class Event:
    """`begin` and `finish` make the change. The readers' requests are counted after each."""

    # The first node leads all partitions, so that both topics are in one fetch.
    replicas = [1, 2, 3]
    settings: dict[str, str] = {}

    def __init__(self, name: str, servers: Servers, relay: Relay, binary: str) -> None:
        self.name, self.servers, self.relay, self.binary = name, servers, relay, binary
        self.changed, self.other = f"{name}-changed", f"{name}-other"
        self.readers: list[Reader] = []
        # The values that each reader has to get, and the offset after them.
        self.required: dict[Partition, set[str]] = collections.defaultdict(set)
        self.ends: dict[Partition, int] = {}
        self.written = 0
        self.admin = AdminClient({"bootstrap.servers": servers.address, "log_level": 0})

    def prepare(self) -> None:
        self.create(self.other, Event.replicas, {})
        self.create(self.changed, self.replicas, self.settings)
        self.write_to_all(FIRST_RECORDS)

    def begin(self) -> None:
        pass

    def finish(self) -> None:
        pass

    def create(self, topic: str, replicas: list[int], settings: dict[str, str]) -> None:
        new_topic = NewTopic(topic, PARTITIONS, replica_assignment=[replicas] * PARTITIONS, config=settings)
        complete(self.admin.create_topics([new_topic]))
        self.ends.update(dict.fromkeys(partitions_of(topic), 0))

    def forget(self, topic: str) -> None:
        for partition in partitions_of(topic):
            del self.ends[partition], self.required[partition]

    def write_to_all(self, count: int = 1) -> None:
        self.write([(partition, self.new_value()) for partition in self.ends for _ in range(count)])

    def new_value(self) -> str:
        self.written += 1
        return f"v{self.written}"

    def write(self, records: list[tuple[Partition, str]]) -> None:
        """Writes one batch to each of these partitions. The text of a record is its key and, unless it is ERASED, its value."""
        failures = []

        def delivered(error: Any, record: Any) -> None:
            if error:
                failures.append(error)
            else:
                self.ends[record.topic(), record.partition()] = record.offset() + 1

        # A producer that has known a deleted topic may not get over that.
        settings = {"bootstrap.servers": self.servers.address, "enable.idempotence": True, "linger.ms": 100, "log_level": 0}
        producer = Producer({**settings, "topic.metadata.refresh.interval.ms": 1000})
        for (topic, number), text in records:
            producer.produce(topic, None if text == ERASED else text, text, number, on_delivery=delivered)
            if text != ERASED:
                self.required[topic, number].add(text)
        if producer.flush(DEADLINE_S) or failures:
            raise Failure(f"{self.name}: records could not be written: {failures[:1]}")

    def highwater(self, *arguments: object) -> str:
        return run_command(self.binary, self.servers.address, *arguments, timeout_s=DEADLINE_S)

    def wait_until(self, what: str, condition: Callable[[], bool]) -> None:
        wait_for(f"this in the event {self.name}: {what}", condition, DEADLINE_S, interval=0.5)

    def described(self) -> list[Any]:
        """Returns the partitions of the changed topic, or none if no node answers."""
        try:
            return list(self.admin.list_topics(self.changed, timeout=5).topics[self.changed].partitions.values())
        except KafkaException:
            return []


class Delete(Event):
    def begin(self) -> None:
        complete(self.admin.delete_topics([self.changed]))
        self.forget(self.changed)


class Recreate(Delete):
    def finish(self) -> None:
        self.create(self.changed, self.replicas, self.settings)


class Replace(Delete):
    """The topic is created again at once, so that readers need not see it missing."""

    def begin(self) -> None:
        super().begin()
        self.create(self.changed, self.replicas, self.settings)


class Trim(Event):
    """The log start passes the position of the readers."""

    def begin(self) -> None:
        names = {reader.name for reader in self.readers}
        self.relay.held |= names
        # The first records end the fetches that already wait at the broker.
        for _ in range(2):
            self.write([(partition, self.new_value()) for partition in partitions_of(self.changed)])
        complete(self.admin.delete_records([TopicPartition(*partition, self.ends[partition]) for partition in partitions_of(self.changed)]))
        for partition in partitions_of(self.changed):
            self.required[partition].clear()
        self.relay.held -= names


class Grow(Event):
    def begin(self) -> None:
        complete(self.admin.create_partitions([NewPartitions(self.changed, PARTITIONS + 1)]))
        self.wait_until("the topic has grown", lambda: len(self.described()) > PARTITIONS)
        self.ends[self.changed, PARTITIONS] = 0


class Compact(Event):
    """The readers meet an end without records. One partition has lost its last batch, and the other the end of that batch."""

    settings = {"cleanup.policy": "compact", "max.compaction.lag.ms": "1000", "delete.retention.ms": "1"}

    def prepare(self) -> None:
        super().prepare()
        first, second = partitions_of(self.changed)
        self.write([(first, ERASED), (second, self.new_value()), (second, ERASED)])
        if self.servers.erases_last_tombstone:
            self.wait_until("the tombstones are gone", lambda: ERASED not in self.highwater("consume", self.changed, "-e", "-f", "%k"))

        # A further compaction would merge the next records into the old segment, and so help a reader that is stuck there.
        self.highwater("topic", "alter", self.changed, "--set", "max.compaction.lag.ms=1d")


class MoveLeader(Event):
    def begin(self) -> None:
        for topic, number in partitions_of(self.changed):
            self.highwater("partition", "transfer-leader", topic, number, "--to", 2)


class MoveReplicas(Event):
    replicas = [1, 2]

    def begin(self) -> None:
        for topic, number in partitions_of(self.changed):
            self.highwater("partition", "move", topic, number, "--to", "3,2", "--wait")


class Revoke(Event):
    def begin(self) -> None:
        # A topic that has an ACL is no longer open to everyone.
        complete(self.admin.create_acls([AclBinding(*self.acl(AclOperation.ALL, AclPermissionType.ALLOW))]))
        complete(self.admin.create_acls([AclBinding(*self.acl(AclOperation.READ, AclPermissionType.DENY))]))
        # A waiting fetch need not notice the change before there are records.
        self.write_to_all()

    def finish(self) -> None:
        complete(self.admin.delete_acls([AclBindingFilter(*self.acl(AclOperation.READ, AclPermissionType.DENY))]))

    def acl(self, operation: AclOperation, permission: AclPermissionType) -> tuple[Any, ...]:
        return ResourceType.TOPIC, self.changed, ResourcePatternType.LITERAL, "User:*", "*", operation, permission


class Restart(Event):
    """The leader of all partitions stops in order, and starts again."""

    def begin(self) -> None:
        self.servers.stop_node(1)
        self.write_to_all()

    def finish(self) -> None:
        self.servers.start_node(1)
        self.wait_until("all replicas are in sync", lambda: [len(partition.isrs) for partition in self.described()] == [3] * PARTITIONS)


class Lag(Event):
    """A follower is paused while records are written."""

    def begin(self) -> None:
        os.kill(self.servers.process_id(3), signal.SIGSTOP)
        self.write_to_all()

    def finish(self) -> None:
        os.kill(self.servers.process_id(3), signal.SIGCONT)


# The events of a round happen at the same time. Those of a node concern all topics, so each has its own round.
ROUNDS: list[dict[str, type[Event]]] = [
    {"delete": Delete, "recreate": Recreate, "replace": Replace, "compact": Compact, "grow": Grow},
    {"trim": Trim, "leader": MoveLeader, "replicas": MoveReplicas, "permission": Revoke},
    {"lag": Lag},
    {"restart": Restart},
]


def partitions_of(topic: str) -> list[Partition]:
    return [(topic, number) for number in range(PARTITIONS)]


def complete(futures: dict[Any, Any]) -> None:
    for future in futures.values():
        future.result(DEADLINE_S)
