"""Load for the cases, and the processor time that the broker uses for it."""

import contextlib
import json
import subprocess
import sys
import time

from benches.compare import time_spent
from benches.compare.brokers import Broker, Build, Ceiling
from benches.compare.case import Figures

BATCH_HEADER_BYTES = 61
# With a value of 1 KiB.
RECORD_BYTES = 1033
# A JVM needs longer, to compile its hot code.
WARM_UP_S = {"highwater": 2, "before": 2, "ceiling": 2, "kafka": 8}
LEADERS_TIMEOUT_S = 120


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


def create(broker, topic, partitions, settings=()):
    """Creates a topic with a replica on each node, and waits until all its partitions serve."""
    patient = [*broker.client, "-X", "request.timeout.ms=300000"]
    configs = [word for setting in settings for word in ("-c", setting)]
    # Kafka rejects 10,000 at once.
    run("highwater", "topic", "create", topic, "-p", str(min(partitions, 5000)), "-r", str(broker.nodes), *configs, *patient)
    if partitions > 5000:
        run("highwater", "topic", "add-partitions", topic, "--to", str(partitions), *patient)
    await_leaders(broker, topic)
    broker.topics.add(topic)


def topic(broker: Broker, partitions: int, suffix: str = "") -> str:
    """Returns the name of the broker's topic. The first call creates it."""
    name = broker.topic + suffix
    if name not in broker.topics:
        create(broker, name, partitions, broker.topic_settings)
    return name


def await_leaders(broker: Broker, name: str) -> None:
    # Kafka names a leader before that has created its log. This command also asks each leader for its end offset.
    describe = [Build.program("highwater"), "topic", "describe", name, "--json", *broker.client]

    def serves() -> bool:
        done = subprocess.run(describe, capture_output=True)
        return done.returncode == 0 and all(partition["end_offset"] is not None for partition in json.loads(done.stdout)["partitions"])

    deadline = time.monotonic() + LEADERS_TIMEOUT_S
    while not serves():
        if time.monotonic() > deadline:
            raise TimeoutError(f"some partitions of {name} have no leader after {LEADERS_TIMEOUT_S} s")
        time.sleep(0.2)


def duration(seconds: float) -> str:
    return f"{seconds * 1000:.0f}ms"


def producers(broker: Broker, partitions: int, seconds: float) -> Figures:
    """Writes batches of 16 KiB as eight producers with Kafka's defaults would: each has five requests in flight to each node."""
    count, batch, depth = 8, "16384", 5
    if isinstance(broker, Ceiling):
        return bare("produce", broker, seconds, batch, count * depth * broker.nodes)
    shape = ["--batch-size", batch, "--connections", str(count), "--depth", str(depth)]
    return write(broker, "--topic", topic(broker, partitions), *shape, "--for", duration(seconds))


def single_records(broker: Broker, seconds: float) -> Figures:
    """Writes 500 records a second, each in a request of its own."""
    shape = ["--batch-size", "1", "--acks", "all", "--rate", "500/s", "--depth", "64"]
    return write(broker, "--topic", topic(broker, 1), *shape, "--for", duration(seconds))


def stream(broker, seconds, batch, depth, acks="all", partitions=1):
    """Writes batches of this many bytes as fast as possible."""
    if isinstance(broker, Ceiling):
        return bare("produce", broker, seconds, batch, depth)
    shape = ["--batch-size", batch, "--acks", acks, "--depth", str(depth)]
    return write(broker, "--topic", topic(broker, partitions), *shape, "--for", duration(seconds))


def bare(verb, broker, seconds, size, depth):
    # As long as a batch of whole records. Writes that begin at multiples of 64 KiB would get larger pages, which no log does.
    size = str(BATCH_HEADER_BYTES + (int(size) - BATCH_HEADER_BYTES) // RECORD_BYTES * RECORD_BYTES)
    return json.loads(run("ceiling", verb, broker.addresses[0], "--bytes", size, "--depth", str(depth), "--seconds", str(seconds)))


def profiled(broker: Broker) -> contextlib.AbstractContextManager[None]:
    return time_spent.printed(broker.name, broker.pids) if broker.is_profiled else contextlib.nullcontext()


def measured(broker, load):
    """Runs a load and adds the processor time that the broker used."""
    before = sum(broker.cpu_seconds())
    with profiled(broker):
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
    write(broker, "--topic", topic(broker, 1), "--batch-size", "1", "--rate", "1/s", "--for", "1s")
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
