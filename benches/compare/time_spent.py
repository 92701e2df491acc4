"""Samples the whole host with `perf` while a load runs, and sorts its time by the kind of work. Needs root."""

import collections
import contextlib
import signal
import subprocess
from collections.abc import Iterator

from benches.compare.brokers import DATA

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
def sampled() -> Iterator[list[str]]:
    """Yields a list that has the samples afterwards."""
    samples: list[str] = []
    command = ["perf", "record", "--quiet", "--all-cpus", "-g", "-e", "cpu-clock", "-F", "500", "-o", str(SAMPLES)]
    with subprocess.Popen(command) as perf:
        try:
            yield samples
        finally:
            perf.send_signal(signal.SIGINT)
    command = ["perf", "script", "-i", str(SAMPLES), "--no-inline", "-F", "comm,pid,ip,sym"]
    samples += subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip().split("\n\n")


@contextlib.contextmanager
def printed(name: str, pids: list[int]) -> Iterator[None]:
    """Prints the shares of the host's time, and then those of the broker's time by thread. `pids` are the broker's processes."""
    with sampled() as samples:
        yield
    kinds = [kind(sample, pids) for sample in samples]
    print(f"  {name}: {shares(kinds, len(samples))}", flush=True)

    threads = collections.defaultdict(list)
    for sample, what in zip(samples, kinds):
        thread, pid = sampled_thread(sample)
        if pid in pids:
            threads[thread].append(what)
    total = sum(map(len, threads.values()))
    for thread, work in sorted(threads.items()):
        print(f"    {thread} {len(work) / total:.1%}: {shares(work, total)}", flush=True)


def shares(kinds: list[str], total: int) -> str:
    return ", ".join(f"{what} {count / total:.1%}" for what, count in collections.Counter(kinds).most_common())


def sampled_thread(sample: str) -> tuple[str, int]:
    """A sample is the name of a thread and its process id, followed by one line for each function."""
    thread, pid = sample.strip().splitlines()[0].rsplit(maxsplit=1)
    return thread, int(pid)


def kind(sample: str, pids: list[int]) -> str:
    _, pid = sampled_thread(sample)
    if pid == 0:
        return "idle"
    if pid not in pids:
        return "kernel threads" if "kthread" in sample else "client"
    return next((what for what, names in KINDS.items() if any(name in sample for name in names)), "other code")
