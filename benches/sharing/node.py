"""A node in a cgroup of its own, with a limit of memory."""

import contextlib
import os
import tempfile
from collections.abc import Iterator
from pathlib import Path

from benches.sharing.clients import HOST
from tests.harness.cgroup import cgroup, inside
from tests.harness.node import Node
from tests.harness.ports import free_port
from tests.harness.process import memory_kib

MEMORY_BYTES = 1 << 30


class SharedNode(Node):
    """A node with the numbers of its ports: for Kafka's protocol, for HTTP, and for Kafka's protocol with a login."""

    kafka_port: int
    http_port: int
    login_port: int

    def peak_mib(self) -> int:
        return memory_kib(self.pid, "VmHWM") // 1024


@contextlib.contextmanager
def started(binary: Path, has_logins: bool) -> Iterator[SharedNode]:
    with tempfile.TemporaryDirectory() as folder, cgroup(f"highwater-sharing-{os.getpid()}", MEMORY_BYTES) as group:
        kafka, http, login = free_port(), free_port(), free_port()
        Path(folder, "bucket").mkdir()
        listeners = f"PLAINTEXT://{HOST}:{kafka}" + (f",SASL_PLAINTEXT://{HOST}:{login}" if has_logins else "")
        settings = [f"listeners={listeners}", "log.retention.check.interval.ms=1000"]
        settings += ["sasl.enabled.mechanisms=PLAIN"] if has_logins else []
        flags = ["--bucket", f"file://{folder}/bucket", "--push-allow", f"{HOST}:*"]

        data, log = Path(folder, "data"), Path(folder, "log")
        server = SharedNode(binary, data, *settings, flags=flags, kafka=None, http=f"{HOST}:{http}", wrapper=inside(group), log=log)
        server.kafka_port, server.http_port, server.login_port = kafka, http, login
        with server.running():
            yield server
