"""Starts and stops the two brokers and the bare server, each with one or three nodes on this host."""

import contextlib
import copy
import os
import pathlib
import shutil
import signal
import subprocess
from collections.abc import Sequence

from tests.harness.node import Node
from tests.harness.process import Server, memory_kib, start_together

HERE = pathlib.Path(__file__).resolve().parent
ROOT = HERE.parent.parent
TARGET = pathlib.Path(os.environ.get("CARGO_TARGET_DIR", ROOT / "target"))
DATA = TARGET / "compare"
TLS = DATA / "tls"
FIRST_PORT = int(os.environ.get("KAFKA_PORT", 19092))
# The same for both brokers. TLS 1.3 is the only version that has it.
CIPHER = "TLS_AES_256_GCM_SHA384"
FLUSHED_KAFKA = "kafka flushed"
TICKS = os.sysconf("SC_CLK_TCK")


class Build:
    """The programs that are measured."""

    profile = "release"
    # Those that are not in the folder of the profile, by name.
    programs: dict[str, str] = {}

    @classmethod
    def program(cls, name):
        return cls.programs.get(name, str(TARGET / cls.profile / name))


class Broker:
    """Node ids start at 1. Addresses and process ids are in the order of the ids. Clients use TLS or not.

    A server starts with a flush mode: "fsync", "os", or "defaults", which is "os" for Kafka and "fsync" for the others.
    """

    name: str
    port: int
    directory: pathlib.Path
    is_profiled = False
    # Whether nodes without `has_tls` also listen at `tls_addresses`.
    adds_tls = False
    # The topic that `load.topic` creates.
    topic = "bench"
    topic_settings: tuple[str, ...] = ()

    def __init__(self, nodes, seconds, has_tls=False):
        self.nodes = nodes
        self.seconds = seconds
        self.has_tls = has_tls
        self.pids: list[int] = []
        self.topics: set[str] = set()
        # Kafka's nodes have a listener without TLS, too.
        self.tls_addresses = [f"127.0.0.1:{self.port + 50 + number}" for number in range(nodes)]
        self.addresses = self.tls_addresses if has_tls else [f"127.0.0.1:{self.port + number}" for number in range(nodes)]
        self.address = ",".join(self.addresses)
        self.client = ["-b", self.address, *(["--tls", str(TLS)] if has_tls else [])]

    def cpu_seconds(self):
        return [cpu_seconds(pid) for pid in self.pids]

    def resident_mib(self, field="VmRSS"):
        return [memory_kib(pid, field) / 1024 for pid in self.pids]


class Process(Broker):
    """A broker whose nodes are children of this process."""

    servers: Sequence[Server] = ()
    # Replaces the number that follows from the cores.
    workers: int | None = None

    def log(self) -> pathlib.Path:
        return DATA / f"{self.name}.log"

    def launch(self, servers: Sequence[Server]) -> None:
        self.servers = servers
        start_together(servers)
        self.pids = [server.pid for server in servers]

    def stop(self):
        for server in self.servers:
            server.send_signal(signal.SIGTERM)
        for server in self.servers:
            server.wait()
        shutil.rmtree(self.directory, ignore_errors=True)


class Ceiling(Process):
    """The first node replicates to the others."""

    name = "ceiling"
    port = FIRST_PORT + 700
    directory = DATA / "ceiling"

    def start(self, flush):
        shutil.rmtree(self.directory, ignore_errors=True)
        self.directory.mkdir()
        flags = [] if flush == "os" else ["--flush"]
        commands = [[Build.program("ceiling"), "serve", address, self.directory / address, *flags] for address in self.addresses]
        if self.nodes > 1:
            commands[0] += ["--followers", *self.addresses[1:]]
        self.launch([Server(command, self.log()) for command in commands])


class Highwater(Process):
    name = "highwater"
    port = FIRST_PORT + 500
    directory = DATA / "highwater"
    settings: tuple[str, ...] = ("log.free.space.floor.bytes=0", "push.allow=127.0.0.1/32:*")
    servers: Sequence[Node] = ()
    # Whether the nodes reach each other through proxies.
    has_proxies = False
    # Replaces the folders in `directory` if each node has a disk of its own.
    node_directories: tuple[pathlib.Path, ...] = ()

    def program(self) -> str:
        return Build.program("highwater")

    def peer_address(self, node: int) -> str:
        return f"127.0.0.1:{self.port + 99 + node}"

    def proxy_address(self, node: int) -> str:
        return f"127.0.0.1:{self.port + 119 + node}"

    def server(self, directory: pathlib.Path, node: int, flush: str = "defaults") -> Node:
        address = self.addresses[node - 1]
        data = self.node_directories[node - 1] if self.node_directories else directory / str(node)
        settings = [*self.settings]
        kafka: str | None = address
        if self.has_tls or self.adds_tls:
            listeners = f"SSL://{address}" if self.has_tls else f"PLAINTEXT://{address},SSL://{self.tls_addresses[node - 1]}"
            settings += [f"listeners={listeners}", f"ssl.keystore.location={TLS}/localhost", f"ssl.cipher.suites={CIPHER}"]
            kafka = None
        if flush != "defaults":
            settings.append(f"log.flush.mode={flush}")

        listed = self.proxy_address if self.has_proxies else self.peer_address
        peers = [f"{number}={listed(number)}" for number in range(1, self.nodes + 1)]
        flags = ["--id", str(node), "--nodes", ",".join(peers)]
        if self.has_proxies:
            flags += ["--peer", self.peer_address(node)]

        environment = os.environ | ({"TOKIO_WORKER_THREADS": str(self.workers)} if self.workers else {})
        return Node(self.program(), data, *settings, flags=flags, kafka=kafka, log=self.log(), env=environment)

    def start(self, flush):
        shutil.rmtree(self.directory, ignore_errors=True)
        self.run(flush)

    def run(self, flush):
        self.launch([self.server(self.directory, node, flush) for node in range(1, self.nodes + 1)])

    def http_addresses(self) -> list[str]:
        return [server.http for server in self.servers]

    def kill(self):
        for server in self.servers:
            server.kill()

    def first_ack(self):
        directory = DATA / "first"
        shutil.rmtree(directory, ignore_errors=True)
        return first_ack(self.address, self.server(directory, 1).command)


class Before(Highwater):
    """An older Highwater. The load still comes from the current one."""

    name = "before"
    port = FIRST_PORT + 300
    directory = DATA / "before"
    settings: tuple[str, ...] = ("log.free.space.floor.bytes=0",)

    def program(self) -> str:
        return Build.program("before")


class Kafka(Broker):
    name = "kafka"
    port = FIRST_PORT
    directory = TARGET / "kafka" / "data"
    settings: tuple[str, ...] = ()

    def flushed(self) -> Kafka:
        """Returns the same running nodes, with a topic that they flush before each acknowledgement."""
        view = copy.copy(self)
        view.name, view.topic, view.topic_settings = FLUSHED_KAFKA, "flushed", ("flush.messages=1",)
        return view

    def tool(self, *arguments):
        environment = {**os.environ, "KAFKA_DIR": str(TARGET / "kafka")}
        done = subprocess.run([HERE / "kafka" / "kafka", *arguments], env=environment, check=True, capture_output=True)
        return done.stdout.decode()

    def start(self, flush):
        self.tool("stop")
        settings = ["log.flush.interval.messages=1"] if flush == "fsync" else []
        if self.directory != Kafka.directory:
            assert self.nodes == 1, "the nodes would share the directory"
            settings.append(f"log.dirs={self.directory}")
        self.tool("start", str(self.nodes), *self.settings, *settings, *(self.tls_settings() if self.has_tls or self.adds_tls else []))
        self.pids = [int(line.split()[1]) for line in self.tool("pids").splitlines()]

    def tls_settings(self):
        """Adds a listener to each node."""
        listeners = []
        for node, address in enumerate(self.tls_addresses, start=1):
            advertised = f"PLAINTEXT://127.0.0.1:{self.port - 1 + node},SSL://{address}"
            listeners.append(f"{node}:listeners={advertised},CONTROLLER://127.0.0.1:{self.port + 99 + node}")
            listeners.append(f"{node}:advertised.listeners={advertised}")

        store = TLS / "localhost.pem"
        store.write_text((TLS / "localhost" / "tls.key").read_text() + (TLS / "localhost" / "tls.crt").read_text())
        return [
            *listeners,
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "ssl.keystore.type=PEM", f"ssl.keystore.location={store}", f"ssl.cipher.suites={CIPHER}",
        ]  # fmt: skip

    def stop(self):
        # The data is deleted anyway, and a cluster that has lost a node needs long for an orderly stop.
        for pid in self.pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        self.pids = []
        self.tool("stop")

    def first_ack(self):
        # The first start formats the directory. Only the second JVM is measured.
        self.start("os")
        command = pathlib.Path(f"/proc/{self.pids[0]}/cmdline").read_bytes().split(b"\0")[:-1]
        self.tool("kill", "1")
        self.pids = []
        directory = TARGET / "kafka"
        shutil.rmtree(self.directory)
        format_ = ["run", "kafka.tools.StorageTool", "format", "-t", "Hh1ghwaterRef-AAAAAAAAA", "-c"]
        self.tool(*format_, str(directory / "1.properties"))
        took = first_ack(self.address, [part.decode() for part in command])
        self.tool("stop")
        return took


def first_ack(address, command):
    done = subprocess.run([Build.program("first_ack"), address, *command], check=True, capture_output=True, text=True)
    return {"ms": float(done.stdout)}


def cpu_seconds(pid):
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / TICKS
