"""Starts and stops nodes for the tests and benchmarks in Python. The folders that use this file link to it."""

import contextlib
import json
import select
import signal
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Self

ANY_PORT = "127.0.0.1:0"
# Below the range for outgoing connections, which could take the port of a stopped node.
FIXED_PORTS = range(20000, 30000)
PORTS_PER_BLOCK = 100
STOP_TIMEOUT_S = 120

Words = Sequence[str | Path]


class Server:
    """A program that prints a line when it is ready. It can be started again, and appends to its log or to our standard error."""

    def __init__(self, command: Words, log: Path | None = None, env: dict[str, str] | None = None) -> None:
        self.command = [str(word) for word in command]
        self.log = log
        self.env = env
        self.process: subprocess.Popen[bytes] | None = None

    @property
    def pid(self) -> int:
        assert self.process, "the server is stopped"
        return self.process.pid

    @contextlib.contextmanager
    def running(self, end: signal.Signals = signal.SIGKILL) -> Iterator[Self]:
        try:
            self.start()
            yield self
        finally:
            self.stop(end)

    def start(self) -> None:
        self.launch()
        self.wait_until_ready()

    def launch(self) -> None:
        """Does not wait. Launch all nodes of a cluster first, because each is ready only once it has reached the others."""
        with self.log.open("ab") if self.log else contextlib.nullcontext() as log:
            self.process = subprocess.Popen(self.command, env=self.env, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)

    def wait_until_ready(self, timeout_s: float | None = None) -> bytes:
        """Returns the line that the server has printed."""
        assert self.process and self.process.stdout
        if timeout_s and not select.select([self.process.stdout], [], [], timeout_s)[0]:
            raise TimeoutError(f"the server is not ready after {timeout_s} s: {self.read_log()[-1000:]}")

        line = self.process.stdout.readline()
        if not line:
            raise RuntimeError(f"the server has not started: {self.read_log()[-1000:]}")
        return line

    def send_signal(self, number: signal.Signals) -> None:
        if self.process:
            self.process.send_signal(number)

    def wait(self) -> int | None:
        """Waits for the end, and kills a server that takes too long. Returns the exit status, or None if it was stopped before."""
        if not self.process:
            return None
        try:
            self.process.wait(STOP_TIMEOUT_S)
        except subprocess.TimeoutExpired:
            self.process.kill()

        status = self.process.wait()
        self.process = None
        return status

    def stop(self, end: signal.Signals = signal.SIGTERM) -> int | None:
        self.send_signal(end)
        return self.wait()

    def kill(self) -> None:
        self.stop(signal.SIGKILL)

    def read_log(self) -> str:
        return self.log.read_text(errors="replace") if self.log else ""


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


class Cluster:
    """Nodes by id, from 1 on. `host` and `wrapper` return the address and the wrapper command for an id."""

    def __init__(
        self,
        binary: str | Path,
        folder: str | Path,
        count: int,
        *settings: str,
        host: Callable[[int], str] = lambda _: "127.0.0.1",
        wrapper: Callable[[int], Words] = lambda _: (),
    ) -> None:
        ids = range(1, count + 1)
        peers = ",".join(f"{node_id}={host(node_id)}:{free_port()}" for node_id in ids)
        self.brokers: dict[int, Node] = {}
        for node_id in ids:
            home = Path(folder, str(node_id))
            home.mkdir()
            flags = ["--id", str(node_id), "--nodes", peers]
            self.brokers[node_id] = node_in(binary, home, *settings, flags=flags, host=host(node_id), wrapper=wrapper(node_id))
        self.address = ",".join(node.address for node in self.brokers.values())

    def start(self) -> None:
        """Starts all nodes that are stopped."""
        start_together([node for node in self.brokers.values() if not node.process])

    def kill(self, node_id: int) -> None:
        self.brokers[node_id].kill()

    def restart(self, node_id: int) -> None:
        self.kill(node_id)
        self.start()

    def end(self) -> None:
        for node in self.brokers.values():
            node.kill()


def node_in(binary: str | Path, folder: str | Path, *settings: str, flags: Words = (), host: str = "127.0.0.1", wrapper: Words = ()) -> Node:
    """Returns a node that has its data and its log in the folder, and keeps its Kafka port through restarts."""
    return Node(binary, Path(folder, "data"), *settings, flags=flags, kafka=f"{host}:{free_port()}", wrapper=wrapper, log=Path(folder, "log"))


def start_together(servers: Sequence[Server]) -> None:
    for server in servers:
        server.launch()
    for server in servers:
        server.wait_until_ready()


def memory_kib(pid: int, field: str) -> int:
    """Returns a field of the process's status, such as VmHWM."""
    lines = Path(f"/proc/{pid}/status").read_text().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith(f"{field}:"))


def own_ports() -> Iterator[int]:
    """Yields ports that no other test on this host takes. A socket with a block's name claims it until this process ends."""
    claims = []
    for first in FIXED_PORTS[::PORTS_PER_BLOCK]:
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0highwater-test-ports-{first}")
        except OSError:
            claim.close()
            continue
        claims.append(claim)
        yield from range(first, first + PORTS_PER_BLOCK)


PORTS = own_ports()
PORTS_LOCK = threading.Lock()


def free_port() -> int:
    with PORTS_LOCK:
        for port in PORTS:
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", port)) != 0:
                    return port
    raise RuntimeError("all ports for tests are taken")
