"""A cluster whose nodes each have a cgroup with a limit of memory."""

import contextlib
import os
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import node_process
from memory_cgroup import cgroup, inside

KAFKA_PORT = 9092
PEER_PORT = 9093
HTTP_PORT = 8080
# With 50 partitions each, a cluster would take seconds to load its coordinators.
SETTINGS = ["offsets.topic.num.partitions=6", "transaction.state.log.num.partitions=6", "group.initial.rebalance.delay.ms=0"]


@dataclass(frozen=True)
class Node:
    id: int
    host: str
    pid: int
    group: Path

    def has_ended(self) -> bool:
        return not (self.group / "cgroup.procs").read_text()


@dataclass(frozen=True)
class Cluster:
    binary: Path
    nodes: list[Node]

    def bootstrap(self) -> str:
        return ",".join(f"{node.host}:{KAFKA_PORT}" for node in self.nodes)

    def run(self, *arguments: str) -> None:
        done = subprocess.run([self.binary, *arguments, "-b", self.bootstrap()], capture_output=True, text=True)
        assert done.returncode == 0, f"{arguments}: {done.stdout}{done.stderr}"


@contextlib.contextmanager
def started(binary: Path, folder: Path, node_count: int, limit_bytes: int) -> Iterator[Cluster]:
    """Leaves only the nodes' logs in the folder."""
    hosts = {node_id: f"127.0.0.{10 + node_id}" for node_id in range(1, node_count + 1)}
    flags = [word for setting in SETTINGS for word in ("-D", setting)]
    if node_count > 1:
        flags += ["--nodes", ",".join(f"{node_id}={host}:{PEER_PORT}" for node_id, host in hosts.items())]

    with contextlib.ExitStack() as stack:

        def start(node_id: int) -> Node:
            host = hosts[node_id]
            data = folder / f"node-{node_id}"
            stack.callback(shutil.rmtree, data, ignore_errors=True)
            group = stack.enter_context(cgroup(f"highwater-memory-{os.getpid()}-{node_id}", limit_bytes))

            addresses = ["--id", str(node_id), "--kafka", f"{host}:{KAFKA_PORT}", "--http", f"{host}:{HTTP_PORT}"]
            serving = node_process.serve(str(binary), data, *flags, addresses=addresses, wrapper=inside(group), log=data.with_suffix(".log"))
            return Node(node_id, host, stack.enter_context(serving).pid, group)

        # A node is ready only once it has reached the others.
        with ThreadPoolExecutor(node_count) as pool:
            nodes = list(pool.map(start, hosts))
        yield Cluster(binary, nodes)
