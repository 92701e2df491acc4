"""Samples the whole host with `perf` while a load runs, and sorts its time by the kind of work. Needs root."""

import collections
import contextlib
import signal
import subprocess
from collections.abc import Iterator

from brokers import DATA

SAMPLES = DATA / "perf.data"
# The broker's work, by parts of function names in the call stack. The first kind that matches counts.
KINDS = {
    "write files": ("sys_pwrite", "sys_fallocate"),
    "sync files": ("sys_fdatasync", "sys_fsync", "sys_sync_file_range"),
    "read files": ("sys_pread", "sys_fadvise", "sys_readahead"),
    "sendfile": ("sys_sendfile",),
    "write sockets": ("tcp_sendmsg", "sys_setsockopt"),
    "read sockets": ("tcp_recvmsg",),
    "wait and wake": ("sys_futex", "sys_epoll", "eventfd_"),
    "page faults": ("exc_page_fault", "sys_madvise"),
    "other system calls": ("do_syscall_64",),
    "CRC": ("crc",),
    "copies": ("memmove", "memcpy"),
}


@contextlib.contextmanager
def printed(name: str, pids: list[int]) -> Iterator[None]:
    """Prints the shares of the host's time. `pids` are the broker's processes."""
    command = ["perf", "record", "--quiet", "--all-cpus", "-g", "-e", "cpu-clock", "-F", "500", "-o", str(SAMPLES)]
    with subprocess.Popen(command) as perf:
        try:
            yield
        finally:
            perf.send_signal(signal.SIGINT)
    command = ["perf", "script", "-i", str(SAMPLES), "--no-inline", "-F", "pid,ip,sym"]
    samples = subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip().split("\n\n")
    counts = collections.Counter(kind(sample, pids) for sample in samples)
    print(f"  {name}:", ", ".join(f"{what} {count / len(samples):.1%}" for what, count in counts.most_common()), flush=True)


def kind(sample: str, pids: list[int]) -> str:
    """A sample is a process id, followed by one line for each function."""
    pid = int(sample.split(maxsplit=1)[0])
    if pid == 0:
        return "idle"
    if pid not in pids:
        return "kernel threads" if "kthread" in sample else "client"
    return next((what for what, names in KINDS.items() if any(name in sample for name in names)), "other code")
