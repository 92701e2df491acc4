"""Small clients for Kafka's protocol and for HTTP, which can also misbehave."""

import http.client
import json
import socket
import struct
from collections.abc import Iterable
from typing import Any

from tests.harness.kafka_encoding import array, sized, text

HOST = "127.0.0.1"
# The modest caller comes from another address, as it would from another host.
MODEST_HOST = "127.0.0.2"
PRODUCE, LIST_OFFSETS, METADATA, SASL_HANDSHAKE, CREATE_TOPICS, DESCRIBE_CONFIGS, SASL_AUTHENTICATE = 0, 2, 3, 17, 19, 32, 36


class Refused(Exception):
    """The node has answered with an error."""


class Kafka:
    def __init__(self, port: int, host: str = HOST) -> None:
        self.socket = socket.create_connection((HOST, port), timeout=60, source_address=(host, 0))
        self.answers = self.socket.makefile("rb")
        self.client_id = host

    def send(self, key: int, version: int, body: bytes) -> None:
        self.socket.sendall(sized(struct.pack(">hhi", key, version, 1) + text(self.client_id) + body))

    def call(self, key: int, version: int, body: bytes) -> bytes:
        self.send(key, version, body)
        length = int.from_bytes(self.answers.read(4))
        if not length:
            raise Refused("the connection was closed")
        return self.answers.read(length)[4:]

    def create(self, names: Iterable[str], partitions: int = 1, settings: dict[str, str] | None = None) -> None:
        configs = array(text(name) + text(value) for name, value in (settings or {}).items())
        topics = array(text(name) + struct.pack(">ihi", partitions, 1, 0) + configs for name in names)
        self.call(CREATE_TOPICS, 2, topics + struct.pack(">ib", 60_000, 0))

    def produce(self, topic: str, records: bytes, partitions: int = 1) -> None:
        parts = array(struct.pack(">i", partition) + sized(records) for partition in range(partitions))
        answer = self.call(PRODUCE, 7, struct.pack(">hhi", -1, -1, 30_000) + array([text(topic) + parts]))
        (code,) = struct.unpack_from(">h", answer, 14 + len(topic))
        if code:
            raise Refused(f"error {code}")


class Http:
    def __init__(self, port: int, host: str = HOST) -> None:
        self.connection = http.client.HTTPConnection(HOST, port, timeout=60, source_address=(host, 0))

    def begin(self, path: str, body: object = None) -> http.client.HTTPResponse:
        """Returns an answer whose body is not read yet."""
        if body is None:
            self.connection.request("GET", path)
        else:
            self.connection.request("POST", path, json.dumps(body).encode(), {"Content-Type": "application/json"})
        answer = self.connection.getresponse()
        if answer.status != 200:
            raise Refused(f"{path}: {answer.status} {answer.read()!r}")
        return answer

    def read(self, path: str, body: object = None) -> bytes:
        return self.begin(path, body).read()

    def json(self, path: str, body: object = None) -> Any:
        return json.loads(self.read(path, body))
