"""A client's TCP connection. It has no buffer of its own, so it can stop reading or sending at any byte."""

import asyncio
import itertools
import socket
import struct

# Keeps the clients from using up the host's limit for all sockets, which would protect the nodes.
BUFFER_BYTES = 128 << 10
# A node prefers 127.0.0.1 and its own address, and tells clients apart by their addresses.
CLIENT_HOSTS = itertools.cycle(f"127.1.{third}.{fourth}" for third in range(4) for fourth in range(1, 251))


class Connection:
    def __init__(self, source_host: str | None = None) -> None:
        self.loop = asyncio.get_running_loop()
        self.socket = socket.socket()
        self.socket.setblocking(False)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, BUFFER_BYTES)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER_BYTES)
        # Closing then resets the connection, which also drops what the node has not read yet.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.socket.bind((source_host or next(CLIENT_HOSTS), 0))

    def __enter__(self) -> Connection:
        return self

    def __exit__(self, *_: object) -> None:
        self.socket.close()

    async def connect(self, host: str, port: int) -> None:
        await self.loop.sock_connect(self.socket, (host, port))

    async def send(self, data: bytes | memoryview) -> None:
        await self.loop.sock_sendall(self.socket, data)

    async def receive_some(self, max_bytes: int = 1 << 16) -> bytes:
        # A socket that always has data would never let other clients run.
        await asyncio.sleep(0)
        data = await self.loop.sock_recv(self.socket, max_bytes)
        if not data:
            raise ConnectionResetError
        return data

    async def receive(self, length: int) -> bytes:
        data = bytearray()
        while len(data) < length:
            data += await self.receive_some(length - len(data))
        return bytes(data)

    async def skip(self, length: int) -> None:
        while length > 0:
            length -= len(await self.receive_some(min(length, 1 << 18)))
