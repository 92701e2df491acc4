"""Crosses running clients with what an operator does to their topics, and compares each outcome with Apache Kafka's.

A cell is one event, one client and one mode. It may have these faults:
    stalls     records of the topic that was left alone do not arrive
    misses     records of the changed topic do not arrive
    overlooks  records of a new partition do not arrive
    repeats    a record arrives twice, in a group although it was committed
    trails     the position does not reach the end offset
    spins      the reader keeps the brokers busy, although there is nothing to read

kafka.txt lists the faults that clients have with Kafka, and --kafka adds to it. Any other fault fails the test.
"""

import concurrent.futures
import contextlib
import pathlib
import re
import time
from collections.abc import Callable

import pytest

from tests.harness.check import Failure
from tests.harness.programs import DEBUG_BUILD, build_our_clients
from tests.harness.wait import poll
from tests.interop.groups.group import FIRST_JOIN_DEADLINE
from tests.interop.scenarios.events import PARTITIONS, ROUNDS, Event
from tests.interop.scenarios.readers import CLIENTS, Partition, Reader, Watcher
from tests.interop.scenarios.relay import Relay
from tests.interop.scenarios.servers import Highwater, Kafka, Servers

KAFKA_FAULTS = pathlib.Path(__file__).with_name("kafka.txt")
# Longer than the 45 s after which most clients replace a lost member of their group.
DEADLINE_S = 60
# Most clients commit every 5 s. What they have not committed may come again for good reason.
COMMIT_INTERVAL_S = 5.5
# A reader spins if it exceeds one of these rates in each of some periods. A client that retries after 100 ms stays below them.
REQUESTS_PER_S, BYTES_PER_S = 40, 20_000
PERIOD_S, PERIODS = 3, 4

# The faults of each cell, each with its details.
Faults = dict[str, dict[str, str]]


class Scenario:
    """One event with its readers."""

    def __init__(self, event: Event, known: dict[str, set[str]]) -> None:
        self.event, self.known = event, known
        self.faults: Faults = {reader.name: {} for reader in event.readers}

    def run(self) -> Faults:
        event = self.event
        if not poll(lambda: not any(map(self.missing_records, event.readers)), FIRST_JOIN_DEADLINE):
            late = {reader.name: reader.last_error for reader in event.readers if self.missing_records(reader)}
            raise Failure(f"readers lack the first records: {late}")
        time.sleep(COMMIT_INTERVAL_S)
        self.wait_for_readers(self.wrong_positions)

        got_before = {reader.name: dict(reader.got) for reader in event.readers}
        event.begin()
        self.count_traffic("during the event")
        event.finish()
        event.write_to_all()
        self.wait_for_readers(lambda reader: self.missing_records(reader) or self.wrong_positions(reader))
        self.count_traffic("after the event")

        for reader in event.readers:
            self.check_repeats(reader, got_before[reader.name])
        return self.faults

    def check_repeats(self, reader: Reader, got_before: dict[tuple[Partition, str], int]) -> None:
        got = dict(reader.got)
        allowed = dict.fromkeys(got, 1)
        if reader.mode != "assigned":
            # It may join its group again at any moment, and only what it got before the event is certainly committed.
            allowed = got_before
        if repeated := [value for (partition, value), count in allowed.items() if got[partition, value] > count]:
            self.faults[reader.name]["repeats"] = f"{' '.join(repeated)}; last error: {reader.last_error or 'none'}"

    def missing_records(self, reader: Reader) -> dict[str, str]:
        faults = {}
        for (topic, number), values in self.event.required.items():
            if missing := [value for value in sorted(values) if not reader.got[(topic, number), value]]:
                fault = "stalls" if topic == self.event.other else "misses" if number < PARTITIONS else "overlooks"
                faults[fault] = f"{' '.join(missing)} of partition {number}; last error: {reader.last_error or 'none'}"
        return faults

    def wrong_positions(self, reader: Reader) -> dict[str, str]:
        for partition, end in self.event.ends.items():
            if reader.tells_position and reader.positions.get(partition) != end:
                return {"trails": f"at {reader.positions.get(partition)} of {end} in {partition}"}
        return {}

    def wait_for_readers(self, faults_of: Callable[[Reader], dict[str, str]]) -> None:
        """Waits until the readers have no faults but those that they have with Kafka. Notes all that remain."""
        # The last look counts. A further one could find a reader between its records and its new position.
        found: Faults = {}

        def are_as_with_kafka() -> bool:
            found.update({reader.name: faults_of(reader) for reader in self.event.readers})
            return all(faults.keys() <= self.known.get(name, set()) for name, faults in found.items())

        poll(are_as_with_kafka, DEADLINE_S)
        for name, faults in found.items():
            self.faults[name].update(faults)

    def count_traffic(self, when: str) -> None:
        relay = self.event.relay
        busy = {reader.name: "" for reader in self.event.readers}
        for _ in range(PERIODS):
            before = {name: (relay.requests[name], relay.response_bytes[name]) for name in busy}
            time.sleep(PERIOD_S)
            for name, (requests_before, bytes_before) in before.items():
                requests = (relay.requests[name] - requests_before) / PERIOD_S
                response_bytes = (relay.response_bytes[name] - bytes_before) / PERIOD_S
                busy[name] = f"{requests:.0f} requests and {response_bytes:.0f} bytes a second {when}"
                if requests <= REQUESTS_PER_S and response_bytes <= BYTES_PER_S:
                    del busy[name]
            if not busy:
                return

        for name, rates in busy.items():
            self.faults[name]["spins"] = rates


def run_round(events: list[Event], clients: list[str], known: dict[str, set[str]], folder: pathlib.Path) -> Faults:
    with concurrent.futures.ThreadPoolExecutor(len(events)) as pool, contextlib.ExitStack() as running:
        list(pool.map(lambda event: event.prepare(), events))
        for client in clients:
            readers = []
            for event in events:
                readers_of_event = [Reader(event.name, client, mode, [event.changed, event.other]) for mode in CLIENTS[client].modes]
                event.readers += readers_of_event
                readers += readers_of_event
            running.callback(Watcher(client, events[0].servers.address, readers, folder / f"{client}.log").kill)

        results = pool.map(lambda event: Scenario(event, known).run(), events)
        return {cell: faults for result in results for cell, faults in result.items()}


def read_kafka_faults() -> dict[str, set[str]]:
    lines = [line.split() for line in KAFKA_FAULTS.read_text().splitlines() if not line.startswith("#")]
    return {cell: set(faults) for cell, *faults in lines}


def add_kafka_faults(found: Faults) -> None:
    """Keeps the faults of earlier runs, because some depend on chance."""
    known = read_kafka_faults()
    for cell, faults in found.items():
        known.setdefault(cell, set()).update(faults)
    comments = [line for line in KAFKA_FAULTS.read_text().splitlines() if line.startswith("#")]
    lines = [" ".join([cell, *sorted(faults)]) for cell, faults in sorted(known.items()) if faults]
    KAFKA_FAULTS.write_text("\n".join([*comments, *lines, ""]))


def report(found: Faults, known: dict[str, set[str]]) -> int:
    """Prints all faults, and returns the number of cells with one that is not known."""
    for cell, faults in found.items():
        for fault, details in faults.items():
            verdict = "as with Kafka" if fault in known.get(cell, set()) else "FAILED"
            print(f"{cell}: {verdict}: {fault}: {details}", flush=True)
    return sum(not faults.keys() <= known.get(cell, set()) for cell, faults in found.items())


@pytest.mark.installs("tests/interop/install")
@pytest.mark.parametrize(
    ("event_pattern", "client_pattern"),
    [
        pytest.param("delete|recreate|compact", "java|librdkafka|rskafka", id="some", marks=pytest.mark.short),
        pytest.param("", "", id="all", marks=pytest.mark.long),
    ],
)
def test_no_client_does_worse_than_with_kafka(
    event_pattern: str,
    client_pattern: str,
    binary: str,
    folder: pathlib.Path,
    cleanup: contextlib.ExitStack,
    pytestconfig: pytest.Config,
) -> None:
    given = pytestconfig.option
    event_pattern = given.events or event_pattern
    clients = [client for client in CLIENTS if re.search(given.clients or client_pattern, client)]
    if "highwater" in clients and not (DEBUG_BUILD / "watcher").exists():
        build_our_clients()

    relay = Relay()
    servers: Servers = Kafka(relay) if given.kafka else Highwater(binary, folder, relay)
    cleanup.callback(servers.end)
    servers.start()

    known = {} if given.kafka else read_kafka_faults()
    cells = failed = 0
    for kinds in ROUNDS:
        events = [kind(name, servers, relay, binary) for name, kind in kinds.items() if re.search(event_pattern, name)]
        if not events:
            continue
        found = run_round(events, clients, known, folder)
        if given.kafka:
            add_kafka_faults(found)
        cells += len(found)
        failed += report(found, read_kafka_faults())

    print(f"{cells} cells, {failed} worse than with Kafka")
    assert cells and not failed
