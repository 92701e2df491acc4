"""Transactions on three nodes, with three replicas of three partitions. Both brokers get the load from our client, in the newer protocol.

A small transaction has one record of 1 KiB. A large one has 1 MiB for all three partitions. It is compared with idempotent producers
that write the same records, and wait for their acknowledgements after each MiB.
"""

import json

from benches.compare.brokers import Broker
from benches.compare.case import Case
from benches.compare.load import create, run

PARTITIONS = 3
# Three JVMs need this long to compile their hot code.
WARM_UP_S = {"highwater": 2, "before": 2, "kafka": 25}
MANY = ("--producers", "64")
LARGE = ("--producers", "16", "--records", "64", "--record-bytes", "16384")
# Each load has a topic of its name.
LOADS = {"many": MANY, "one": (), "read": ("--read",), "plain": (*LARGE, "--plain"), "large": LARGE}
# The large loads alternate, because a disk is slower after the first of them.
ORDER = ("many", "one", "read", "plain", "large", "large", "plain")


def write(broker: Broker, load: str, seconds: int) -> dict[str, float]:
    return json.loads(run("transaction_load", broker.address, load, "--seconds", str(seconds), *LOADS[load]))


def transactions(broker: Broker) -> dict[str, float]:
    for load in LOADS:
        create(broker, load, PARTITIONS)
    write(broker, "many", WARM_UP_S[broker.name])
    write(broker, "read", 1)
    found: dict[str, float] = {}
    for load in ORDER:
        turns = ORDER.count(load)
        for key, value in write(broker, load, max(broker.seconds // turns, 1)).items():
            found[f"{load} {key}"] = found.get(f"{load} {key}", 0) + value / turns
    return found | {"percent": found["large mb_per_second"] / found["plain mb_per_second"] * 100}


PRODUCERS = {"one": "1 producer", "many": "64 producers"}
QUANTILES = ("p50", "p99")
FIGURES = [
    *((f"{load} per_second", f"{who}: transactions/s", 0, True) for load, who in PRODUCERS.items()),
    *((f"{load} end_txn_ms_{name}", f"{who}: EndTxn, ms {name}", 2, False) for load, who in PRODUCERS.items() for name in QUANTILES),
    *((f"read visible_ms_{name}", f"begin to read_committed consumer: ms {name}", 2, False) for name in QUANTILES),
    ("large mb_per_second", "16 producers, 1 MiB per transaction: MB/s", 0, True),
    ("plain mb_per_second", "16 producers, no transactions: MB/s", 0, True),
    ("percent", "% of the throughput without transactions", 0, True),
]
CASES = [Case("transactions on 3 nodes", "defaults", transactions, FIGURES, nodes=3)]
