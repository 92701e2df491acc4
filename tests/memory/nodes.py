"""A cluster whose nodes each have a cgroup with a limit of memory."""

import contextlib
import os
import shutil
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import launcher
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
    peers = ",".join(f"{node_id}={host}:{PEER_PORT}" for node_id, host in hosts.items())

    with contextlib.ExitStack() as stack:
        nodes, servers = [], []
        for node_id, host in hosts.items():
            data = folder / f"node-{node_id}"
            stack.callback(shutil.rmtree, data, ignore_errors=True)
            group = stack.enter_context(cgroup(f"highwater-memory-{os.getpid()}-{node_id}", limit_bytes))

            flags = ["--id", str(node_id), "--nodes", peers] if node_count > 1 else ["--id", str(node_id)]
            kafka, http = f"{host}:{KAFKA_PORT}", f"{host}:{HTTP_PORT}"
            server = launcher.Node(binary, data, *SETTINGS, flags=flags, kafka=kafka, http=http, wrapper=inside(group), log=data.with_suffix(".log"))
            stack.callback(server.kill)
            server.launch()
            servers.append(server)
            nodes.append(Node(node_id, host, server.pid, group))

        for server in servers:
            server.wait_until_ready()
        yield Cluster(binary, nodes)
