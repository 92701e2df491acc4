"""Tests consumer groups of many clients on clusters whose coordinator is killed.

Each client has its own cluster and topic. Numbered records are written all the time. In the end every record must have been
processed, and only those twice whose reader stopped or lost the partition before it committed them.
"""

import argparse
import concurrent.futures
import re
import subprocess
import sys
import tempfile
import time

INTEROP = __file__.rsplit("/", 2)[0]
sys.path[:0] = [INTEROP, f"{INTEROP}/python"]

from clients import CLIENTS, MIGRATIONS, ONCE  # noqa: E402
from group import FIRST_JOIN_DEADLINE, Failed, Group  # noqa: E402
from launcher import Cluster  # noqa: E402

PARTITIONS, GROWN = 6, 8
# They wait for much of their time. But with five groups on one core, a JVM needs more than a minute to start.
AT_A_TIME = 3
# Members of the classic protocol use the same: sessions of 6 s, heartbeats every 500 ms.
SESSION_S = 6
SETTINGS = [
    "group.initial.rebalance.delay.ms=200",
    "group.consumer.session.timeout.ms=6000", "group.consumer.min.session.timeout.ms=6000",
    "group.consumer.heartbeat.interval.ms=500", "group.consumer.min.heartbeat.interval.ms=500",
]  # fmt: skip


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
            raise Failed(f"a static member that came back in time made the other rebalance: from {sorted(had)}, {third.assignments - before} "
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


def run(label, binary, nodes):
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster(binary, directory, nodes, *SETTINGS)
        cluster.start()
        group = Group(label.replace(" ", "-"), cluster, PARTITIONS)
        try:
            took = migration(group, *MIGRATIONS[label]) if label in MIGRATIONS else lifecycle(group, CLIENTS[label])
            records, twice = group.judge()
            steps = ", ".join(f"{step} {seconds:.1f} s" for step, seconds in took.items())
            print(f"{label}: {records} records, each processed, {twice} twice; {steps}", flush=True)
            return True
        except Failed as failed:
            print(f"{label}: FAILED: {failed}", *warnings_of(cluster), sep="\n  ", flush=True)
            return False
        finally:
            group.end()
            cluster.end()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--nodes", type=int, default=1, help="nodes of each cluster")
    parser.add_argument("--only", default="", metavar="PATTERN", help="run only groups whose name matches")
    parser.add_argument("--once", action="store_true", help="one group for each client, not for each of its variants")
    given = parser.parse_args()
    labels = [one for one in (ONCE if given.once else [*MIGRATIONS, *CLIENTS]) if re.search(given.only, one)]
    has_our_client = any("highwater" in label for label in labels)
    if has_our_client and subprocess.call([f"{INTEROP}/../scripts/shared-build", "build"]):
        return 1
    with concurrent.futures.ThreadPoolExecutor(AT_A_TIME) as pool:
        passed = list(pool.map(lambda label: run(label, given.binary, given.nodes), labels))
    print(f"{passed.count(True)} passed, {passed.count(False)} failed")
    return 0 if passed and all(passed) else 1


sys.exit(main())
