"""Load for the cases, and the processor time that the broker uses for it."""

import contextlib
import json
import subprocess
import sys
import time
import typing

import time_spent
from brokers import Build, Ceiling

BATCH_HEADER_BYTES = 61
# With a value of 1 KiB.
RECORD_BYTES = 1033
# A JVM needs longer, to compile its hot code.
WARM_UP_S = {"highwater": 2, "ceiling": 2, "kafka": 8}


class Case(typing.NamedTuple):
    """One measurement. The flush mode says what an acknowledgement means."""

    name: str
    flush: str
    run: typing.Callable
    figures: list
    nodes: int = 1
    # Some cases run only on Highwater.
    has_rival: bool = True
    has_ceiling: bool = False
    starts_itself: bool = False
    has_tls: bool = False


# Figures of a case: (key, unit, digits, whether more is better).
MB_S = ("mb_per_second", "MB/s", 0, True)
CPU = ("cpu_s_per_gb", "CPU-s/GB", 2, False)
P50 = ("latency_ms_p50", "ms p50", 2, False)
P99 = ("latency_ms_p99", "ms p99", 2, False)


def run(program, *arguments, text=""):
    command = [Build.program(program), *arguments]
    done = subprocess.run(command, input=text, capture_output=True, text=True)
    if done.returncode:
        sys.exit(f"{' '.join(command)}: {done.stderr}")
    return done.stdout


def bench(verb, broker, *arguments):
    return json.loads(run("highwater", "bench", verb, "--json", *broker.client, *arguments))


def write(broker, *arguments):
    return bench("produce", broker, "--replication", str(broker.nodes), "--record-size", "1024", *arguments)


def read(broker, *arguments):
    return bench("consume", broker, *arguments)


def create(broker, topic, partitions):
    """Creates a topic with a replica on each node. This may take a while for many partitions, and is not measured."""
    patient = [*broker.client, "-X", "request.timeout.ms=300000"]
    # Kafka rejects 10,000 at once.
    run("highwater", "topic", "create", topic, "-p", str(min(partitions, 5000)), "-r", str(broker.nodes), *patient)
    if partitions > 5000:
        run("highwater", "topic", "add-partitions", topic, "--to", str(partitions), *patient)


def stream(broker, seconds, batch, depth, acks="all", partitions=1):
    """Writes batches of this many bytes as fast as possible."""
    if isinstance(broker, Ceiling):
        return bare("produce", broker, seconds, batch, depth)
    return write(broker, "--batch-size", batch, "--acks", acks, "--depth", str(depth), "--partitions", str(partitions),
                 "--for", f"{seconds * 1000:.0f}ms")  # fmt: skip


def bare(verb, broker, seconds, size, depth):
    # As long as a batch of whole records. Writes that begin at multiples of 64 KiB would get larger pages, which no log does.
    size = str(BATCH_HEADER_BYTES + (int(size) - BATCH_HEADER_BYTES) // RECORD_BYTES * RECORD_BYTES)
    return json.loads(run("ceiling", verb, broker.addresses[0], "--bytes", size, "--depth", str(depth), "--seconds", str(seconds)))


def measured(broker, load):
    """Runs a load and adds the processor time that the broker used."""
    before = sum(broker.cpu_seconds())
    with time_spent.printed(broker.name, broker.pids) if broker.is_profiled else contextlib.nullcontext():
        result = load()
        result["cpu_s_per_gb"] = (sum(broker.cpu_seconds()) - before) / (result["bytes"] / 1e9)
    return result


def produce(batch, acks, depth=5, partitions=1):
    def load(broker):
        stream(broker, WARM_UP_S[broker.name], batch, depth, acks, partitions)
        return measured(broker, lambda: stream(broker, broker.seconds, batch, depth, acks, partitions))

    return load


def idle_mib(broker):
    """Returns the memory of the largest node after one record."""
    write(broker, "--batch-size", "1", "--rate", "1/s", "--for", "1s")
    time.sleep(5)
    return max(broker.resident_mib())


def idle_partitions(broker, count):
    """Measures the busiest node while no client writes to its partitions."""
    topics = 10
    begun = time.monotonic()
    for number in range(topics):
        create(broker, f"idle-{number}", count // topics)
    created = time.monotonic() - begun
    time.sleep(60)
    before = broker.cpu_seconds()
    time.sleep(30)
    used = [(after - before) / 30 * 100 for before, after in zip(before, broker.cpu_seconds())]
    return {"cpu_percent": max(used), "mib": max(broker.resident_mib()), "created_s": created}
