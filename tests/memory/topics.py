"""Creates the topics of a mix, and finds the leaders of their partitions."""

import functools
from dataclasses import dataclass

from tests.harness.kafka_encoding import batch
from tests.harness.limited import KAFKA_PORT, LimitedCluster, LimitedNode
from tests.memory import kafka_wire
from tests.memory.connection import Connection
from tests.memory.mix import EVENT_PARTITIONS, LARGE_BATCH_BYTES, LARGE_PARTITIONS, Mix

# For idempotent producers, and the offsets of groups.
EVENTS = "events"
# For large requests. Stalled consumers read it.
LARGE = "large"
# It stays empty, for wide consumers.
IDLE = "idle"
# For the bystander. Tails follow it.
HEARTBEATS = "heartbeats"
UPLOADS = "uploads"

BACKLOG_PARTITIONS = 8
SETUP_SECONDS = 120


@dataclass(frozen=True)
class Target:
    """A node, with the partitions that it led before the load, by topic."""

    node: LimitedNode
    partitions: dict[str, list[int]]


@functools.cache
def large_batch() -> bytes:
    return batch([bytes(LARGE_BATCH_BYTES)])


async def prepare(mix: Mix, cluster: LimitedCluster) -> list[Target]:
    partition_counts = {
        EVENTS: EVENT_PARTITIONS * mix.node_count,
        LARGE: LARGE_PARTITIONS * mix.node_count,
        IDLE: mix.idle_partitions,
        HEARTBEATS: 1,
        UPLOADS: 4,
    }
    cluster.run("cluster", "health", "--wait", str(SETUP_SECONDS))
    for topic, count in partition_counts.items():
        cluster.run("topic", "create", topic, "-p", str(count))

    with Connection() as connection:
        await connection.connect(cluster.nodes[0].host, KAFKA_PORT)
        # The first search for a coordinator creates its topic.
        for is_of_transactions in (False, True):
            await kafka_wire.call(connection, kafka_wire.find_coordinator(is_of_transactions))
        cluster.run("cluster", "health", "--wait", str(SETUP_SECONDS))

        targets = []
        for node in cluster.nodes:
            targets.append(Target(node, {topic: await led_by(node, topic, connection) for topic in partition_counts}))

    for target in targets:
        await write_backlog(target)
    return targets


async def led_by(node: LimitedNode, topic: str, connection: Connection) -> list[int]:
    return [partition.number for partition in await kafka_wire.describe(connection, topic) if partition.leader == node.id]


async def count_elections(cluster: LimitedCluster) -> int:
    """Returns a number that grows with each election in the topics that hold the clients' state."""
    count = 0
    with Connection() as connection:
        await connection.connect(cluster.nodes[0].host, KAFKA_PORT)
        for topic in (EVENTS, "__consumer_offsets", "__transaction_state"):
            count += sum(partition.leader_epoch for partition in await kafka_wire.describe(connection, topic))
    return count


async def write_backlog(target: Target) -> None:
    with Connection() as connection:
        await connection.connect(target.node.host, KAFKA_PORT)
        for partition in target.partitions[LARGE][:BACKLOG_PARTITIONS]:
            response = await kafka_wire.call(connection, kafka_wire.produce(LARGE, [partition], large_batch()))
            kafka_wire.check_produce(response)
