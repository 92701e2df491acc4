"""The kinds of clients. All requests are valid, and the slow clients stay within the node's time limits, so only memory can explain a rejection."""

import asyncio
import contextlib
import functools
import itertools
from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass, field

from tests.harness.kafka_encoding import batch
from tests.harness.limited import HTTP_PORT, KAFKA_PORT
from tests.memory import http_wire, kafka_wire
from tests.memory.connection import Connection
from tests.memory.mix import (
    COMMITTED_PARTITIONS,
    HALF_SENT_PARTITIONS,
    HTTP_BODY_BYTES,
    LARGE_PARTITIONS,
    OFFSET_METADATA_BYTES,
    TRANSACTIONAL_ID_BYTES,
    Demand,
)
from tests.memory.tally import Rejected, Tally
from tests.memory.topics import BACKLOG_PARTITIONS, EVENTS, HEARTBEATS, IDLE, LARGE, UPLOADS, Target, large_batch

RETRY_SECONDS = 1
# Clients that leave state behind share this many connections to a node.
STATE_CONNECTIONS = 32
LARGE_REQUESTS_EACH = 2
# Above the speed below which the node closes a connection.
TRICKLE_BYTES_PER_SECOND = 2048
UNSENT_BYTES = 100 << 10

SERIALS = itertools.count()


@dataclass
class Crowd:
    """The clients of one demand on one node."""

    demand: Demand
    target: Target
    tally: Tally
    # Once this is set, the clients finish their requests and end.
    stopping: asyncio.Event
    # Connecting all at once would overflow the listener's queue, which has nothing to do with memory.
    connecting: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(64))

    def attempt(self, is_slow: bool = False) -> contextlib.AbstractAsyncContextManager[None]:
        """A slow client takes as long as the load, so it has no timeout."""
        return self.tally.attempt(self.demand.kind, None) if is_slow else self.tally.attempt(self.demand.kind)

    async def is_stopping_within(self, seconds: float) -> bool:
        with contextlib.suppress(TimeoutError):
            await asyncio.wait_for(self.stopping.wait(), seconds)
        return self.stopping.is_set()


Client = Callable[[Crowd, Connection], Awaitable[None]]


async def run(crowd: Crowd) -> None:
    if await crowd.is_stopping_within(crowd.demand.start_seconds):
        return

    kind = crowd.demand.kind
    if kind in STATE_CREATORS:
        client = functools.partial(create_state, STATE_CREATORS[kind], iter(range(crowd.demand.count)))
        await asyncio.gather(*(keep_connected(crowd, KAFKA_PORT, client) for _ in range(STATE_CONNECTIONS)))
    else:
        port, connected_client = CONNECTED_CLIENTS[kind]
        await asyncio.gather(*(keep_connected(crowd, port, connected_client) for _ in range(crowd.demand.count)))


async def keep_connected(crowd: Crowd, port: int, client: Client) -> None:
    """Runs a client to its end. Like a real one, it tries again after a rejection."""
    while not crowd.stopping.is_set():
        with contextlib.suppress(Rejected), Connection() as connection:
            async with crowd.connecting, crowd.tally.attempt("connecting"):
                await connection.connect(crowd.target.node.host, port)
            await client(crowd, connection)
            return
        await crowd.is_stopping_within(RETRY_SECONDS)


async def create_state(create: Callable[[Crowd, Connection], Awaitable[bool]], turns: Iterator[int], crowd: Crowd, connection: Connection) -> None:
    """`create` returns false if it has picked a name of another coordinator."""
    for _ in turns:
        is_created = False
        while not is_created:
            if crowd.stopping.is_set():
                return
            async with crowd.attempt():
                is_created = await create(crowd, connection)
        crowd.tally.created[crowd.demand.kind] += 1


async def create_producer(crowd: Crowd, connection: Connection) -> bool:
    """An instance of a service writes to each partition, and is then redeployed. The node still remembers its producer id."""
    producer_id = kafka_wire.producer_id(await kafka_wire.call(connection, kafka_wire.init_producer_id(None)))
    if producer_id is None:
        return False

    request = kafka_wire.produce(EVENTS, crowd.target.partitions[EVENTS], batch([b"started"], producer_id=producer_id))
    kafka_wire.check_produce(await kafka_wire.call(connection, request))
    return True


async def create_group(_: Crowd, connection: Connection) -> bool:
    request = kafka_wire.offset_commit(f"group-{next(SERIALS)}", EVENTS, COMMITTED_PARTITIONS, "m" * OFFSET_METADATA_BYTES)
    return kafka_wire.check_offset_commit(await kafka_wire.call(connection, request))


async def create_transactional_id(_: Crowd, connection: Connection) -> bool:
    request = kafka_wire.init_producer_id(f"job-{next(SERIALS)}-".ljust(TRANSACTIONAL_ID_BYTES, "x"))
    return kafka_wire.producer_id(await kafka_wire.call(connection, request)) is not None


@functools.lru_cache(maxsize=8)
def large_request(*partitions: int) -> bytes:
    """All clients send the same bytes, which saves the test's own memory."""
    return kafka_wire.produce(LARGE, list(partitions), large_batch())


async def send_large_requests(crowd: Crowd, connection: Connection) -> None:
    request = large_request(*crowd.target.partitions[LARGE][:LARGE_PARTITIONS])
    for _ in range(LARGE_REQUESTS_EACH):
        async with crowd.attempt():
            kafka_wire.check_produce(await kafka_wire.call(connection, request))
        if await crowd.is_stopping_within(2):
            return


async def follow_idle_partitions(crowd: Crowd, connection: Connection) -> None:
    request = kafka_wire.fetch(IDLE, crowd.target.partitions[IDLE], f"service-{next(SERIALS) % 20}")
    while not crowd.stopping.is_set():
        async with crowd.attempt():
            has_all_partitions = kafka_wire.check_empty_fetch(await kafka_wire.call(connection, request))

        # The node answers at once if a leader has moved.
        if not has_all_partitions:
            await crowd.is_stopping_within(0.5)


async def stop_reading(crowd: Crowd, connection: Connection) -> None:
    """Reads one response first, so that the kernel enlarges the node's send buffer."""
    request = kafka_wire.fetch(LARGE, crowd.target.partitions[LARGE][:BACKLOG_PARTITIONS], f"reader-{next(SERIALS)}")
    async with crowd.attempt():
        await connection.send(request)
        await connection.skip(await kafka_wire.response_length(connection))

    async with crowd.attempt(is_slow=True):
        await connection.send(request)
        await crowd.stopping.wait()
        await connection.skip(await kafka_wire.response_length(connection))


async def stay_idle(crowd: Crowd, connection: Connection) -> None:
    async with crowd.attempt():
        await kafka_wire.call(connection, kafka_wire.api_versions())

    async with crowd.attempt(is_slow=True):
        await read_until_stopping(crowd, connection)


async def send_request_slowly(crowd: Crowd, connection: Connection) -> None:
    async with crowd.attempt(is_slow=True):
        await send_end_slowly(crowd, connection, large_request(*crowd.target.partitions[LARGE][:HALF_SENT_PARTITIONS]))
        kafka_wire.check_produce(await kafka_wire.receive(connection))


async def follow_tail(crowd: Crowd, connection: Connection) -> None:
    async with crowd.attempt():
        await connection.send(http_wire.get(f"/v1/tail?topic={HEARTBEATS}"))
        await http_wire.check_status(connection)

    async with crowd.attempt(is_slow=True):
        await read_until_stopping(crowd, connection)


UPLOAD = http_wire.post(f"/v1/topics/{UPLOADS}/records", bytes(HTTP_BODY_BYTES))


async def send_body_slowly(crowd: Crowd, connection: Connection) -> None:
    async with crowd.attempt(is_slow=True):
        await send_end_slowly(crowd, connection, UPLOAD)
        await http_wire.check_status(connection)


async def send_end_slowly(crowd: Crowd, connection: Connection, request: bytes) -> None:
    """Sends most of a request at once, trickles while the load lasts, and then sends the rest."""
    unsent = memoryview(request)
    await connection.send(unsent[:-UNSENT_BYTES])
    unsent = unsent[-UNSENT_BYTES:]

    while not await crowd.is_stopping_within(1):
        await connection.send(unsent[:TRICKLE_BYTES_PER_SECOND])
        unsent = unsent[TRICKLE_BYTES_PER_SECOND:]
    await connection.send(unsent)


async def read_until_stopping(crowd: Crowd, connection: Connection) -> None:
    """Raises an error as soon as the node closes the connection."""

    async def read() -> None:
        while True:
            await connection.receive_some()

    reading = asyncio.create_task(read())
    stopping = asyncio.create_task(crowd.stopping.wait())
    try:
        await asyncio.wait([reading, stopping], return_when=asyncio.FIRST_COMPLETED)
        if reading.done():
            reading.result()
    finally:
        reading.cancel()
        stopping.cancel()
        await asyncio.gather(reading, stopping, return_exceptions=True)


STATE_CREATORS = {
    "producers": create_producer,
    "groups": create_group,
    "transactional-ids": create_transactional_id,
}

CONNECTED_CLIENTS: dict[str, tuple[int, Client]] = {
    "large-requests": (KAFKA_PORT, send_large_requests),
    "wide-consumers": (KAFKA_PORT, follow_idle_partitions),
    "stalled-consumers": (KAFKA_PORT, stop_reading),
    "idle-connections": (KAFKA_PORT, stay_idle),
    "half-sent-requests": (KAFKA_PORT, send_request_slowly),
    "http-tails": (HTTP_PORT, follow_tail),
    "http-bodies": (HTTP_PORT, send_body_slowly),
}
