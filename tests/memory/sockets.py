"""Lists the TCP sockets of this network namespace with their memory, through sock_diag(7). `ss` takes too long for thousands."""

import socket
import struct
from collections.abc import Iterator
from typing import NamedTuple

NETLINK_SOCK_DIAG = 4
SOCK_DIAG_BY_FAMILY = 20
NLM_F_REQUEST_DUMP = 0x301
NLMSG_ERROR, NLMSG_DONE = 2, 3
INET_DIAG_SKMEMINFO = 7
TCP_ESTABLISHED, TCP_SYN_RECV, TCP_TIME_WAIT, TCP_CLOSE_WAIT, TCP_LISTEN = 1, 3, 6, 8, 10
STATES_WITH_BUFFERS = 0xFFF & ~(1 << TCP_SYN_RECV | 1 << TCP_TIME_WAIT | 1 << TCP_LISTEN)

# nlmsghdr: length, type, flags
HEADER = struct.Struct("=IHH8x")
# inet_diag_req_v2: family, protocol, extensions, states
REQUEST = struct.Struct("=BBBxI48x")
# inet_diag_msg: state, remote port, local address, inode
MESSAGE = struct.Struct("=xB4x2s4s56xI")
# rtattr: length, type
ATTRIBUTE = struct.Struct("=HH")
# SK_MEMINFO_RMEM_ALLOC, SK_MEMINFO_FWD_ALLOC, SK_MEMINFO_WMEM_QUEUED: what cgroup v2 charges
MEMORY = struct.Struct("=I12xiI")


class Socket(NamedTuple):
    local_host: str
    remote_port: int
    inode: int
    memory_bytes: int


def charged_sockets() -> Iterator[Socket]:
    """Leaves out connections that wait to be accepted, which no cgroup pays for yet."""
    for message in dump():
        state, remote_port, local_address, inode = MESSAGE.unpack_from(message)
        if inode == 0 and state in (TCP_ESTABLISHED, TCP_CLOSE_WAIT):
            continue
        yield Socket(socket.inet_ntoa(local_address), int.from_bytes(remote_port), inode, memory_bytes(message))


def dump() -> Iterator[bytes]:
    request = REQUEST.pack(socket.AF_INET, socket.IPPROTO_TCP, 1 << INET_DIAG_SKMEMINFO - 1, STATES_WITH_BUFFERS)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as kernel:
        kernel.send(HEADER.pack(HEADER.size + len(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST_DUMP) + request)
        while True:
            messages = kernel.recv(1 << 16)
            position = 0
            while position < len(messages):
                length, message_type, _ = HEADER.unpack_from(messages, position)
                assert message_type != NLMSG_ERROR, "this kernel has no sock_diag for TCP"
                if message_type == NLMSG_DONE:
                    return
                yield messages[position + HEADER.size : position + length]
                position += aligned(length)


def memory_bytes(message: bytes) -> int:
    position = MESSAGE.size
    while position < len(message):
        length, attribute_type = ATTRIBUTE.unpack_from(message, position)
        if attribute_type == INET_DIAG_SKMEMINFO:
            return int(sum(MEMORY.unpack_from(message, position + ATTRIBUTE.size)))
        position += aligned(length)
    # A closed socket that only waits for its peer has no buffers.
    return 0


def aligned(length: int) -> int:
    return (length + 3) & ~3
