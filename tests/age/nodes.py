"""Three nodes, each in a cgroup of its own, whose wall clocks move together. The clock of the host stays as it is."""

import contextlib
import ctypes
import os
import time
from collections.abc import Iterator
from pathlib import Path

from tests.harness.cluster import Cluster
from tests.harness.limited import KAFKA_PORT, LimitedNode, limited_cluster
from tests.harness.node import Node
from tests.harness.wait import wait_for

IDS = (1, 2, 3)
MEMORY_BYTES = 256 << 20
DEADLINE_SECONDS = 120
LIBC = ctypes.CDLL(None)

# The monotonic clock keeps its speed, or heartbeats and requests would time out. So what runs by it is shortened here.
SETTINGS = [
    "log.retention.check.interval.ms=1000",
    "offsets.retention.check.interval.ms=1000",
    "log.cleaner.backoff.ms=2000",
    "producer.id.expiration.ms=10000",
    "group.initial.rebalance.delay.ms=0",
    # Clients have the host's clock.
    "log.message.timestamp.type=LogAppendTime",
    # With 50, some would get their first group only after months.
    "offsets.topic.num.partitions=3",
    "transaction.state.log.num.partitions=3",
]


class AgingCluster(Cluster[LimitedNode]):
    """A cluster whose nodes read the offset of their wall clocks from the file `clock`."""

    def __init__(self, nodes: list[LimitedNode], clock: Path) -> None:
        super().__init__(nodes)
        self.clock = clock

    def set_day(self, day: int) -> None:
        new = self.clock.with_suffix(".new")
        new.write_text(f"+{day}d\n")
        new.replace(self.clock)

    def processor_ms(self) -> float:
        return sum(processor_ms(node) for node in self.nodes)

    def wait_until_healthy(self) -> None:
        wait_for("all nodes", lambda: all(map(is_ready, self.nodes)), DEADLINE_SECONDS, interval=0.05)
        self.run("cluster", "health", "--wait", DEADLINE_SECONDS)


@contextlib.contextmanager
def started(network: str, binary: str, folder: Path) -> Iterator[AgingCluster]:
    """`network` has the first three numbers of the nodes' addresses."""
    folder.mkdir()
    clock = folder / "clock"
    clock.write_text("+0d\n")
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"))
    wrapper = ["env", f"LD_PRELOAD={library}", "NO_FAKE_STAT=1", f"FAKETIME_TIMESTAMP_FILE={clock}"]
    wrapper += ["FAKETIME_CACHE_DURATION=1", "FAKETIME_DONT_FAKE_MONOTONIC=1"]

    def settings(host: str) -> list[str]:
        return [*SETTINGS, f"listeners=PLAINTEXT://{host}:{KAFKA_PORT},SASL_PLAINTEXT://{host}:9094"]

    hosts = [f"{network}.{node_id}" for node_id in IDS]
    with limited_cluster(binary, folder, hosts, MEMORY_BYTES, settings, wrapper) as limited:
        cluster = AgingCluster(limited.nodes, clock)
        cluster.wait_until_healthy()
        yield cluster


def is_ready(node: Node) -> bool:
    assert node.process
    assert node.process.poll() is None, f"a node ended with {node.process.returncode}: {node.read_log()[-2000:]}"
    try:
        return bool(node.get("/readyz"))
    except OSError:
        return False


def open_files(node: Node) -> int:
    return len(os.listdir(f"/proc/{node.pid}/fd"))


def processor_ms(node: Node) -> float:
    """Reads the processor clock of a node. The ticks in /proc have 10 ms, a tenth of a start."""
    clock = ctypes.c_int()
    assert LIBC.clock_getcpuclockid(node.pid, ctypes.byref(clock)) == 0
    return time.clock_gettime(clock.value) * 1000
