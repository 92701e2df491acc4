"""One node of Highwater, and the command line that talks to it."""

import json
import subprocess
import urllib.request
from pathlib import Path

from tests.harness.check import check
from tests.harness.ports import free_port
from tests.harness.process import Server, Words

ANY_PORT = "127.0.0.1:0"
TIMEOUT_S = 600
# Ignores the proxies of the environment.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Node(Server):
    """`highwater serve`. Once it is ready, `address`, `http` and `listeners` have the addresses that it has announced.

    Pass `kafka=None` if the settings have listeners. `wrapper` is a command that runs the node under its own process id.
    """

    def __init__(
        self,
        binary: str | Path,
        directory: Path,
        *settings: str,
        flags: Words = (),
        kafka: str | None = ANY_PORT,
        http: str = ANY_PORT,
        wrapper: Words = (),
        log: Path | None = None,
        env: dict[str, str] | None = None,
    ) -> None:
        command = [*wrapper, binary, "serve", "--json", "--dir", directory, "--http", http, *flags]
        if kafka:
            command += ["--kafka", kafka]
        for setting in settings:
            command += ["-D", setting]
        super().__init__(command, log, env)

        self.binary = str(binary)
        self.directory = directory
        self.address = kafka or ""
        self.http = http
        self.listeners: dict[str, str] = {}

    def wait_until_ready(self, timeout_s: float | None = None) -> bytes:
        line = super().wait_until_ready(timeout_s)
        banner = json.loads(line)
        self.address = banner["kafka"]
        self.http = banner["http"]
        self.listeners = {listener["name"]: listener["address"] for listener in banner.get("listeners", [])}
        return line

    def client_command(self, *arguments: str) -> list[str]:
        return [self.binary, *arguments, "--bootstrap", self.address]

    def run(self, *arguments: object, text: str = "", timeout_s: float | None = TIMEOUT_S) -> str:
        """Runs a command of Highwater against this node, with `text` as its input. Returns its output."""
        return run_command(self.binary, self.address, *arguments, text=text, timeout_s=timeout_s)

    def get(self, path: str) -> bytes:
        """Returns the body of a page on the node's HTTP port."""
        with HTTP.open(f"http://{self.http}{path}", timeout=TIMEOUT_S) as response:
            return bytes(response.read())

    def metric(self, start: str) -> float:
        """Returns the sum of the samples whose line on the page of metrics starts with this text."""
        lines = self.get("/metrics").decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(start))


def node_in(binary: str | Path, folder: str | Path, *settings: str, flags: Words = (), host: str = "127.0.0.1", wrapper: Words = ()) -> Node:
    """Returns a node that has its data and its log in the folder, and keeps its Kafka port through restarts."""
    return Node(binary, Path(folder, "data"), *settings, flags=flags, kafka=f"{host}:{free_port()}", wrapper=wrapper, log=Path(folder, "log"))


def run_command(
    binary: str | Path, bootstrap: str, *arguments: object, text: str = "", timeout_s: float | None = TIMEOUT_S
) -> str:
    """Runs a command of Highwater against any brokers, with `text` as its input. Returns its output, or fails."""
    words = [str(word) for word in arguments]
    command = [str(binary), *words, "--bootstrap", bootstrap]
    done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=timeout_s)
    check(done.returncode == 0, f"highwater {' '.join(words)} has failed: {(done.stdout + done.stderr)[-3000:]}")
    return done.stdout


def create_certificates(binary: str | Path, folder: str | Path, *flags: str) -> None:
    subprocess.run([binary, "certificates", folder, *flags], check=True, capture_output=True)
