"""Gives the comparison a loopback interface of its own, with a congestion control that suits it.

BBR, the default of some hosts, paces packets even on that interface. It slows down the programs that do not choose another algorithm
for their sockets, such as Kafka and its clients.
"""

import ctypes
import fcntl
import pathlib
import socket
import struct

CONGESTION_CONTROL = pathlib.Path("/proc/sys/net/ipv4/tcp_congestion_control")
CLONE_NEWNET = 0x40000000
SIOCSIFFLAGS = 0x8914
IFF_UP = 1


def isolate() -> None:
    """Moves this process into a new network namespace with Reno. Without the right to do so, it stays where it is."""
    if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
        return
    with socket.socket() as handle:
        fcntl.ioctl(handle, SIOCSIFFLAGS, struct.pack("16sH22x", b"lo", IFF_UP))
    CONGESTION_CONTROL.write_text("reno")


def congestion_control() -> str:
    return CONGESTION_CONTROL.read_text().strip()
