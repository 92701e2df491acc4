"""Encodes the types of Kafka's protocol, and record batches."""

import gzip
import struct
import time
from collections.abc import Iterable


def text(value: str) -> bytes:
    return struct.pack(">h", len(value)) + value.encode()


def sized(value: bytes) -> bytes:
    return struct.pack(">i", len(value)) + value


def array(items: Iterable[bytes]) -> bytes:
    listed = list(items)
    return struct.pack(">i", len(listed)) + b"".join(listed)


def varint(number: int) -> bytes:
    rest = number << 1
    encoded = bytearray()
    while rest > 127:
        encoded.append(rest & 127 | 128)
        rest >>= 7
    return bytes([*encoded, rest])


def crc32c(data: bytes) -> int:
    table = list(range(256))
    for _ in range(8):
        table = [entry >> 1 ^ (entry & 1) * 0x82F63B78 for entry in table]
    crc = 0xFFFFFFFF
    for byte in data:
        crc = table[(crc ^ byte) & 255] ^ crc >> 8
    return crc ^ 0xFFFFFFFF


def batch(values: list[bytes], is_compressed: bool = False, producer_id: int = -1) -> bytes:
    """With a producer id, it is the first batch of that producer."""
    epoch = sequence = -1 if producer_id < 0 else 0
    records = [b"\0\0" + varint(offset) + b"\1" + varint(len(value)) + value + b"\0" for offset, value in enumerate(values)]
    body = b"".join(varint(len(record)) + record for record in records)
    now = int(time.time() * 1000)
    checked = struct.pack(">hiqqqhii", is_compressed, len(records) - 1, now, now, producer_id, epoch, sequence, len(records))
    checked += gzip.compress(body) if is_compressed else body
    return struct.pack(">qiibI", 0, len(checked) + 9, -1, 2, crc32c(checked)) + checked
