"""Cases of three nodes on this host, each partition with three replicas, written with `acks=all`."""

import functools
import json
import math
import os
import signal
import subprocess
import time

from brokers import Build, Ceiling
from case import Case
from load import bench, create, idle_mib, idle_partitions, measured, run, stream, topic, write

# Three JVMs on a small host need this long to compile their hot code.
WARM_UP = {"highwater": "3s", "before": "3s", "kafka": "30s"}
# Then the disk gets the time to finish earlier writes.
SETTLE_S = 5
BATCHES = {"16 KiB": "16384", "64 KiB": "65536", "900 KB": "900000"}
DEPTHS = (5, 64)
RATES = (100, 500)
QUANTILES = ("p50", "p99", "p99.9")


def cluster(broker):
    """Measures one cluster: idle, at low rates, at its limit, and when a leader is killed."""
    if isinstance(broker, Ceiling):
        return throughput(broker)
    found = {"mib": idle_mib(broker)}
    write(broker, "--for", WARM_UP[broker.name])
    time.sleep(SETTLE_S)
    found |= latency(broker) | throughput(broker)
    create(broker, "failover", 1)
    return found | leader_killed(broker, "failover")


def latency(broker):
    """Measures at each rate the time to the acknowledgement and to the consumer."""
    found: dict[str, float] = {}
    for rate in RATES:
        shape = ["--rate", f"{rate}/s", "--warmup", "1s", "--for", f"{broker.seconds}s"]
        acknowledged = write(broker, "--batch-size", "1", "--depth", "64", *shape)
        read = bench("e2e", broker, "--topic", topic(broker, 1, "-e2e"), *shape)
        for what, result in (("ack", acknowledged), ("end to end", read)):
            # A broker that cannot hold the rate may never send the records that were due after the warm-up.
            found |= {f"{what} {rate} {name}": result.get(f"latency_ms_{name}", math.inf) for name in QUANTILES}
    return found


def throughput(broker):
    found: dict[str, float] = {}
    for size, batch in BATCHES.items():
        for depth in DEPTHS:
            result = measured(broker, functools.partial(stream, broker, broker.seconds, batch, depth))
            found |= {f"{size} {depth} {key}": result[key] for key in ("mb_per_second", "cpu_s_per_gb")}
    return found


def leader_killed(broker, name):
    """Kills the leader of the first partition, and measures the time until the next record is acknowledged there."""
    described = json.loads(run("highwater", "topic", "describe", "--json", name, "-b", broker.address))
    begun = time.monotonic()
    os.kill(broker.pids[described["partitions"][0]["leader"] - 1], signal.SIGKILL)
    run("highwater", "produce", name, "-p", "0", "-b", broker.address, "-X", "retry.backoff.ms=5", text="next\n")
    return {"next_ack_ms": (time.monotonic() - begun) * 1000}


def many_partitions(broker):
    found = idle_partitions(broker, 10_000)
    begun = time.monotonic()
    next_ack = leader_killed(broker, "idle-0")
    # This succeeds once every partition has a leader, which knows its end offset.
    describe = [Build.program("highwater"), "topic", "describe", "-b", broker.address, *(f"idle-{number}" for number in range(10))]
    while subprocess.run(describe, capture_output=True).returncode:
        pass
    return found | next_ack | {"all_led_ms": (time.monotonic() - begun) * 1000}


def round_robin(broker):
    """Compares one leader with three, with the same number of requests in flight. Each load gets a new cluster, so that both start with
    the same state of memory and disk."""
    found: dict[str, float] = {}
    for name, partitions, depth in (("one", 1, 63), ("many", 1000, 21)):
        broker.start("fsync")
        try:
            create(broker, name, partitions)
            shape = ["--batch-size", "65536", "--topic", name, "--depth", str(depth)]
            write(broker, *shape, "--for", "3s")
            found[name] = write(broker, *shape, "--for", f"{broker.seconds}s")["mb_per_second"]
        finally:
            broker.stop()
    return found | {"percent": found["many"] / found["one"] * 100}


MIB = ("mib", "MiB of the largest node, idle", 0, False)
NEXT_ACK = ("next_ack_ms", "leader killed to next ack, ms", 0, False)
CLUSTER = [
    *((f"{size} {depth} mb_per_second", f"{size}, depth {depth}: MB/s", 0, True) for size in BATCHES for depth in DEPTHS),
    *((f"{size} {depth} cpu_s_per_gb", f"{size}, depth {depth}: CPU-s/GB", 1, False) for size in BATCHES for depth in DEPTHS),
    *((f"{what} {rate} {name}", f"{what} at {rate}/s: ms {name}", 2, False)
      for what in ("ack", "end to end") for rate in RATES for name in QUANTILES),
    MIB, NEXT_ACK,
]  # fmt: skip
CASES = [
    Case("three nodes", "fsync", cluster, CLUSTER, nodes=3, has_ceiling=True),
    Case("three nodes", "os", cluster, CLUSTER, nodes=3, has_ceiling=True),
    Case("three nodes, 10,000 idle partitions", "fsync", many_partitions,
         [("created_s", "s to create them", 0, False), ("cpu_percent", "% of a core, busiest node", 1, False), MIB, NEXT_ACK,
          ("all_led_ms", "ms until all have leaders", 0, False)], nodes=3, has_rival=False),
    Case("three nodes, 1,000 partitions round robin", "fsync", round_robin,
         [("one", "MB/s to one", 0, True), ("many", "MB/s to 1,000", 0, True), ("percent", "%", 0, True)],
         nodes=3, has_rival=False, starts_itself=True),
]  # fmt: skip
