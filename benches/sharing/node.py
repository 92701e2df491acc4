"""A node in a cgroup of its own, with a limit of memory."""

import contextlib
import os
import socket
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import node_process
from clients import HOST, Http
from memory_cgroup import cgroup, inside

MEMORY_BYTES = 1 << 30


@dataclass
class Node:
    binary: Path
    pid: int
    kafka: int
    http: int
    login: int

    def run(self, *arguments: str) -> None:
        subprocess.run([self.binary, *arguments, "-b", f"{HOST}:{self.kafka}"], check=True, capture_output=True)

    def metric(self, start: str) -> float:
        lines = Http(self.http).read("/metrics").decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(start))

    def peak_mib(self) -> int:
        lines = Path(f"/proc/{self.pid}/status").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("VmHWM")) // 1024


def free_port() -> int:
    with socket.create_server((HOST, 0)) as probe:
        return int(probe.getsockname()[1])


@contextlib.contextmanager
def started(binary: Path, has_logins: bool) -> Iterator[Node]:
    with tempfile.TemporaryDirectory() as folder, cgroup(f"highwater-sharing-{os.getpid()}", MEMORY_BYTES) as group:
        kafka, http, login = free_port(), free_port(), free_port()
        Path(folder, "bucket").mkdir()
        listeners = f"PLAINTEXT://{HOST}:{kafka}" + (f",SASL_PLAINTEXT://{HOST}:{login}" if has_logins else "")
        addresses = ["--http", f"{HOST}:{http}", "-D", f"listeners={listeners}"]
        flags = ["--bucket", f"file://{folder}/bucket", "--push-allow", f"{HOST}:*", "-D", "log.retention.check.interval.ms=1000"]
        flags += ["-D", "sasl.enabled.mechanisms=PLAIN"] if has_logins else []

        data, log = Path(folder, "data"), Path(folder, "log")
        with node_process.serve(str(binary), data, *flags, addresses=addresses, wrapper=inside(group), log=log) as ready:
            yield Node(binary, ready.pid, kafka, http, login)
