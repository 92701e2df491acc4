"""Runs one draw: the set-up on disks without limits, and then the checks of the laws."""

import contextlib
import datetime
from collections.abc import Iterator
from pathlib import Path

from benches.compare.sweeping import bare, calm, client, disks, flood, hosts, reading, recovery
from benches.compare.sweeping.client import Client
from benches.compare.sweeping.cluster import Cluster, running
from benches.compare.sweeping.draw import Draw
from benches.compare.sweeping.processes import run
from benches.compare.sweeping.verdict import Outcome, Verdict

LAWS = ["calm", "recovery", "use"]
WARM_UP_TOPIC = "warm-up"
WARM_UP_S = 0.7
WARM_UP_PARTITIONS = 100
JOURNALLED_RECORD_BYTES = 7000


def verdicts(binary: Path, draw: Draw, laws: list[str], stretch: float, logs: Path) -> Iterator[Verdict]:
    exemption = recovery.exemption(draw)
    if exemption and laws == ["recovery"]:
        yield exemption
        return

    with contextlib.ExitStack() as cleanup:
        note(logs, "hosts and disks")
        cleanup.enter_context(hosts.connected(draw, logs))
        volumes = cleanup.enter_context(disks.mounted(draw.nodes))

        note(logs, "bare loop")
        flush_s = bare.flush_s(draw, volumes[0])
        bare_rate = bare.loop_rate(draw, volumes[0], 1 if flood.needs_journal(draw) else draw.logs_per_node)

        note(logs, "nodes")
        cluster = cleanup.enter_context(running(binary, draw, volumes, logs))
        producer = cleanup.enter_context(client.running(cluster, "producer"))
        consumer = cleanup.enter_context(client.running(cluster, "consumer"))
        note(logs, "warm-up")
        warm_up(cluster, producer, consumer)

        note(logs, "flood")
        flooded = flood.measure(cluster, producer, stretch)
        if "use" in laws:
            verdict = flood.check(draw, flooded, bare_rate)
            if verdict.outcome is Outcome.BROKEN:
                note(logs, "longer flood")
                first_share = flooded.node_rate / bare_rate
                flooded = flood.measure(cluster, producer, flood.LONGER * stretch)
                verdict = flood.check(draw, flooded, bare_rate, f", at first {first_share:.0%}")
            yield verdict
        calm_rate = flooded.cluster_rate * calm.LOAD_SHARE

        note(logs, "rest")
        cluster.await_rest()
        if "use" in laws:
            note(logs, "read")
            yield reading.check(cluster, consumer, stretch)
        if "calm" in laws:
            note(logs, "calm")
            bystander = cleanup.enter_context(calm.new_bystander(cluster))
            yield calm.check(cluster, producer, consumer, bystander, calm_rate, stretch)
        if "recovery" in laws:
            note(logs, "recovery")
            yield exemption or recovery.check(cluster, producer, calm_rate, flush_s)
        note(logs, "end")


def warm_up(cluster: Cluster, producer: Client, consumer: Client) -> None:
    """Makes the nodes create their internal topics and journal files, and a JVM compile its hot code."""
    draw = cluster.draw
    run(*cluster.command("topic", "create", WARM_UP_TOPIC, "-p", 1, "-r", draw.nodes))
    producer.start_trickle(WARM_UP_TOPIC, JOURNALLED_RECORD_BYTES, WARM_UP_S)
    producer.finish()

    rate = flood.OFFER * draw.slowest_disk_rate * draw.partitions / draw.logs_per_node
    producer.start_flood(rate, WARM_UP_S, rate * WARM_UP_S)
    consumer.start_reader(dict.fromkeys(range(min(draw.partitions, WARM_UP_PARTITIONS)), 0), WARM_UP_S)
    producer.finish()
    consumer.finish()
    disks.settle(cluster.disks, draw.round_trip_s)


def note(logs: Path, phase: str) -> None:
    """Logs the beginning of a phase, so that a reader can find it in the logs of the nodes."""
    with open(logs / "phases.log", "a") as log:
        print(datetime.datetime.now(datetime.UTC).isoformat(timespec="milliseconds"), phase, file=log)
