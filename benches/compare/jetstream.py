"""Starts and stops NATS with JetStream. `small_load/go.mod` pins its version."""

import json
import shutil
import subprocess

from benches.compare.brokers import DATA, FIRST_PORT, HERE, Process
from tests.harness.process import Server

PROGRAM = DATA / "nats-server"


def build() -> None:
    subprocess.run(["go", "build", "-mod=readonly", "-o", PROGRAM, "github.com/nats-io/nats-server/v2"], cwd=HERE / "small_load", check=True)


class Nats(Process):
    """With its defaults, it acknowledges from the page cache."""

    name = "nats"
    port = FIRST_PORT + 800
    directory = DATA / "nats"
    settings: dict[str, str] = {}

    def start(self, _flush: str) -> None:
        """Does not wait for the nodes: only a client can tell when JetStream is ready."""
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir()
        self.servers = []
        peers = [f"127.0.0.1:{self.port + 10 + number}" for number in range(self.nodes)]
        for node, (address, peer) in enumerate(zip(self.addresses, peers), start=1):
            config = {
                "server_name": f"node-{node}",
                "listen": address,
                "jetstream": {"store_dir": str(self.directory / str(node)), **self.settings},
                "cluster": {"name": "compare", "listen": peer, "routes": [f"nats://{other}" for other in peers if other != peer]},
            }
            path = self.directory / f"{node}.conf"
            path.write_text(json.dumps(config, indent=1))
            server = Server([PROGRAM, "--config", path], DATA / f"{self.directory.name}.log")
            server.launch()
            self.servers = [*self.servers, server]
        self.pids = [server.pid for server in self.servers]


class FlushedNats(Nats):
    name = "nats flushed"
    port = FIRST_PORT + 820
    directory = DATA / "nats-flushed"
    settings = {"sync_interval": "always"}
