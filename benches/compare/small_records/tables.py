"""The tables of these cases for docs/reference/benchmarks.md and for the README."""

import subprocess

from benches.compare import jetstream, report
from benches.compare.case import Row, medians
from benches.compare.rounds import Rounds
from benches.compare.small_records.cases import ACK_P50, ACK_P99, ARRIVAL_P50, ARRIVAL_P99, BUSY, CLIENTS, CORES, CPU_US, HIGHEST, PREFIX, QUIET, RATE

SERVERS = {name: report.HEADINGS[name][0] for name in ("highwater", "before", "kafka")}
SERVERS |= {jetstream.Nats.name: "NATS JetStream", jetstream.FlushedNats.name: "NATS, `sync_interval: always`"}
# The rows of the README, by the name of their case.
SUMMARY = {
    HIGHEST.name: [RATE],
    BUSY.name: [ARRIVAL_P50, ARRIVAL_P99, CPU_US, CORES],
    QUIET.name: [ARRIVAL_P50, ARRIVAL_P99, CORES],
}


def tables(finished: list[Rounds]) -> str:
    parts = [
        summary(finished),
        details(finished, [ACK_P50, ACK_P99, ARRIVAL_P50, ARRIVAL_P99]),
        details(finished, [RATE, CPU_US, CORES, CLIENTS]),
        notes(finished),
        report.verdicts(finished),
    ]
    return "\n\n".join(part for part in parts if part)


def summary(finished: list[Rounds]) -> str:
    servers = [name for name in SERVERS if name != "before" and any(name in servers_of(rounds) for rounds in finished)]
    rows = [
        [f"{rounds.case.name.removeprefix(PREFIX)}: {row[1]}", *(median(rounds, name, row) for name in servers)]
        for rounds in reversed(finished)
        for row in SUMMARY.get(rounds.case.name, [])
    ]
    return report.table(["small records, three nodes", *(SERVERS[name] for name in servers)], rows)


def details(finished: list[Rounds], figures: list[Row]) -> str:
    rows = []
    for rounds in finished:
        for number, name in enumerate(servers_of(rounds)):
            load = "" if number else rounds.case.name.removeprefix(PREFIX)
            rows.append([load, SERVERS[name], *(median_with_range(rounds, name, row) for row in figures)])
    return report.table(["offered", "broker", *(row[1] for row in figures)], rows)


def notes(finished: list[Rounds]) -> str:
    sentences = []
    shares = [medians(rounds.results)["kafka"]["compilers_share"] for rounds in finished if "kafka" in rounds.results]
    if shares:
        sentences.append(f"Kafka's compilers took {min(shares) * 100:.0f} to {max(shares) * 100:.0f} % of a core in these rows.")
    if any(name.startswith(jetstream.Nats.name) for rounds in finished for name in rounds.results):
        version = subprocess.check_output([jetstream.PROGRAM, "--version"], text=True).split()[-1]
        sentences.append(f"NATS is {version}.")
    for name, heading in SERVERS.items():
        repeats = sum(run["repeats"] for rounds in finished for run in rounds.results.get(name, []))
        if repeats:
            sentences.append(f"{heading} repeated {repeats} of its runs because a leader had moved.")
    return " ".join(sentences)


def servers_of(rounds: Rounds) -> list[str]:
    return [name for name in SERVERS if name in rounds.results or name in rounds.failures]


def median(rounds: Rounds, server: str, row: Row) -> str:
    key, _, digits, _ = row
    if server in rounds.failures:
        return "failed"
    return report.number(medians(rounds.results)[server][key], digits) if server in rounds.results else ""


def median_with_range(rounds: Rounds, server: str, row: Row) -> str:
    key, _, digits, _ = row
    return "failed" if server in rounds.failures else report.with_range([run[key] for run in rounds.results[server]], digits)
