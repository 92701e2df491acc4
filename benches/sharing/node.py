"""A node in a cgroup of its own, with a limit of memory."""

import contextlib
import os
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import launcher
from clients import HOST, Http
from memory_cgroup import cgroup, inside

MEMORY_BYTES = 1 << 30


@dataclass
class Node:
    server: launcher.Node
    kafka: int
    http: int
    login: int

    def run(self, *arguments: str) -> None:
        subprocess.run(self.server.client_command(*arguments), check=True, capture_output=True)

    def metric(self, start: str) -> float:
        lines = Http(self.http).read("/metrics").decode().splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith(start))

    def peak_mib(self) -> int:
        return launcher.memory_kib(self.server.pid, "VmHWM") // 1024


@contextlib.contextmanager
def started(binary: Path, has_logins: bool) -> Iterator[Node]:
    with tempfile.TemporaryDirectory() as folder, cgroup(f"highwater-sharing-{os.getpid()}", MEMORY_BYTES) as group:
        kafka, http, login = launcher.free_port(), launcher.free_port(), launcher.free_port()
        Path(folder, "bucket").mkdir()
        listeners = f"PLAINTEXT://{HOST}:{kafka}" + (f",SASL_PLAINTEXT://{HOST}:{login}" if has_logins else "")
        settings = [f"listeners={listeners}", "log.retention.check.interval.ms=1000"]
        settings += ["sasl.enabled.mechanisms=PLAIN"] if has_logins else []
        flags = ["--bucket", f"file://{folder}/bucket", "--push-allow", f"{HOST}:*"]

        data, log = Path(folder, "data"), Path(folder, "log")
        server = launcher.Node(binary, data, *settings, flags=flags, kafka=None, http=f"{HOST}:{http}", wrapper=inside(group), log=log)
        with server.running():
            yield Node(server, kafka, http, login)
