"""Cases of three nodes on this host, each partition with three replicas, written with `acks=all`."""

import json
import os
import signal
import subprocess
import time

from benches.compare.brokers import Build
from benches.compare.case import Case
from benches.compare.load import idle_partitions, run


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


MIB = ("mib", "MiB of the largest node, idle", 0, False)
NEXT_ACK = ("next_ack_ms", "leader killed to next ack, ms", 0, False)
CASES = [
    Case("three nodes, 10,000 idle partitions", "fsync", many_partitions,
         [("created_s", "s to create them", 0, False), ("cpu_percent", "% of a core, busiest node", 1, False), MIB, NEXT_ACK,
          ("all_led_ms", "ms until all have leaders", 0, False)], nodes=3, has_rival=False),
]  # fmt: skip
