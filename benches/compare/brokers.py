"""Starts and stops the two brokers and the bare server, each with one or three nodes on this host."""

import contextlib
import copy
import json
import os
import pathlib
import shutil
import signal
import subprocess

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
        return [resident_mib(pid, field) for pid in self.pids]


class Process(Broker):
    """A program of this project, which prints a line when it is ready."""

    processes: tuple[subprocess.Popen, ...] = ()
    # Replaces the number that follows from the cores.
    workers: int | None = None

    def launch(self, commands):
        environment = os.environ | ({"TOKIO_WORKER_THREADS": str(self.workers)} if self.workers else {})
        path = DATA / f"{self.name}.log"
        with open(path, "ab") as log:
            self.processes = tuple(subprocess.Popen(command, stdout=subprocess.PIPE, stderr=log, env=environment) for command in commands)
        self.ready_lines = []
        for process in self.processes:
            assert process.stdout
            self.ready_lines.append(process.stdout.readline())
            if not self.ready_lines[-1]:
                raise RuntimeError(f"{self.name} did not start; {path} ends with: {path.read_text()[-300:].strip()}")
        self.pids = [process.pid for process in self.processes]

    def stop(self):
        for process in self.processes:
            process.terminate()
        for process in self.processes:
            try:
                process.wait(60)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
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
        self.launch(commands)


class Highwater(Process):
    name = "highwater"
    port = FIRST_PORT + 500
    directory = DATA / "highwater"
    settings: tuple[str, ...] = ("log.free.space.floor.bytes=0", "push.allow=127.0.0.1/32:*")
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

    def command(self, directory, node=1):
        address = self.addresses[node - 1]
        data = self.node_directories[node - 1] if self.node_directories else directory / str(node)
        command = [self.program(), "serve", "--json", "--dir", str(data), "--http", "127.0.0.1:0"]
        command += [word for setting in self.settings for word in ("-D", setting)]
        if self.has_tls or self.adds_tls:
            listeners = f"SSL://{address}" if self.has_tls else f"PLAINTEXT://{address},SSL://{self.tls_addresses[node - 1]}"
            settings = [f"listeners={listeners}", f"ssl.keystore.location={TLS}/localhost", f"ssl.cipher.suites={CIPHER}"]
            command += [word for setting in settings for word in ("-D", setting)]
        else:
            command += ["--kafka", address]
        if self.has_proxies:
            command += ["--peer", self.peer_address(node)]
        listed = self.proxy_address if self.has_proxies else self.peer_address
        peers = [f"{number}={listed(number)}" for number in range(1, self.nodes + 1)]
        return command + ["--id", str(node), "--nodes", ",".join(peers)]

    def start(self, flush):
        shutil.rmtree(self.directory, ignore_errors=True)
        self.run(flush)

    def run(self, flush):
        mode = [] if flush == "defaults" else ["-D", f"log.flush.mode={flush}"]
        self.launch([*self.command(self.directory, node + 1), *mode] for node in range(self.nodes))

    def http_addresses(self) -> list[str]:
        return [json.loads(line)["http"] for line in self.ready_lines]

    def kill(self):
        for process in self.processes:
            process.kill()
            process.wait(60)

    def first_ack(self):
        directory = DATA / "first"
        shutil.rmtree(directory, ignore_errors=True)
        return first_ack(self.address, self.command(directory))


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

    def flushed(self) -> "Kafka":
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


def resident_mib(pid, field="VmRSS"):
    for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith(f"{field}:"):
            return int(line.split()[1]) / 1024
