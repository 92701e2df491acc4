"""Measures `highwater mirror` beside MirrorMaker 2: `python3 -m benches.compare.mirror target/release/highwater [PART...]`.

Both copy a topic from one node of Apache Kafka into one node of Highwater, which flushes before it acknowledges:
  catch-up  12 partitions that are full already, against producers that write to the same node directly
  lag       records that come one by one: the time from a producer at the source to a consumer of the copy
  many      as catch-up, with 1,000 partitions; the largest memory of the node, and of MirrorMaker's JVM

MirrorMaker has its defaults, except that it keeps the topic's name and has one replica of its own topics. The time of a copy runs from
its first record to its last, so the start of the JVM does not count. Needs Java 25, Maven, and disk space for --seconds of writing,
twice. Prints each figure beside its goal, and exits with 1 if one misses it.
"""

import argparse
import contextlib
import json
import pathlib
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from typing import NamedTuple

from benches.compare.brokers import DATA, FIRST_PORT, HERE, TARGET, Broker, Build, Highwater, Kafka
from benches.compare.load import create, run, stream
from tests.harness.process import memory_kib

TOPIC = "bench"
GOAL_PERCENT, GOAL_P99_MS = 80, 100
# What a node holds of the source's records.
GOAL_MORE_MIB = 64
RECORDS_PER_SECOND = 1000
POLL_SECONDS = 0.1
# How long a copy may stand still. MirrorMaker needs much of that to start.
PATIENCE_SECONDS = 180
JARS = TARGET / "mirrormaker"

Copier = Callable[[Broker, Broker], contextlib.AbstractContextManager[int | None]]


class Target(Highwater):
    settings = (*Highwater.settings, "mirror.allow=127.0.0.1/32:*")


class Source(Highwater):
    """Stands in for Kafka, as in a standby."""

    name = "source"
    port = FIRST_PORT + 300
    directory = DATA / "source"


class Copy(NamedTuple):
    mb_per_second: float
    node_mib: float
    own_mib: float


@contextlib.contextmanager
def started(broker: Highwater | Kafka, flush: str) -> Iterator[Broker]:
    broker.start(flush)
    try:
        yield broker
    finally:
        broker.stop()


@contextlib.contextmanager
def process(command: list[str], **options: int) -> Iterator[subprocess.Popen[bytes]]:
    with (DATA / "mirror.log").open("ab") as log:
        child = subprocess.Popen(command, stdin=options.get("stdin"), stdout=options.get("stdout", log), stderr=log)
        try:
            yield child
        finally:
            child.kill()
            child.wait()


@contextlib.contextmanager
def mirror(source: Broker, target: Broker) -> Iterator[int | None]:
    run("highwater", "mirror", "create", "bench", "--source", source.address, "--topics", TOPIC, *target.client)
    yield None


@contextlib.contextmanager
def mirrormaker(source: Broker, target: Broker) -> Iterator[int | None]:
    """Yields the id of its process."""
    if not (JARS / ".done").exists():
        pom = HERE / "mirrormaker" / "pom.xml"
        subprocess.run(["mvn", "-q", "-B", "-f", pom, "dependency:copy-dependencies", f"-DoutputDirectory={JARS}"], check=True)
        (JARS / ".done").touch()
    own_topics = ["checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage"]
    settings = [
        "clusters=a,b",
        f"a.bootstrap.servers={source.address}",
        f"b.bootstrap.servers={target.address}",
        "a->b.enabled=true",
        f"a->b.topics={TOPIC}",
        "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
        "replication.factor=1",
        *(f"{topic}.replication.factor=1" for topic in own_topics),
    ]
    file = DATA / "mirrormaker.properties"
    file.write_text("\n".join(settings) + "\n")
    # The heap is that of connect-mirror-maker.sh.
    java = ["java", "-Xms256M", "-Xmx2G", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn", "-cp", f"{JARS}/*"]
    with process([*java, "org.apache.kafka.connect.mirror.MirrorMaker", str(file), "--clusters", "b"]) as child:
        yield child.pid


def ends(broker: Broker) -> list[int]:
    """Returns the ends of those partitions of the topic that can be read."""
    command = [Build.program("highwater"), "topic", "offsets", TOPIC, "--json", *broker.client]
    lines = subprocess.run(command, capture_output=True, check=False).stdout.splitlines()
    return [end for line in lines if (end := json.loads(line)["end_offset"]) is not None]


def records(broker: Broker) -> int:
    return sum(ends(broker))


def wait_for(target: Broker, count: int) -> tuple[float, int]:
    """Waits until the copy has this many records. Returns the time, and how many it had then."""
    last, moved_at = 0, time.monotonic()
    while (found := records(target)) < count:
        if found > last:
            last, moved_at = found, time.monotonic()
        if time.monotonic() - moved_at > PATIENCE_SECONDS:
            sys.exit(f"the copy stands at {last} of {count} records: see the logs in {DATA}")
        time.sleep(POLL_SECONDS)
    return time.monotonic(), found


def peak_mib(pid: int) -> float:
    return memory_kib(pid, "VmHWM") / 1024


def fill(broker: Broker, partitions: int) -> dict[str, float]:
    create(broker, TOPIC, partitions)
    # Kafka answers before its partitions have leaders.
    deadline = time.monotonic() + PATIENCE_SECONDS
    while len(ends(broker)) < partitions and time.monotonic() < deadline:
        time.sleep(POLL_SECONDS)
    return stream(broker, broker.seconds, "65536", 5, partitions=partitions)


def copy(copier: Copier, source: Broker, record_bytes: float) -> Copy:
    count = records(source)
    with started(Target(1, source.seconds), "fsync") as target, copier(source, target) as pid:
        began, first = wait_for(target, 1)
        ended, _ = wait_for(target, count)
        if first > count / 2:
            sys.exit("the copy was too short to measure: raise --seconds")
        rate = (count - first) * record_bytes / 1e6 / (ended - began)
        return Copy(rate, peak_mib(target.pids[0]), peak_mib(pid) if pid else 0)


def catch_up(source: Broker, copiers: dict[str, Copier], partitions: int, percent: int = 0) -> bool:
    with started(Target(1, source.seconds), "fsync") as target:
        direct_rate, direct_mib = fill(target, partitions)["mb_per_second"], peak_mib(target.pids[0])
    print(f"  producers: {direct_rate:.0f} MB/s; the node has {direct_mib:.0f} MiB")

    filled = fill(source, partitions)
    results = {name: copy(copier, source, filled["bytes"] / filled["records"]) for name, copier in copiers.items()}
    for name, (rate, node_mib, own_mib) in results.items():
        own = f", and the JVM {own_mib:.0f} MiB" if own_mib else ""
        print(f"  {name}: {rate:.0f} MB/s, {rate / direct_rate * 100:.0f} % of that; the node has {node_mib:.0f} MiB{own}")

    print(f"  goals: {f'{percent} %, and ' if percent else ''}at most {direct_mib + GOAL_MORE_MIB:.0f} MiB")
    ours = results["mirror"]
    return ours.mb_per_second >= direct_rate * percent / 100 and ours.node_mib <= direct_mib + GOAL_MORE_MIB


def send_times(producer: subprocess.Popen[bytes], count: int) -> None:
    """Sends records of 1 KiB, each with the time at which it was due."""
    assert producer.stdin
    began = time.monotonic()
    for number in range(count):
        due = began + number / RECORDS_PER_SECOND
        time.sleep(max(0, due - time.monotonic()))
        producer.stdin.write(f"{due:<1024}\n".encode())
        producer.stdin.flush()


def lags_ms(source: Broker, target: Broker) -> list[float]:
    """Returns the sorted lags. As many records before them let a JVM compile its hot code."""
    program, count = Build.program("highwater"), source.seconds * RECORDS_PER_SECOND
    consume = [program, "consume", TOPIC, "-o", "end", "-f", "%v\n", "--for", f"{2 * source.seconds + PATIENCE_SECONDS}s", *target.client]
    produce = [program, "produce", TOPIC, "-X", "linger.ms=0", *source.client]
    with process(consume, stdout=subprocess.PIPE) as consumer, process(produce, stdin=subprocess.PIPE) as producer:
        assert consumer.stdout
        sender = threading.Thread(target=send_times, args=(producer, 2 * count), daemon=True)
        first_due = time.monotonic() + source.seconds
        sender.start()
        lags = []
        for line in consumer.stdout:
            if float(line) >= first_due:
                lags.append((time.monotonic() - float(line)) * 1000)
            if len(lags) == count:
                sender.join()
                return sorted(lags)
    sys.exit(f"only {len(lags)} of {count} records were copied: see the logs in {DATA}")


def lag(source: Broker, copiers: dict[str, Copier]) -> bool:
    create(source, TOPIC, 12)
    run("highwater", "produce", TOPIC, *source.client, text="0\n")
    p99_ms = {}
    for name, copier in copiers.items():
        with started(Target(1, source.seconds), "fsync") as target, copier(source, target):
            wait_for(target, records(source))
            lags = lags_ms(source, target)
        p99_ms[name] = lags[len(lags) * 99 // 100]
        print(f"  {name}: p50 {lags[len(lags) // 2]:.1f} ms, p99 {p99_ms[name]:.1f} ms")
    print(f"  goal: p99 below {GOAL_P99_MS} ms")
    return p99_ms["mirror"] < GOAL_P99_MS


PARTS: dict[str, Callable[[Broker, dict[str, Copier]], bool]] = {
    "catch-up": lambda source, copiers: catch_up(source, copiers, 12, GOAL_PERCENT),
    "lag": lag,
    "many": lambda source, copiers: catch_up(source, copiers, 1000),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path, help="the highwater binary")
    parser.add_argument("parts", nargs="*", metavar="PART", help="the parts to run (default: all)")
    parser.add_argument("--seconds", type=int, default=10, help="write for this long (default: 10)")
    parser.add_argument("--source", choices=["kafka", "highwater"], default="kafka", help="copy from this broker (default: kafka)")
    parser.add_argument("--without", choices=["mirrormaker"], help="do not run this one")
    given = parser.parse_args()
    if unknown := set(given.parts) - set(PARTS):
        parser.error(f"there is no part {min(unknown)}: choose from {', '.join(PARTS)}")

    Build.programs["highwater"] = str(given.program.resolve())
    DATA.mkdir(parents=True, exist_ok=True)
    copiers: dict[str, Copier] = {"mirror": mirror, **({} if given.without else {"MirrorMaker 2": mirrormaker})}
    missed = []
    for part in given.parts or PARTS:
        print(part, flush=True)
        with started((Kafka if given.source == "kafka" else Source)(1, given.seconds), "os") as source:
            if not PARTS[part](source, copiers):
                missed.append(part)
    if missed:
        sys.exit(f"goals were missed in: {', '.join(missed)}")


if __name__ == "__main__":
    main()
