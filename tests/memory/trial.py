"""Runs one mix: sets its topics up, applies the load, ends it, and checks that the nodes serve again."""

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from tests.harness.limited import HTTP_PORT, KAFKA_PORT, LimitedCluster
from tests.memory import clients, http_wire, kafka_wire, topics
from tests.memory.bystander import Bystander
from tests.memory.connection import Connection
from tests.memory.mix import OVERLOAD_START_SECONDS, Mix
from tests.memory.operator_checks import Operator
from tests.memory.tally import TIMEOUT_SECONDS, Rejected, Tally
from tests.memory.usage import Usage, measured

MIN_LOAD_SECONDS = OVERLOAD_START_SECONDS + 4
# A node closes the connection of a consumer that has read nothing for 30 s.
MAX_LOAD_SECONDS = 20


@dataclass
class Outcome:
    usage: Usage
    tally: Tally
    operator: Operator
    load_seconds: float
    ended_node_ids: list[int]
    serves_again: bool
    had_elections: bool


async def run(mix: Mix, cluster: LimitedCluster) -> Outcome:
    targets = await topics.prepare(mix, cluster)
    elections_before = await topics.count_elections(cluster)
    tally = Tally()
    operator = Operator(cluster)

    with measured(cluster.nodes) as usage, contextlib.closing(Bystander(cluster.address, tally)) as bystander:
        await asyncio.wait_for(bystander.catch_up(), topics.SETUP_SECONDS)

        bystanding = asyncio.create_task(bystander.run())
        load_seconds = await apply_load(mix, targets, tally, operator)
        await cancel(bystanding)

        serves_again = not ended_node_ids(cluster) and await check_service(targets, bystander)
        had_elections = serves_again and await topics.count_elections(cluster) > elections_before
        return Outcome(usage, tally, operator, load_seconds, ended_node_ids(cluster), serves_again, had_elections)


async def apply_load(mix: Mix, targets: list[topics.Target], tally: Tally, operator: Operator) -> float:
    """Returns how long the load has lasted. Clients that fit finish their requests at its end, and the others hang up."""
    begun = time.monotonic()
    stopping_clients = asyncio.Event()
    stopping_operator = asyncio.Event()
    operating = asyncio.create_task(operator.run(stopping_operator))

    crowds = [clients.Crowd(demand, target, tally, stopping_clients) for demand in mix.demands for target in targets]
    tasks = [asyncio.create_task(clients.run(crowd)) for crowd in crowds]
    state_tasks = [task for task, crowd in zip(tasks, crowds, strict=True) if crowd.demand.kind in clients.STATE_CREATORS]

    def has_had_its_effect() -> bool:
        if ended_node_ids(operator.cluster):
            return True
        if time.monotonic() - begun < MIN_LOAD_SECONDS:
            return False
        return operator.memory_warning is not None if mix.is_excessive else all(task.done() for task in state_tasks)

    await wait_until(has_had_its_effect, MAX_LOAD_SECONDS)

    # The operator's last round has to succeed while the load still lasts.
    stopping_operator.set()
    if mix.is_excessive:
        await operating
    load_seconds = time.monotonic() - begun

    if not mix.is_excessive:
        stopping_clients.set()
        await time_out_unfinished(crowds, tasks, begun)
    await cancel(*tasks)
    await operating
    return load_seconds


async def time_out_unfinished(crowds: list[clients.Crowd], tasks: list[asyncio.Task[None]], begun: float) -> None:
    """Slow clients have no timeout while they are slow, so theirs starts here."""
    await asyncio.wait(tasks, timeout=TIMEOUT_SECONDS)
    for crowd, task in zip(crowds, tasks, strict=True):
        if not task.done():
            crowd.tally.reject(crowd.demand.kind, "timeout", begun)


async def check_service(targets: list[topics.Target], bystander: Bystander) -> bool:
    """Returns whether the bystander catches up, and new clients can write to each node."""
    try:
        async with asyncio.timeout(TIMEOUT_SECONDS):
            await bystander.catch_up()
            for target in targets:
                await retry(lambda: write_with_kafka(target))
                await retry(lambda: write_with_http(target))
    except TimeoutError:
        return False
    return True


async def write_with_kafka(target: topics.Target) -> None:
    with Connection() as connection:
        await connection.connect(target.node.host, KAFKA_PORT)
        partitions = await topics.led_by(target.node, topics.LARGE, connection)

        # A node may have handed all its leaderships to others.
        for partition in partitions[:1]:
            response = await kafka_wire.call(connection, clients.large_request(partition))
            if not kafka_wire.check_produce(response):
                raise Rejected("the leader has moved")


async def write_with_http(target: topics.Target) -> None:
    with Connection() as connection:
        await connection.connect(target.node.host, HTTP_PORT)
        await connection.send(clients.UPLOAD)
        await http_wire.check_status(connection)


async def retry(step: Callable[[], Awaitable[None]]) -> None:
    while True:
        with contextlib.suppress(Rejected, ConnectionError):
            return await step()
        await asyncio.sleep(0.2)


async def wait_until(holds: Callable[[], bool], max_seconds: float) -> None:
    deadline = time.monotonic() + max_seconds
    while not holds() and time.monotonic() < deadline:
        await asyncio.sleep(0.1)


async def cancel(*tasks: asyncio.Task[None]) -> None:
    """Raises any error of the tasks, which is a bug of this test."""
    for task in tasks:
        task.cancel()
    for result in await asyncio.gather(*tasks, return_exceptions=True):
        if isinstance(result, Exception):
            raise result


def ended_node_ids(cluster: LimitedCluster) -> list[int]:
    return [node.id for node in cluster.nodes if node.has_ended()]
