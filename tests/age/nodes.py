"""Three nodes, each in a cgroup of its own, whose wall clocks move together. The clock of the host stays as it is."""

import contextlib
import ctypes
import os
import subprocess
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

import launcher
from memory_cgroup import cgroup, inside

IDS = (1, 2, 3)
MEMORY_BYTES = 256 << 20
DEADLINE_SECONDS = 120
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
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


def wait_until(what: str, holds: Callable[[], bool]) -> None:
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not holds():
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {DEADLINE_SECONDS} s for {what}")
        time.sleep(0.05)


class Node(launcher.Node):
    def __init__(self, node_id: int, network: str, binary: Path, folder: Path, group: Path) -> None:
        self.host = f"{network}.{node_id}"
        wrapper = [*inside(group), "env"]
        wrapper += [f"LD_PRELOAD={next(Path('/usr/lib').glob('*/faketime/libfaketimeMT.so.1'))}", "NO_FAKE_STAT=1"]
        wrapper += [f"FAKETIME_TIMESTAMP_FILE={folder}/clock", "FAKETIME_CACHE_DURATION=1", "FAKETIME_DONT_FAKE_MONOTONIC=1"]

        data = folder / f"node-{node_id}"
        settings = [*SETTINGS, f"listeners=PLAINTEXT://{self.host}:9092,SASL_PLAINTEXT://{self.host}:9094"]
        flags = ["--id", str(node_id), "--nodes", ",".join(f"{other}={network}.{other}:9093" for other in IDS)]
        super().__init__(binary, data, *settings, flags=flags, kafka=None, http=f"{self.host}:8080", wrapper=wrapper, log=data.with_suffix(".log"))

    def is_ready(self) -> bool:
        assert self.process
        assert self.process.poll() is None, f"{self.host} ended with {self.process.returncode}: {self.read_log()[-2000:]}"
        try:
            return bool(self.get("/readyz"))
        except OSError:
            return False

    def get(self, path: str) -> bytes:
        with HTTP.open(f"http://{self.http}{path}", timeout=DEADLINE_SECONDS) as answer:
            return bytes(answer.read())

    def open_files(self) -> int:
        return len(os.listdir(f"/proc/{self.pid}/fd"))

    def processor_ms(self) -> float:
        """Reads the processor clock of the process. The ticks in /proc have 10 ms, a tenth of a start."""
        clock = ctypes.c_int()
        assert LIBC.clock_getcpuclockid(self.pid, ctypes.byref(clock)) == 0
        return time.clock_gettime(clock.value) * 1000


class Cluster:
    def __init__(self, network: str, binary: Path, folder: Path) -> None:
        self.bootstrap = ",".join(f"{network}.{node_id}:9092" for node_id in IDS)
        self.binary = binary
        self.folder = folder
        self.nodes: list[Node] = []

    def set_day(self, day: int) -> None:
        new = self.folder / "next-clock"
        new.write_text(f"+{day}d\n")
        new.replace(self.folder / "clock")

    def run(self, *arguments: str, text: str = "") -> None:
        done = subprocess.run([self.binary, *arguments, "-b", self.bootstrap], input=text, capture_output=True, text=True)
        assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"

    def processor_ms(self) -> float:
        return sum(node.processor_ms() for node in self.nodes)

    def wait_until_healthy(self) -> None:
        wait_until("all nodes", lambda: all(node.is_ready() for node in self.nodes))
        self.run("cluster", "health", "--wait", str(DEADLINE_SECONDS))


@contextlib.contextmanager
def started(network: str, binary: Path) -> Iterator[Cluster]:
    """`network` has the first three numbers of the nodes' addresses."""
    with contextlib.ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        cluster = Cluster(network, binary, folder)
        cluster.set_day(0)
        for node_id in IDS:
            group = stack.enter_context(cgroup(f"highwater-age-{os.getpid()}-{network}.{node_id}", MEMORY_BYTES))
            node = Node(node_id, network, binary, folder, group)
            stack.callback(node.kill)
            node.launch()
            cluster.nodes.append(node)
        cluster.wait_until_healthy()
        yield cluster
