"""Cases whose load comes from Kafka's Java clients: its own performance tools, and the shape of the OpenMessaging benchmark."""

import contextlib
import csv
import json
import re
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from benches.compare.brokers import HERE, ROOT, TARGET, Broker
from benches.compare.case import CPU, MB_S, P50, P99, Case, Figures, relative
from benches.compare.load import measured, profiled, topic

JARS = TARGET / "kafka" / "tools"
# The options that Apache's scripts give to these tools.
JAVA = [
    "java", "-Xmx512M", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
    "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true", "-cp", f"{JARS}/*",
]  # fmt: skip
RECORD_BYTES = 1024
# The producer tool takes a number of records and no duration. It writes this many for each of `--seconds`.
TOOL_RECORDS = 250_000
# A tool that writes or reads fewer records a second has failed.
SLOWEST_RECORDS_PER_SECOND = 2000
# Two cores hold this rate with both brokers and the clients.
END_TO_END_RATE = 5000
# As a multiple of `--seconds`. The 99.9th percentile needs many records.
END_TO_END_DURATION = 3
# The first run of a JVM only warms up a broker. It takes this many times as long, to warm up the clients, too.
CLIENT_WARM_UP = 8


def fetch_jars() -> None:
    if not (JARS / ".done").exists():
        pom = ROOT / "tests" / "interop" / "tools" / "pom.xml"
        subprocess.run(["mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={JARS}"], check=True)
        (JARS / ".done").touch()


def tools(broker: Broker) -> Figures:
    """Writes a new topic with a consumer at its tail, and then reads it again. The tools print MiB, and these figures are in MB."""
    name = topic(broker, 12, suffix=f"-{len(broker.topics)}")
    # Flushed Kafka would need minutes for all of them.
    records = int(TOOL_RECORDS * broker.seconds) // (8 if broker.topic_settings else 1)
    written = measured(broker, lambda: both_tools(broker, name, records))
    if broker.topic_settings:
        return written
    read = measured(broker, lambda: consumer_tool(broker, name, records))
    return written | {f"consumer {key}": value for key, value in read.items()}


def replicated_tools(broker: Broker) -> Figures:
    """Writes a new topic of 100 partitions with a consumer at its tail. The nodes together store as much as one does in `tools`."""
    name = topic(broker, 100, suffix=f"-{len(broker.topics)}")
    records = int(TOOL_RECORDS * broker.seconds) // broker.nodes
    return measured(broker, lambda: both_tools(broker, name, records))


def both_tools(broker: Broker, name: str, records: int) -> Figures:
    with ThreadPoolExecutor() as threads:
        reading = threads.submit(consumer_tool, broker, name, records)
        written = producer_tool(broker, name, records)
        reading.result()
    return written


def producer_tool(broker: Broker, name: str, records: int) -> Figures:
    output = tool("ProducerPerformance", broker, name, records, "--record-size", str(RECORD_BYTES), "--throughput", "-1")
    summary = re.search(r"^(\d+) records sent, ([\d.]+) records/sec.* 99\.9th", output, re.MULTILINE)
    if not summary or int(summary[1]) != records:
        raise RuntimeError(f"the producer tool did not write {records} records: {output[-500:]}")
    return throughput(records, float(summary[2]))


def consumer_tool(broker: Broker, name: str, records: int) -> Figures:
    """The rate leaves out the time in which the consumer joins its group."""
    output = tool("ConsumerPerformance", broker, name, records, "--timeout", "60000")
    summary = list(csv.DictReader(output.splitlines(), skipinitialspace=True))[-1]
    if int(summary["data.consumed.in.nMsg"]) < records:
        raise RuntimeError(f"the consumer tool did not read {records} records: {output[-500:]}")
    return throughput(records, float(summary["fetch.nMsg.sec"]))


def tool(program: str, broker: Broker, name: str, records: int, *arguments: str) -> str:
    command = [*JAVA, "-Duser.language=en", "-Duser.country=US", f"org.apache.kafka.tools.{program}"]
    command += ["--bootstrap-server", broker.address, "--topic", name, "--num-records", str(records), *arguments]
    return subprocess.run(command, check=True, capture_output=True, text=True, timeout=60 + records / SLOWEST_RECORDS_PER_SECOND).stdout


def throughput(records: int, per_second: float) -> Figures:
    return {"bytes": records * RECORD_BYTES, "mb_per_second": per_second * RECORD_BYTES / 1e6}


class EndToEnd:
    """The program `kafka/EndToEnd.java`. One JVM makes the load for all brokers."""

    def __init__(self) -> None:
        self.process: subprocess.Popen[str] | None = None

    def measure(self, broker: Broker) -> Figures:
        seconds = broker.seconds * END_TO_END_DURATION
        if self.process is None:
            command = [*JAVA, str(HERE / "kafka" / "EndToEnd.java")]
            self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
            seconds *= CLIENT_WARM_UP
        assert self.process.stdin and self.process.stdout
        print(broker.address, topic(broker, 100), END_TO_END_RATE, seconds, file=self.process.stdin, flush=True)
        with profiled(broker):
            line = self.process.stdout.readline()
        if not line:
            self.stop()
            raise RuntimeError("EndToEnd.java failed, and has printed the reason")
        return json.loads(line)

    @contextlib.contextmanager
    def stopped_afterwards(self, _: Broker) -> Iterator[None]:
        try:
            yield
        finally:
            self.stop()

    def stop(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None


PRODUCER_MB_S = (MB_S[0], "producer and consumer: MB/s", 0, True)
PRODUCER_CPU = (CPU[0], "producer and consumer: CPU-s/GB", 2, False)
CONSUMER = [(f"consumer {MB_S[0]}", "consumer: MB/s", 0, True), (f"consumer {CPU[0]}", "consumer: CPU-s/GB", 2, False)]
TOOLS = Case(
    "Kafka's performance tools, 12 partitions", "defaults", tools, [PRODUCER_MB_S, PRODUCER_CPU, *CONSUMER],
    has_flushed_rival=True, keeps_servers=True, kafka_warm_up=1.5,
    goals=(relative(PRODUCER_MB_S, 1, "kafka"), relative(PRODUCER_CPU, 0.65, "kafka")),
)  # fmt: skip
CLIENTS = EndToEnd()
OPEN_MESSAGING = Case(
    f"OpenMessaging shape, 100 partitions, {END_TO_END_RATE:,} records/s", "defaults", CLIENTS.measure,
    [P50, P99, ("latency_ms_p99.9", "ms p99.9", 2, False)],
    keeps_servers=True, kafka_warm_up=3, surroundings=CLIENTS.stopped_afterwards,
)  # fmt: skip
# The Java producer has acks=all by default, and `topic` puts a replica on each node.
REPLICATED_TOOLS = Case(
    "three replicas, 100 partitions, highest rate", "defaults", replicated_tools, [PRODUCER_MB_S, PRODUCER_CPU],
    nodes=3, keeps_servers=True, kafka_warm_up=3,
)  # fmt: skip
CASES = [TOOLS, OPEN_MESSAGING, REPLICATED_TOOLS]
