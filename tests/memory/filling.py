"""Measures how much of one kind of thing a node holds, each time on a new node."""

import argparse
import asyncio
import contextlib
import itertools
import subprocess
import tempfile
from collections.abc import Awaitable, Callable
from pathlib import Path

from tests.harness.kafka_encoding import batch
from tests.harness.limited import KAFKA_PORT, LimitedCluster
from tests.memory import kafka_wire, nodes
from tests.memory.connection import Connection
from tests.memory.mix import MIB
from tests.memory.tally import Rejected

TOPIC = "t"
PARTITIONS = 200
OFFSETS_OF_GROUP = 24
ID_BYTES = 40
CONNECTIONS = 64
PARTITIONS_OF_TOPIC = 500
# The node and this program each need a descriptor for a connection, and the node keeps some for its logs.
MAX_CONNECTIONS = nodes.OPEN_FILES * 2 // 3


async def count_until_rejected(cluster: LimitedCluster, create: Callable[[Connection, str], Awaitable[object]]) -> int:
    """`create` adds one thing with a new id."""
    cluster.run("topic", "create", TOPIC, "-p", str(PARTITIONS))
    with Connection() as connection:
        await connection.connect(cluster.nodes[0].host, KAFKA_PORT)
        for is_of_transactions in (False, True):
            await kafka_wire.call(connection, kafka_wire.find_coordinator(is_of_transactions))
    cluster.run("cluster", "health", "--wait", "60")
    serials = itertools.count()

    async def fill() -> int:
        created = 0
        with Connection() as connection, contextlib.suppress(Rejected):
            await connection.connect(cluster.nodes[0].host, KAFKA_PORT)
            while True:
                await create(connection, str(next(serials)).rjust(ID_BYTES, "x"))
                created += 1
        return created

    return sum(await asyncio.gather(*(fill() for _ in range(CONNECTIONS))))


async def producers(cluster: LimitedCluster) -> str:
    async def create(connection: Connection, _: str) -> None:
        producer_id = kafka_wire.producer_id(await kafka_wire.call(connection, kafka_wire.init_producer_id(None)))
        assert producer_id is not None
        request = kafka_wire.produce(TOPIC, list(range(PARTITIONS)), batch([b"v"], producer_id=producer_id))
        kafka_wire.check_produce(await kafka_wire.call(connection, request))

    return f"{await count_until_rejected(cluster, create) * PARTITIONS:,}"


async def groups(cluster: LimitedCluster) -> str:
    async def create(connection: Connection, name: str) -> None:
        kafka_wire.check_offset_commit(await kafka_wire.call(connection, kafka_wire.offset_commit(name, TOPIC, OFFSETS_OF_GROUP, "")))

    return f"{await count_until_rejected(cluster, create):,}"


async def transactional_ids(cluster: LimitedCluster) -> str:
    async def create(connection: Connection, name: str) -> None:
        kafka_wire.producer_id(await kafka_wire.call(connection, kafka_wire.init_producer_id(name)))

    return f"{await count_until_rejected(cluster, create):,}"


async def replicas(cluster: LimitedCluster) -> str:
    for topics in itertools.count():
        command = [str(cluster.binary), "topic", "create", f"t{topics}", "-p", str(PARTITIONS_OF_TOPIC), "-b", cluster.address]
        done = subprocess.run(command, capture_output=True, text=True)
        if done.returncode:
            assert "leaves room for" in done.stderr, done.stderr
            break
    return f"{topics * PARTITIONS_OF_TOPIC:,}"


async def idle_connections(cluster: LimitedCluster) -> str:
    with contextlib.ExitStack() as opened:
        for count in range(MAX_CONNECTIONS):
            connection = opened.enter_context(Connection())
            try:
                await connection.connect(cluster.nodes[0].host, KAFKA_PORT)
                await kafka_wire.call(connection, kafka_wire.api_versions())
            except ConnectionError:
                return f"{count:,}"
    return f"over {MAX_CONNECTIONS:,}"


ROWS = {
    "replicas": replicas,
    "pairs of an idempotent producer and a partition": producers,
    f"groups without members, each with {OFFSETS_OF_GROUP} offsets": groups,
    "transactional ids": transactional_ids,
    "idle connections without TLS": idle_connections,
}


def main() -> None:
    parser = argparse.ArgumentParser(prog="capacity", description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("limits", type=int, nargs="*", default=[256, 512], metavar="MIB", help="the limits of memory")
    given = parser.parse_args()
    nodes.FOLDER.mkdir(parents=True, exist_ok=True)

    for name, fill in ROWS.items():
        cells = [name]
        for limit in given.limits:
            with (
                tempfile.TemporaryDirectory(dir=nodes.FOLDER) as folder,
                nodes.started(given.binary.resolve(), Path(folder), 1, limit * MIB) as cluster,
            ):
                cells.append(asyncio.run(fill(cluster)))
                assert not cluster.nodes[0].has_ended(), f"the node was killed with {cells[-1]} {name}"
        print("|", " | ".join(cells), "|", flush=True)


if __name__ == "__main__":
    main()
