"""Ports that a server keeps through its restarts, and that no other test takes."""

import socket
import threading
from collections.abc import Iterator

# Below the range for outgoing connections, which could take the port of a stopped node.
FIXED_PORTS = range(20000, 30000)
PORTS_PER_BLOCK = 100


def own_ports() -> Iterator[int]:
    """Yields ports that no other test on this host takes. A socket with a block's name claims it until this process ends."""
    claims = []
    for first in FIXED_PORTS[::PORTS_PER_BLOCK]:
        claim = socket.socket(socket.AF_UNIX)
        try:
            claim.bind(f"\0highwater-test-ports-{first}")
        except OSError:
            claim.close()
            continue
        claims.append(claim)
        yield from range(first, first + PORTS_PER_BLOCK)


PORTS = own_ports()
PORTS_LOCK = threading.Lock()


def free_port() -> int:
    with PORTS_LOCK:
        for port in PORTS:
            if not is_listening(port):
                return port
    raise RuntimeError("all ports for tests are taken")


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0
