"""The little of HTTP/1.1 that the clients need."""

from tests.memory.connection import Connection
from tests.memory.tally import Rejected


def get(path: str) -> bytes:
    return f"GET {path} HTTP/1.1\r\nHost: localhost\r\n\r\n".encode()


def post(path: str, body: bytes) -> bytes:
    head = f"POST {path} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/octet-stream\r\nContent-Length: {len(body)}\r\n\r\n"
    return head.encode() + body


async def check_status(connection: Connection) -> None:
    """Reads only the start of the answer."""
    status = (await connection.receive(len("HTTP/1.1 200"))).split()[1].decode()
    if status != "200":
        raise Rejected(f"status {status}")
