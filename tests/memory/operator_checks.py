"""What an operator on the host of a node must always get: health, the console and metrics."""

import asyncio
import http.client
import json
import subprocess
import time
from dataclasses import dataclass, field

from tests.harness.limited import HTTP_PORT, KAFKA_PORT, LimitedCluster, LimitedNode
from tests.memory.tally import TIMEOUT_SECONDS

OPERATOR_HOST = "127.0.0.1"
PAUSE_SECONDS = 1
# The command reports it as a problem if no node answers, with this advice and after at most this time.
NO_ANSWER = "See `highwater doctor`"
HEALTH_TIMEOUT_SECONDS = 5
# Released metrics of memory, on which dashboards and alerts rely.
METRICS = [
    *(f'highwater_state_{name}{{kind="{kind}"}}' for name in ("bytes", "max_bytes") for kind in ("producers", "groups", "transactions")),
    *(f"highwater_shared_{name}{{" for name in ("capacity", "used", "waiting", "wait_seconds_total")),
    "highwater_connections ",
    "process_resident_memory_bytes ",
    "process_virtual_memory_bytes ",
]


@dataclass
class Operator:
    cluster: LimitedCluster
    failures: set[str] = field(default_factory=set)
    # The first report of health that has named memory.
    memory_warning: str | None = None

    async def run(self, stopping: asyncio.Event) -> None:
        """Finishes its last round after `stopping` is set."""
        while not stopping.is_set():
            await asyncio.gather(*(asyncio.to_thread(self.check, node) for node in self.cluster.nodes))
            await asyncio.wait([asyncio.create_task(stopping.wait())], timeout=PAUSE_SECONDS)

    def check(self, node: LimitedNode) -> None:
        self.check_health(node)
        self.get(node, "/console/")

        if page := self.get(node, "/metrics"):
            for metric in METRICS:
                if f"\n{metric}" not in page:
                    self.failures.add(f"/metrics of node {node.id} lacks {metric}")

    def check_health(self, node: LimitedNode) -> None:
        """Asks again only after a timeout of the command, which a busy host can cause."""
        deadline = time.monotonic() + TIMEOUT_SECONDS
        while True:
            begun = time.monotonic()
            findings = self.health_findings(node)
            if not any(finding.endswith(NO_ANSWER) for finding in findings):
                break
            if time.monotonic() - begun < HEALTH_TIMEOUT_SECONDS or time.monotonic() > deadline:
                self.failures.add(f"`cluster health` got no answer from node {node.id}: {findings[0]}")
                return

        for finding in findings:
            if "memory" in finding:
                self.memory_warning = self.memory_warning or finding

    def health_findings(self, node: LimitedNode) -> list[str]:
        command = [str(self.cluster.binary), "cluster", "health", "--json", "-b", f"{node.host}:{KAFKA_PORT}"]
        done = subprocess.run(command, capture_output=True, text=True, timeout=4 * TIMEOUT_SECONDS)
        assert done.stdout, done.stderr

        report = json.loads(done.stdout)
        return [*report["troubles"], *report["warnings"]]

    def get(self, node: LimitedNode, path: str) -> str | None:
        connection = http.client.HTTPConnection(node.host, HTTP_PORT, timeout=TIMEOUT_SECONDS, source_address=(OPERATOR_HOST, 0))
        try:
            connection.request("GET", path)
            answer = connection.getresponse()
            if answer.status == 200:
                return answer.read().decode()
            self.failures.add(f"{path} of node {node.id} answered with status {answer.status}")
        except (OSError, http.client.HTTPException) as error:
            self.failures.add(f"{path} of node {node.id} failed: {error!r}")
        finally:
            connection.close()
        return None
