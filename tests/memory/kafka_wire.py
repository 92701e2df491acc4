"""The few requests of Kafka's protocol that the clients send, in versions without tagged fields. Each names one topic."""

import struct
from collections.abc import Iterable
from enum import IntEnum
from typing import NamedTuple

from tests.harness.kafka_encoding import array, sized, text
from tests.memory.connection import Connection
from tests.memory.tally import TIMEOUT_SECONDS, Rejected

PRODUCE, FETCH, METADATA, OFFSET_COMMIT, FIND_COORDINATOR, API_VERSIONS, INIT_PRODUCER_ID = 0, 1, 3, 8, 10, 18, 22
NULL_TEXT = struct.pack(">h", -1)


class ErrorCode(IntEnum):
    LEADER_NOT_AVAILABLE = 5
    NOT_LEADER_OR_FOLLOWER = 6
    REQUEST_TIMED_OUT = 7
    MESSAGE_TOO_LARGE = 10
    COORDINATOR_LOAD_IN_PROGRESS = 14
    COORDINATOR_NOT_AVAILABLE = 15
    NOT_COORDINATOR = 16
    NOT_ENOUGH_REPLICAS = 19


# These say that another node is responsible, which has nothing to do with memory.
REDIRECTIONS = {ErrorCode.LEADER_NOT_AVAILABLE, ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_COORDINATOR}
ERROR_NAMES = {code.value: code.name for code in ErrorCode}


class Partition(NamedTuple):
    number: int
    leader: int
    leader_epoch: int


class Response:
    """Reads fields one after another."""

    def __init__(self, body: bytes) -> None:
        self.body = body
        self.position = 0

    def take(self, layout: str) -> tuple[int, ...]:
        fields = struct.unpack_from(">" + layout, self.body, self.position)
        self.position += struct.calcsize(">" + layout)
        return fields

    def number(self, layout: str) -> int:
        return self.take(layout)[0]

    def skip_text(self) -> None:
        length = self.number("h")
        self.position += max(length, 0)

    def skip_numbers(self) -> None:
        count = self.number("i")
        self.position += 4 * count

    def error_codes(self, partition_layout: str) -> set[int]:
        """Reads the partitions of the only topic. Each has a fixed size, and begins with its number and its error code."""
        self.number("i")
        self.skip_text()
        self.number("i")
        end = len(self.body) - (len(self.body) - self.position) % struct.calcsize(">" + partition_layout)
        return {fields[1] for fields in struct.iter_unpack(">" + partition_layout, self.body[self.position : end])}


def request(key: int, version: int, body: bytes, client_id: str = "mix") -> bytes:
    return sized(struct.pack(">hhi", key, version, 0) + text(client_id) + body)


async def response_length(connection: Connection) -> int:
    return int.from_bytes(await connection.receive(4))


async def receive(connection: Connection) -> Response:
    response = Response(await connection.receive(await response_length(connection)))
    response.number("i")  # the correlation id
    return response


async def call(connection: Connection, request: bytes) -> Response:
    await connection.send(request)
    return await receive(connection)


def check(codes: Iterable[int]) -> bool:
    """Raises `Rejected` for an error. Returns whether this node was responsible."""
    errors = set(codes) - {0}
    for code in errors - REDIRECTIONS:
        raise Rejected(ERROR_NAMES.get(code, f"error {code}"))
    return not errors


def api_versions() -> bytes:
    return request(API_VERSIONS, 0, b"")


def produce(topic: str, partitions: list[int], batch: bytes) -> bytes:
    batches = array(struct.pack(">i", partition) + sized(batch) for partition in partitions)
    return request(PRODUCE, 3, NULL_TEXT + struct.pack(">hi", -1, TIMEOUT_SECONDS * 1000) + array([text(topic) + batches]))


def check_produce(response: Response) -> bool:
    return check(response.error_codes("ihqq"))


def fetch(topic: str, partitions: list[int], client_id: str) -> bytes:
    """Asks for all from offset 0, with the defaults of librdkafka."""
    offsets = array(struct.pack(">iqi", partition, 0, 1 << 20) for partition in partitions)
    return request(FETCH, 4, struct.pack(">iiiib", -1, 500, 1, 50 << 20, 0) + array([text(topic) + offsets]), client_id)


def check_empty_fetch(response: Response) -> bool:
    response.number("i")  # the throttle time
    return check(response.error_codes("ihqqii"))


def init_producer_id(transactional_id: str | None) -> bytes:
    return request(INIT_PRODUCER_ID, 0, (text(transactional_id) if transactional_id else NULL_TEXT) + struct.pack(">i", 60_000))


def producer_id(response: Response) -> int | None:
    """Returns `None` if another node is the coordinator."""
    _, code, given_id = response.take("ihq")
    return given_id if check([code]) else None


def offset_commit(group: str, topic: str, partition_count: int, metadata: str) -> bytes:
    offsets = array(struct.pack(">iq", partition, 0) + text(metadata) for partition in range(partition_count))
    no_member = struct.pack(">i", -1) + text("")
    return request(OFFSET_COMMIT, 2, text(group) + no_member + struct.pack(">q", -1) + array([text(topic) + offsets]))


def check_offset_commit(response: Response) -> bool:
    return check(response.error_codes("ih"))


def find_coordinator(is_of_transactions: bool) -> bytes:
    return request(FIND_COORDINATOR, 1, text("any") + struct.pack(">?", is_of_transactions))


async def describe(connection: Connection, topic: str) -> list[Partition]:
    response = await call(connection, request(METADATA, 7, array([text(topic)]) + struct.pack(">?", False)))
    response.number("i")  # the throttle time
    for _ in range(response.number("i")):
        response.number("i")  # a broker's id, host, port and rack
        response.skip_text()
        response.number("i")
        response.skip_text()

    response.skip_text()  # the cluster's id
    _, _, code = response.take("iih")  # the controller, and the number of topics
    check([code])
    response.skip_text()
    response.number("b")  # whether the topic is internal

    partitions = []
    for _ in range(response.number("i")):
        _, number, leader, leader_epoch = response.take("hiii")
        partitions.append(Partition(number, leader, leader_epoch))
        response.skip_numbers()  # the replicas, those in sync, and those offline
        response.skip_numbers()
        response.skip_numbers()
    return partitions
