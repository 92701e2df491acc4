"""The rates that are measured, and their goals."""

from benches.compare.brokers import Broker
from benches.compare.case import Case, Figures, relative
from benches.compare.small_records.clients import CLOSED_LOOP, JAVA, RAW, Clients

PREFIX = "small records, "
ROUNDS = 5
# A run lasts long enough for this many records for each of `--seconds`, because the 99th percentile needs them.
FEWEST_RECORDS = 200

RATE = ("records_per_second", "records/s", 0, True)
ACK_P50 = ("ack_ms_p50", "ack, ms p50", 1, False)
ACK_P99 = ("ack_ms_p99", "ack, ms p99", 1, False)
ARRIVAL_P50 = ("arrival_ms_p50", "to the consumer, ms p50", 1, False)
ARRIVAL_P99 = ("arrival_ms_p99", "to the consumer, ms p99", 1, False)
CPU_US = ("cpu_us", "CPU-µs/record", 0, False)
CORES = ("cores_percent", "cores busy, %", 0, False)
CLIENTS = ("clients_percent", "cores for the clients, %", 0, False)
FIGURES = [RATE, ACK_P50, ACK_P99, ARRIVAL_P50, ARRIVAL_P99, CPU_US, CORES, CLIENTS]


def offered(rate: int, clients: Clients = RAW) -> Case:
    def measure(broker: Broker) -> Figures:
        stretch = 1 if rate == CLOSED_LOOP else max(1, FEWEST_RECORDS / rate)
        return clients.measure(broker, rate, broker.seconds * stretch)

    name = "highest rate" if rate == CLOSED_LOOP else f"{rate:,} a second"
    if clients.is_java:
        name += ", Java, a group, TLS"
    return Case(PREFIX + name, "defaults", measure, FIGURES, nodes=3, has_tls=clients.is_java, fills_cache=False)


CHEAPER = (relative(CPU_US, 0.6, "before"), relative(ARRIVAL_P99, 1, "before"))
QUIET = offered(100)
MODERATE = offered(500)._replace(has_before=True, goals=CHEAPER)
BUSY = offered(2000)._replace(has_before=True, goals=CHEAPER)
HIGHEST = offered(CLOSED_LOOP)._replace(has_before=True, goals=(relative(RATE, 2.5, "kafka"), relative(RATE, 1.6, "before")))
# Java comes last, because its group adds a topic to the brokers.
CASES = [QUIET, offered(200), MODERATE, BUSY, HIGHEST, offered(200, JAVA)]
WITH_NATS = {BUSY.name, HIGHEST.name}


def includes(case: Case) -> bool:
    return case.name.startswith(PREFIX)
