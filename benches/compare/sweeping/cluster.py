"""The running nodes of a draw."""

import contextlib
import functools
import json
import re
import subprocess
import time
import urllib.request
from collections.abc import Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from benches.compare import volume
from benches.compare.sweeping import hosts
from benches.compare.sweeping.draw import Draw
from benches.compare.sweeping.processes import TIMEOUT_S, run
from tests.harness.node import Node

TOPIC = "load"
KAFKA_PORT = 9092
PEER_PORT = 9093
HTTP_PORT = 8080
MAX_MESSAGE_BYTES = 40_000_000
SETTINGS = [f"message.max.bytes={MAX_MESSAGE_BYTES}", "log.cleaner.backoff.ms=500", "transaction.state.log.num.partitions=5"]
# Preferred leaders return within half a minute, also after their node was set aside.
REST_TIMEOUT_S = 45


@dataclass
class Cluster:
    binary: Path
    draw: Draw
    disks: list[Path]
    logs: Path
    nodes: dict[int, Node] = field(default_factory=dict)

    @property
    def bootstrap(self) -> str:
        return ",".join(f"{hosts.address(node)}:{KAFKA_PORT}" for node in self.nodes)

    @functools.cached_property
    def topic_id(self) -> str:
        description = run(*self.command("topic", "describe", TOPIC, "--json"))
        return json.loads(description)["id"]

    def certificates(self, node: int = 1) -> Path:
        """Clients log in with the first node's certificate."""
        return self.logs / "tls" / hosts.address(node)

    def disk(self, node: int) -> Path:
        return self.disks[node - 1]

    def directory(self, node: int) -> Path:
        return self.disk(node) / "mnt" / "data"

    def folders(self, node: int) -> list[Path]:
        """Returns the folders of the node's replicas of the topic."""
        return list(self.directory(node).glob(f"logs/{self.topic_id}-*"))

    def limit_disks(self, rate: float) -> None:
        volume.set_limits(self.disks, self.draw.disk(rate))

    def command(self, *arguments: object) -> list[str]:
        words = [self.binary, *arguments, "-b", self.bootstrap, "-X", f"request.timeout.ms={TIMEOUT_S * 1000}"]
        if self.draw.has_tls:
            words += ["--tls", self.certificates()]
        return [str(word) for word in words]

    def partitions(self, topic: str = TOPIC) -> list[dict[str, Any]]:
        description = run(*self.command("topic", "describe", topic, "--json"))
        return json.loads(description)["partitions"]

    def metric(self, name: str) -> dict[int, float]:
        """Returns each node's sum over all labels."""
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        sums = {}
        for node in self.nodes:
            with opener.open(f"http://{hosts.address(node)}:{HTTP_PORT}/metrics", timeout=TIMEOUT_S) as response:
                page = response.read().decode()
            values = re.findall(rf"\n{name}\b\S* (\S+)", page)
            sums[node] = sum(map(float, values))
        return sums

    def troubles(self) -> list[str]:
        """Returns the problems that `cluster health` names, and the nodes that are set aside."""
        health = subprocess.run(self.command("cluster", "health", "--json"), capture_output=True, timeout=TIMEOUT_S)
        troubles = json.loads(health.stdout)["troubles"]
        for node, is_demoted in self.metric("highwater_node_set_aside").items():
            if is_demoted:
                troubles.append(f"node {node} is set aside")
        return troubles

    def await_rest(self) -> None:
        """Waits until the cluster is healthy, and no leadership has a reason to move."""
        deadline = time.monotonic() + REST_TIMEOUT_S
        while True:
            troubles = self.troubles()
            if any(partition["leader"] != partition["replicas"][0] for partition in self.partitions()):
                troubles.append("a preferred leader does not lead")
            if not troubles:
                return
            if time.monotonic() > deadline:
                raise TimeoutError(f"after {REST_TIMEOUT_S} s without a load, {troubles[0]}")
            time.sleep(0.5)


@contextlib.contextmanager
def running(binary: Path, draw: Draw, disks: list[Path], logs: Path) -> Iterator[Cluster]:
    cluster = Cluster(binary, draw, disks, logs)
    nodes = range(1, draw.nodes + 1)
    if draw.has_tls:
        run(binary, "certificates", logs / "tls", "--nodes", ",".join(map(hosts.address, nodes)))

    with contextlib.ExitStack() as cleanup:
        for node in nodes:
            cluster.nodes[node] = create_node(cluster, node)
            cleanup.callback(cluster.nodes[node].kill)
            cluster.nodes[node].launch()
        # A killed node ends only after its syncs.
        cleanup.callback(volume.set_limits, disks, volume.UNLIMITED)

        for server in cluster.nodes.values():
            server.wait_until_ready(TIMEOUT_S)
        run(*cluster.command("cluster", "health", "--wait", REST_TIMEOUT_S))
        create_topic(cluster)
        yield cluster


def create_node(cluster: Cluster, node: int) -> Node:
    draw = cluster.draw
    host = hosts.address(node)
    peers = ",".join(f"{peer}={hosts.address(peer)}:{PEER_PORT}" for peer in range(1, draw.nodes + 1))
    flags = ["--id", str(node), "--nodes", peers]
    if draw.has_tls:
        flags += ["--tls", str(cluster.certificates(node))]

    wrapper = [*hosts.enter(node), "env", f"TOKIO_WORKER_THREADS={draw.workers}"]
    kafka, http = f"{host}:{KAFKA_PORT}", f"{host}:{HTTP_PORT}"
    log = cluster.logs / f"node-{node}.log"
    return Node(cluster.binary, cluster.directory(node), *SETTINGS, flags=flags, kafka=kafka, http=http, wrapper=wrapper, log=log)


def create_topic(cluster: Cluster) -> None:
    draw = cluster.draw
    settings = ["-c", f"min.insync.replicas={draw.min_insync_replicas}", "-c", f"flush.mode={draw.flush_mode}"]
    if draw.is_compacted:
        settings += ["-c", "cleanup.policy=compact"]
    run(*cluster.command("topic", "create", TOPIC, "-p", draw.partitions, "-r", draw.replicas, *settings))
    cluster.await_rest()
