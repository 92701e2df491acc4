"""Stands between clients and brokers, and counts the requests and response bytes of each client id."""

import asyncio
import collections
import contextlib
import threading

from tests.harness.ports import free_port

# Where a request's client id begins, after its API key, version and correlation id.
CLIENT_ID = 8
FETCH = 1


class Relay:
    def __init__(self) -> None:
        self.requests: collections.Counter[str] = collections.Counter()
        self.response_bytes: collections.Counter[str] = collections.Counter()
        # The client ids whose fetches have to wait.
        self.held: set[str] = set()
        self.loop = asyncio.new_event_loop()
        threading.Thread(target=self.loop.run_forever, daemon=True).start()

    def add(self, broker_port: int) -> str:
        """Returns an address that leads to this port."""
        port = free_port()
        server = asyncio.start_server(lambda reader, writer: self.serve(reader, writer, broker_port), "127.0.0.1", port)
        asyncio.run_coroutine_threadsafe(server, self.loop).result()
        return f"127.0.0.1:{port}"

    async def serve(self, from_client: asyncio.StreamReader, to_client: asyncio.StreamWriter, broker_port: int) -> None:
        client_id = ""

        async def pass_responses() -> None:
            with contextlib.closing(to_client), contextlib.suppress(OSError):
                while response := await from_broker.read(1 << 16):
                    self.response_bytes[client_id] += len(response)
                    to_client.write(response)

        with contextlib.closing(to_client), contextlib.suppress(OSError, asyncio.IncompleteReadError):
            from_broker, to_broker = await asyncio.open_connection("127.0.0.1", broker_port)
            responses = asyncio.create_task(pass_responses())
            try:
                while True:
                    length = await from_client.readexactly(4)
                    request = await from_client.readexactly(int.from_bytes(length))
                    client_id = client_id_of(request)
                    self.requests[client_id] += 1
                    while client_id in self.held and int.from_bytes(request[:2]) == FETCH:
                        await asyncio.sleep(0.05)
                    to_broker.write(length + request)
            finally:
                responses.cancel()
                to_broker.close()


def client_id_of(request: bytes) -> str:
    start = CLIENT_ID + 2
    length = int.from_bytes(request[CLIENT_ID:start], signed=True)
    return request[start : start + length].decode(errors="replace")
