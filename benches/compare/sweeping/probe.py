"""Writes one record straight to a node. A client library would add its own back-off to the time of a recovery."""

import socket
import ssl
import struct
import time

from benches.compare.sweeping import hosts
from benches.compare.sweeping.cluster import KAFKA_PORT, TOPIC, Cluster

PRODUCE_KEY = 0
PRODUCE_VERSION = 3
ACKS_ALL = -1
NONE = -1
MAGIC = 2
TIMEOUT_MS = 30_000
CRC32C_POLYNOMIAL = 0x82F63B78
# Its length, no attributes, two deltas of 0, the key "k", the value "v", and no headers.
RECORD = b"\x10\x00\x00\x00\x02k\x02v\x00"


def connect(cluster: Cluster, node: int) -> socket.socket:
    connection = socket.create_connection((hosts.address(node), KAFKA_PORT), TIMEOUT_MS / 1000)
    if not cluster.draw.has_tls:
        return connection

    folder = cluster.certificates()
    context = ssl.create_default_context(cafile=folder / "ca.crt")
    context.load_cert_chain(folder / "tls.crt", folder / "tls.key")
    return context.wrap_socket(connection, server_hostname=hosts.address(node))


def write(connection: socket.socket, partition: int) -> bool:
    """Returns whether the node has acknowledged the record."""
    # Correlation id 0, an empty client id, and no transactional id.
    header = struct.pack(">hhihhhi", PRODUCE_KEY, PRODUCE_VERSION, 0, 0, NONE, ACKS_ALL, TIMEOUT_MS)
    # One topic with one partition. The response repeats this after the correlation id.
    target = struct.pack(">ih", 1, len(TOPIC)) + TOPIC.encode() + struct.pack(">ii", 1, partition)
    connection.sendall(with_length(header + target + with_length(batch())))

    with connection.makefile("rb") as responses:
        response = responses.read(int.from_bytes(responses.read(4)))
    if not response:
        raise ConnectionError("a node closed the connection of a probe")
    (error_code,) = struct.unpack_from(">h", response, 4 + len(target))
    return error_code == 0


def batch() -> bytes:
    now_ms = round(time.time() * 1000)
    # Attributes, the last offset delta, two timestamps, the producer's id, epoch and sequence, and the number of records.
    body = struct.pack(">hiqqqhii", 0, 0, now_ms, now_ms, NONE, NONE, NONE, 1) + RECORD
    base_offset = bytes(8)
    return base_offset + with_length(struct.pack(">ibI", NONE, MAGIC, crc32c(body)) + body)


def with_length(data: bytes) -> bytes:
    return struct.pack(">i", len(data)) + data


def crc32c(data: bytes) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (CRC32C_POLYNOMIAL if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF
