"""Starts brokers for a test, which can be killed and restarted at the same address."""

import json
import pathlib
import socket
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

# Below the range for outgoing connections, which could take the port of a stopped broker.
ALL_PORTS = range(20000, 30000)
BLOCK = 100


def own_ports() -> Iterator[int]:
    """Yields ports that no other test on this host takes. A socket with a block's name claims it until this process ends."""
    claims = []
    for first in ALL_PORTS[::BLOCK]:
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0highwater-test-ports-{first}")
        except OSError:
            claim.close()
            continue
        claims.append(claim)
        yield from range(first, first + BLOCK)


PORTS = own_ports()
lock = threading.Lock()


def free_port():
    with lock:
        for port in PORTS:
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", port)) != 0:
                    return port


class Broker:
    """A node that listens on a port of its own, unless its settings have listeners: then `kafka` is None."""

    def __init__(self, binary, directory, *settings, arguments=(), kafka="127.0.0.1"):
        self.log = pathlib.Path(directory) / "log"
        self.address: Any = f"{kafka}:{free_port()}" if kafka else None
        self.listeners = {}
        self.http: Any = None
        self.process: Any = None
        self.command: list[Any] = [
            binary, "serve", "--json", "--dir", pathlib.Path(directory) / "data", *(["--kafka", self.address] if kafka else []),
            "--http", "127.0.0.1:0", *arguments, *(word for setting in settings for word in ("-D", setting)),
        ]  # fmt: skip

    def start(self):
        self.begin()
        self.wait_until_ready()

    def begin(self):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(self.command, stdout=subprocess.PIPE, stderr=log, text=True)

    def wait_until_ready(self):
        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError(f"the broker does not start: {self.log.read_text()[-1000:]}")
        ready = json.loads(line)
        self.address = ready["kafka"]
        self.http = ready["http"]
        self.listeners = {one["name"]: one["address"] for one in ready["listeners"]}

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.process = None


class Cluster:
    """Brokers by node id, from 1 on. A single broker is a cluster, too. In a `network.Network` each has a host of its own."""

    def __init__(self, binary, directory, count, *settings, network=None):
        nodes = range(1, count + 1)
        hosts = {node: network.address(node) if network else "127.0.0.1" for node in nodes}
        peers = ",".join(f"{node}={hosts[node]}:{free_port()}" for node in nodes)
        self.brokers = {}
        for node in nodes:
            home = pathlib.Path(directory) / str(node)
            home.mkdir()
            self.brokers[node] = Broker(binary, home, *settings, arguments=["--id", str(node), "--nodes", peers], kafka=hosts[node])
            if network:
                self.brokers[node].command[:0] = network.enter(node)
        self.address = ",".join(broker.address for broker in self.brokers.values())

    def start(self):
        """Starts all stopped brokers at the same time, since each may wait for the others."""
        missing = [broker for broker in self.brokers.values() if not broker.process]
        for broker in missing:
            broker.begin()
        for broker in missing:
            broker.wait_until_ready()

    def kill(self, node):
        self.brokers[node].kill()

    def restart(self, node):
        self.kill(node)
        self.start()

    def end(self):
        for broker in self.brokers.values():
            if broker.process:
                broker.kill()
