"""A cluster and a load, drawn from a seed."""

import math
import random
from dataclasses import dataclass

from benches.compare.volume import Limits

# Each end of a range is drawn this often, because faults gather there.
END_CHANCE = 0.05
LOWEST_DISK_RATE = 4e6
# By the number of nodes. Two cores can fill such disks.
HIGHEST_DISK_RATES = {1: 80e6, 3: 20e6, 5: 10e6}
# A disk is made fast enough to write a record in this time, so that a short load has several records.
LONGEST_RECORD_S = 1.5
OPERATIONS_PER_SECOND = 3000


@dataclass(frozen=True)
class Draw:
    """Rates are in bytes per second."""

    seed: int
    nodes: int
    replicas: int
    min_insync_replicas: int
    flush_mode: str
    acks: str
    is_compacted: bool
    has_transactions: bool
    has_tls: bool
    partitions: int
    record_bytes: int
    batch_records: int
    workers: int
    disk_delay_s: float
    first_disk_rate: float
    slowest_disk_rate: float
    round_trip_s: float
    client: str

    @property
    def batch_bytes(self) -> int:
        return self.batch_records * self.record_bytes

    @property
    def batch_s(self) -> float:
        """The time that a disk needs for the bytes of a batch, at its slowest."""
        return self.batch_bytes / self.slowest_disk_rate

    @property
    def logs_per_node(self) -> int:
        return math.ceil(self.partitions * self.replicas / self.nodes)

    def disk(self, rate: float) -> Limits:
        return Limits(rate, OPERATIONS_PER_SECOND, self.disk_delay_s)

    def __str__(self) -> str:
        rates = f"{self.first_disk_rate / 1e6:.1f}"
        if self.slowest_disk_rate < self.first_disk_rate:
            rates += f"→{self.slowest_disk_rate / 1e6:.1f}"

        features = {"compaction": self.is_compacted, "transactions": self.has_transactions, "tls": self.has_tls}
        words = [
            f"seed={self.seed} nodes={self.nodes} replicas={self.replicas} insync={self.min_insync_replicas}",
            f"flush={self.flush_mode} acks={self.acks} partitions={self.partitions}",
            f"batch={self.batch_records}×{self.record_bytes}B workers={self.workers}",
            f"disk={rates}MB/s,{self.disk_delay_s * 1000:.1f}ms rtt={self.round_trip_s * 1000:.1f}ms {self.client}",
            *(name for name, is_on in features.items() if is_on),
        ]
        return " ".join(words)


def from_seed(seed: int) -> Draw:
    numbers = random.Random(seed)
    nodes = numbers.choice([1, 3, 3, 5])
    replicas = numbers.choice({1: [1], 3: [1, 2, 3, 3, 3, 3], 5: [1, 2, 3, 3, 3, 4, 5, 5]}[nodes])
    has_transactions = numbers.random() < 0.25
    has_round_trip = nodes > 1 and numbers.random() < 0.75

    record_bytes = round(log_uniform(numbers, 100, 30e6))
    batch_bytes = round(log_uniform(numbers, 4e3, 900e3))

    disk_rate = log_uniform(numbers, LOWEST_DISK_RATE, HIGHEST_DISK_RATES[nodes])
    disk_rate = max(disk_rate, record_bytes / LONGEST_RECORD_S)
    fall = log_uniform(numbers, 2, 10) if numbers.random() < 0.35 else 1

    return Draw(
        seed=seed,
        nodes=nodes,
        replicas=replicas,
        min_insync_replicas=numbers.randint(1, replicas),
        flush_mode=numbers.choice(["fsync", "fsync", "os"]),
        acks="all" if has_transactions else numbers.choice(["all", "all", "all", "1", "1", "0"]),
        is_compacted=numbers.random() < 0.3,
        has_transactions=has_transactions,
        has_tls=numbers.random() < 0.3,
        partitions=round(log_uniform(numbers, 1, 2000)),
        record_bytes=record_bytes,
        batch_records=max(1, batch_bytes // record_bytes),
        workers=round(log_uniform(numbers, 2, 32)),
        disk_delay_s=log_uniform(numbers, 0.0001, 0.05),
        first_disk_rate=disk_rate * fall,
        slowest_disk_rate=disk_rate,
        round_trip_s=log_uniform(numbers, 0.0005, 0.1) if has_round_trip else 0,
        client=numbers.choice(["librdkafka", "java"]),
    )


def log_uniform(numbers: random.Random, lowest: float, highest: float) -> float:
    position = (numbers.random() - END_CHANCE) / (1 - 2 * END_CHANCE)
    position = min(max(position, 0), 1)
    return lowest * (highest / lowest) ** position
