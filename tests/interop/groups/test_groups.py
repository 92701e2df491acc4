"""Tests consumer groups of many clients on clusters whose coordinator is killed.

Each client has its own cluster and topic. Numbered records are written all the time. In the end every record must have been
processed, and only those twice whose reader stopped or lost the partition before it committed them.
"""

import contextlib
import time

import pytest

from tests.harness.check import Failure
from tests.harness.cluster import Cluster, cluster_in
from tests.harness.marks import size
from tests.harness.programs import build_our_clients
from tests.interop.groups.clients import CLIENTS, MIGRATIONS, ONCE
from tests.interop.groups.group import FIRST_JOIN_DEADLINE, Group

PARTITIONS, GROWN = 6, 8
SHORT = ["java-4.4 consumer", "confluent-kafka cooperative", "franz-go"]
# Members of the classic protocol use the same: sessions of 6 s, heartbeats every 500 ms.
SESSION_S = 6
SETTINGS = [
    "group.initial.rebalance.delay.ms=200",
    "group.consumer.session.timeout.ms=6000", "group.consumer.min.session.timeout.ms=6000",
    "group.consumer.heartbeat.interval.ms=500", "group.consumer.min.heartbeat.interval.ms=500",
]  # fmt: skip

pytestmark = pytest.mark.installs("tests/interop/install")


def lifecycle(group, client):
    """Members join, leave, are killed and return; the topic gets partitions; the coordinator is killed; committed offsets remain."""
    took = {}
    instance = "fixed" if client.static else None
    first, second, fixed = group.join(client), group.join(client), group.join(client, instance)
    took["join"] = group.divided("three members joined", FIRST_JOIN_DEADLINE)
    group.leave(first)
    took["leave"] = group.divided("one has left")
    third = group.join(client)
    took["join again"] = group.divided("one has joined")
    group.kill(second)
    took["kill"] = group.divided("one was killed")
    # Before the topic gets partitions: each member may then request its own rebalance, even after all partitions are assigned.
    if client.static:
        before, had = third.assignments, third.partitions
        # The consumer protocol keeps the partitions of a killed static member until its session expires.
        (group.leave if client.protocol == "consumer" else group.kill)(fixed)
        group.join(client, instance)
        took["static restart"] = group.divided("the static member was stopped and started again")
        # On a busy host a JVM may need longer to start than the session lasts. Then a rebalance is correct.
        if third.assignments != before and took["static restart"] < SESSION_S:
            raise Failure(f"a static member that came back in time made the other rebalance: from {sorted(had)}, {third.assignments - before} "
                         f"assignments, to {sorted(third.partitions)}")  # fmt: skip
    if client.growth:
        group.grow(GROWN)
        if client.growth == "late":
            group.leave(third)
            third = group.join(client)
        took["growth"] = group.divided("the topic has grown")
    took["coordinator killed"] = group.outlives_its_coordinator("")
    for one in list(group.members):
        group.leave(one)
    group.join(client, instance)
    took["resume"] = group.reads_on("all have left and one has come")
    return took


def migration(group, old, new):
    """Replaces the members one by one with members of the other protocol, then back. The coordinator is killed both times."""
    took = {}
    for _ in range(3):
        group.join(old)
    took["join"] = group.divided("three members joined", FIRST_JOIN_DEADLINE)
    for client, way in [(new, "to the consumer protocol"), (old, "back")]:
        begun = time.monotonic()
        for number, one in enumerate(list(group.members), 1):
            group.join(client)
            group.divided(f"{way}: member {number} has come")
            if number == 2:
                group.outlives_its_coordinator(f"{way}: ")
            group.leave(one)
            group.divided(f"{way}: member {number} has gone")
        took[way] = time.monotonic() - begun
        group.reads_on(f"{way}: all have gone over")
    return took


def warnings_of(cluster: Cluster) -> list[str]:
    warnings = []
    for node, broker in cluster.brokers.items():
        lines = broker.read_log().splitlines()
        warnings += [f"node {node}: {line}" for line in lines if '"level":"INFO"' not in line]
    return warnings


def check_group(label: str, cluster: Cluster, cleanup: contextlib.ExitStack) -> None:
    if "highwater" in label:
        build_our_clients()
    cleanup.enter_context(cluster.running())
    group = Group(label.replace(" ", "-"), cluster, PARTITIONS)
    cleanup.callback(group.end)

    try:
        took = migration(group, *MIGRATIONS[label]) if label in MIGRATIONS else lifecycle(group, CLIENTS[label])
        records, twice = group.judge()
    except Failure as failure:
        failure.add_note("\n".join(warnings_of(cluster)))
        raise
    steps = ", ".join(f"{step} {seconds:.1f} s" for step, seconds in took.items())
    print(f"{label}: {records} records, each processed, {twice} twice; {steps}")


@pytest.mark.long
@pytest.mark.parametrize("label", [*MIGRATIONS, *CLIENTS])
def test_one_node(label, binary, folder, cleanup):
    check_group(label, cluster_in(binary, folder, 1, *SETTINGS), cleanup)


@pytest.mark.parametrize("label", [pytest.param(label, marks=size(label in SHORT)) for label in ONCE])
def test_three_nodes(label, binary, folder, cleanup):
    check_group(label, cluster_in(binary, folder, 3, *SETTINGS), cleanup)
