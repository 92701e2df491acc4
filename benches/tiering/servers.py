"""The servers of the benchmark: MinIO, a proxy that delays its answers, and nodes."""

import contextlib
import functools
import hashlib
import hmac
import http.client
import json
import os
import re
import signal
import socket
import subprocess
import threading
import time
import urllib.parse
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from tests.harness.node import Node
from tests.harness.process import memory_kib
from tests.harness.wait import wait_for

KEY, SECRET, BUCKET = "bench-key", "bench-secret", "bench"
# The benchmark has a network namespace of its own, so all ports are free.
MINIO_PORT, PROXY_PORT = 9000, 9001


class BareClient:
    """One connection to S3, which signs its requests as a node does."""

    def __init__(self, port: int = MINIO_PORT) -> None:
        self.host = f"127.0.0.1:{port}"
        self.connection = http.client.HTTPConnection(self.host, timeout=60)

    def send(self, method: str, key: str, query: str = "", body: bytes = b"", part: range | None = None) -> bytes:
        now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body).hexdigest()
        path, scope = f"/{BUCKET}/{key}", f"{now[:8]}/us-east-1/s3/aws4_request"
        headers = {"host": self.host, "x-amz-content-sha256": digest, "x-amz-date": now}
        names, lines = ";".join(headers), "".join(f"{name}:{value}\n" for name, value in headers.items())
        request = hashlib.sha256("\n".join([method, path, query, lines, names, digest]).encode()).hexdigest()
        signature = f"AWS4{SECRET}".encode()
        for text in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{request}"]:
            signature = hmac.digest(signature, text.encode(), "sha256")
        headers["authorization"] = f"AWS4-HMAC-SHA256 Credential={KEY}/{scope}, SignedHeaders={names}, Signature={signature.hex()}"
        if part:
            headers["range"] = f"bytes={part.start}-{part.stop - 1}"

        self.connection.request(method, f"{path}?{query}", body, headers)
        response = self.connection.getresponse()
        answer = response.read()
        if response.status >= 300:
            raise OSError(f"{method} {path}: {answer!r}")
        return answer

    def objects(self) -> dict[str, int]:
        """Returns the size of each object, by its key."""
        sizes: dict[str, int] = {}
        while True:
            after = urllib.parse.quote(max(sizes, default=""), safe="")
            page = self.send("GET", "", f"list-type=2&start-after={after}").decode()
            sizes |= {key: int(size) for key, size in re.findall("<Key>(.*?)</Key>.*?<Size>(.*?)</Size>", page)}
            if "<IsTruncated>true" not in page:
                return sizes


@contextlib.contextmanager
def running(command: list[str], **options: Any) -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(command, **options) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextlib.contextmanager
def minio(program: str, directory: Path) -> Iterator[None]:
    """Runs MinIO with an empty bucket."""

    def creates_bucket() -> bool:
        with contextlib.suppress(OSError):
            BareClient().send("PUT", "")
            return True
        return False

    variables = {"MINIO_ROOT_USER": KEY, "MINIO_ROOT_PASSWORD": SECRET, "MINIO_BROWSER": "off", "MINIO_UPDATE": "off", "HOME": str(directory)}
    command = [program, "server", "--quiet", "--address", f"127.0.0.1:{MINIO_PORT}", str(directory / "minio")]
    with running(command, env={"PATH": os.defpath, **variables}, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        wait_for("MinIO creates a bucket", creates_bucket)
        yield


class Proxy:
    """Passes requests on to MinIO, and holds each read back for a while."""

    def __init__(self, delay_seconds: float) -> None:
        self.delay_seconds = delay_seconds
        # When each read has arrived.
        self.reads: list[float] = []
        self.listener = socket.create_server(("127.0.0.1", PROXY_PORT))
        threading.Thread(target=self.accept, daemon=True).start()

    def accept(self) -> None:
        while True:
            client, server = self.listener.accept()[0], socket.create_connection(("127.0.0.1", MINIO_PORT))
            for source, target, carry in ((client, server, self.carry_requests), (server, client, self.carry_answers)):
                target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, True)
                threading.Thread(target=carry, args=(source, target), daemon=True).start()

    def carry_requests(self, client: socket.socket, server: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := client.recv(1 << 20):
                if data.startswith(b"GET /"):
                    self.reads.append(time.monotonic())
                    time.sleep(self.delay_seconds)
                server.sendall(data)
        with contextlib.suppress(OSError):
            server.shutdown(socket.SHUT_RDWR)

    def carry_answers(self, server: socket.socket, client: socket.socket) -> None:
        # A pipe spares the proxy a copy, and leaves the processors to what is measured.
        reader, writer = os.pipe()
        with contextlib.suppress(OSError):
            while count := os.splice(server.fileno(), writer, 1 << 20):
                while count:
                    count -= os.splice(reader, client.fileno(), count)
            client.shutdown(socket.SHUT_RDWR)
        os.close(reader)
        os.close(writer)


class TieringNode(Node):
    def run_json(self, *arguments: str) -> Any:
        """Runs a command, and returns the last object that it has printed."""
        lines = self.run(*arguments, "--json", timeout_s=None).splitlines()
        return json.loads(lines[-1]) if lines else None

    def peak_mib(self) -> float:
        return memory_kib(self.pid, "VmHWM") / 1024

    @functools.cached_property
    def tiered_log(self) -> Path:
        return self.directory / "logs" / f"{self.run_json('topic', 'describe', 'tiered')['id']}-0"

    def local_bytes(self) -> int:
        """Returns the size of the files of the topic `tiered`."""
        total = 0
        for file in self.tiered_log.iterdir():
            with contextlib.suppress(FileNotFoundError):
                total += file.stat().st_size
        return total


def node(program: str, directory: Path, *flags: str, port: int = MINIO_PORT) -> contextlib.AbstractContextManager[TieringNode]:
    settings = [f"remote.endpoint=http://127.0.0.1:{port}", "log.level=warn", "log.retention.check.interval.ms=500"]
    arguments = ["--bucket", f"s3://{BUCKET}", *(f"-D{setting}" for setting in settings), *flags]
    keys = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET}
    return TieringNode(program, directory, flags=arguments, env=keys).running(end=signal.SIGTERM)


@contextlib.contextmanager
def small_disk(directory: Path, size: int) -> Iterator[Path]:
    """Mounts a file system in memory."""
    directory.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", directory], check=True)
    try:
        yield directory
    finally:
        subprocess.run(["umount", directory], check=True)
