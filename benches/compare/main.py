"""Compares Highwater with Apache Kafka and with the ceiling of this host, under the same load, and prints medians with their ranges.

  run          all rows of docs/reference/benchmarks.md (headline.py) and docs/internals/ceilings.md, in about 90 minutes
  run --only "^small records"   only the leading cases (small_records/), also with NATS JetStream, in about 15 minutes
  run --rest   single features, such as TLS, transactions and queues; choose among them with --list and --only

A case uses one node of each, or three nodes with three replicas of every partition. Its flush mode says when they acknowledge: "os" from
the page cache, and "fsync" after fdatasync, which is flush.messages=1 in Kafka. With "defaults", Highwater flushes and Kafka does not,
and flushed Kafka has a column of its own. Kafka has its default heap, and is warmed up for the rows of throughput and latency. Unless a
case names another client, the load comes from `highwater bench`, which builds batches once and sends them raw.

The ceiling is a bare server that moves the same bytes (benches/src/bin/ceiling.rs). A ratio is Highwater's advantage.

The script keeps most of the memory for itself, so that all get the same small page cache (memory.py), and runs them in a network
namespace (network.py). After each case, it writes results.md, results.json and chart.svg to target/compare, where the data is, too. A
failure does not stop the other cases, and makes the exit status 1.

Needs Java 25, Maven, Go and 50 GB of disk space, and for the slow disk root, nbdkit, libnbd-bin and fuse3. The bad days need root, a C
compiler and pip, and install the rest.
"""

import argparse
import contextlib
import functools
import hashlib
import json
import os
import pathlib
import platform
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Generator

from benches.compare import (
    bad_days,
    chart,
    cores,
    day_process,
    delay,
    headline,
    java_clients,
    many_clients,
    memory,
    network,
    one_node,
    report,
    three_nodes,
    transactions,
    volume,
)
from benches.compare.brokers import DATA, FLUSHED_KAFKA, ROOT, TLS, Build, Kafka
from benches.compare.case import Case
from benches.compare.jetstream import FlushedNats, Nats
from benches.compare.rounds import Options, Rounds
from benches.compare.small_records import cases as small_cases
from benches.compare.small_records import servers as small_servers
from benches.compare.small_records import tables as small_tables

ROUNDS = 3
OTHER_SERVERS = [Kafka.name, FLUSHED_KAFKA, "ceiling", Nats.name, FlushedNats.name]
REST = [case._replace(has_before=True) for module in (one_node, many_clients, three_nodes, transactions) for case in module.CASES]
REST += [delay.CASE, *delay.RATES, *cores.CASES]
# The benchmarks that print tables of their own. Each takes the binary as its argument.
SCRIPTS = [
    "benches.compare.queues", "benches.compare.queue_memory", "benches.compare.registry", "benches.compare.mirror",
    "benches.search", "benches.tiering.tiering", "benches.archive.archive",
]  # fmt: skip


def program(text: str) -> str:
    path = pathlib.Path(text).resolve()
    if not (path.is_file() and os.access(path, os.X_OK)):
        raise argparse.ArgumentTypeError(f"{text} is not a program")
    return str(path)


def positive(text: str) -> int:
    if int(text) < 1:
        raise argparse.ArgumentTypeError("must be at least 1")
    return int(text)


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("run", description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--rest", action="store_true", help="run the other cases, and the benchmarks that are scripts of their own")
    add("--only", metavar="REGEX", default="", help="run only cases whose `NAME [FLUSH MODE]` matches, also those of --rest")
    add("--list", action="store_true", help="print the names of the cases instead of running them")
    add("--seconds", type=positive, default=4, help="duration of a run; some cases and all warm-ups take a multiple (default: 4)")
    add("--rounds", type=positive, help=f"rounds of each case (default: {ROUNDS}, and {small_cases.ROUNDS} for small records)")
    add("--without", action="append", choices=OTHER_SERVERS, default=[], help="do not run this one")
    add("--before", metavar="PATH", type=program, help="also run this older Highwater, where goals refer to it and in the cases of --rest")
    add("--always-before", action="store_true", help="run the Highwater of --before in every case")
    add("--binary", metavar="PATH", type=program, help="measure this Highwater instead of building one")
    add("--build-name", metavar="TEXT", help="say above the tables how Highwater was built (default: its profile, or the name of --binary)")
    add("--built", metavar="PROFILE", help="use the programs in target/PROFILE instead of building a release")
    add("--debug", dest="built", action="store_const", const="debug", help="use the debug build, to try this script")
    add("--memory-gib", type=float, default=4, help="memory for the page cache and one node of each broker (default: 4)")
    add("--warm-gib", type=float, help="deprecated, has no effect: use --memory-gib")
    add("--profile", action="store_true", help="print where the time of most runs goes; needs perf and root")
    add("--json", type=pathlib.Path, default=DATA / "results.json", help="write the figures of every run to this file")
    add("--chart", type=pathlib.Path, default=DATA / "chart.svg", help="write the chart of docs/reference/benchmarks.md to this file")
    return parser.parse_args()


def selected(given: argparse.Namespace) -> tuple[list[Case], list[str]]:
    """Returns the cases and the scripts to run."""
    cases = REST if given.rest else small_cases.CASES + headline.CASES + cores.SIZING + (REST if given.only else [])
    scripts = SCRIPTS if given.rest else []
    return [case for case in cases if re.search(given.only, case.title)], [path for path in scripts if re.search(given.only, path)]


def prepare(given: argparse.Namespace, cases: list[Case], scripts: list[str]) -> None:
    """Builds and downloads what the cases need."""
    Build.programs |= {name: path for name, path in (("highwater", given.binary), ("before", given.before)) if path}
    small = [case for case in cases if small_cases.includes(case)]
    packages = [] if given.binary else ["-p", "highwater"]
    if scripts or cases != small:
        packages += ["-p", "highwater-benches"]
    if given.built:
        Build.profile = given.built
    elif packages:
        subprocess.run(["cargo", "build", "--release", "--locked", "--quiet", *packages], cwd=ROOT, check=True)

    DATA.mkdir(parents=True, exist_ok=True)
    if any(case.has_tls for case in cases):
        shutil.rmtree(TLS, ignore_errors=True)
        subprocess.run([Build.program("highwater"), "certificates", TLS, "--nodes", "localhost"], stdout=sys.stderr, check=True)
    if any(case.has_rival for case in cases) and "kafka" not in given.without:
        # This fetches its jars.
        Kafka(1, 0).tool("run", "--version")
    if small:
        small_servers.prepare(small, given.without)
    if any(case in java_clients.CASES for case in cases):
        java_clients.fetch_jars()
    if any(case in bad_days.CASES for case in cases):
        volume.build()
        day_process.install()


def run_script(module: str) -> bool:
    """Returns whether it succeeded."""
    print(f"{module}:\n", flush=True)
    status = subprocess.run([sys.executable, "-m", module, Build.program("highwater")], cwd=ROOT).returncode
    print(f"{module} failed with exit status {status}\n" if status else "", flush=True)
    return status == 0


def run_cases(given: argparse.Namespace, cases: list[Case]) -> bool:
    """Returns whether all succeeded. The tables are also printed after an interruption."""
    finished: list[Rounds] = []
    begun = time.monotonic()
    network.isolate()
    try:
        with contextlib.closing(each_finished(given, cases)) as running:
            for rounds in running:
                finished.append(rounds)
                tables = small_tables.tables if small_cases.includes(rounds.case) else report.tables
                print(f"\n{tables([rounds])}\n\n{time.monotonic() - begun:.0f} s so far\n", file=sys.stderr)
                save(given, finished)
    finally:
        memory.HOLE.unlink(missing_ok=True)
        print(summary(given, finished))
    return not any(rounds.failures for rounds in finished)


def each_finished(given: argparse.Namespace, cases: list[Case]) -> Generator[Rounds]:
    without = given.without + ([] if given.before else ["before"])
    options = Options(given.seconds, given.rounds or ROUNDS, without, given.memory_gib, given.profile)
    if given.always_before:
        cases = [case._replace(has_before=True) for case in cases]

    small = [case for case in cases if small_cases.includes(case)]
    yield from small_servers.run(small, options._replace(rounds=given.rounds or small_cases.ROUNDS))
    for case in cases:
        if case not in small:
            rounds = Rounds(case, options)
            rounds.run()
            yield rounds


def save(given: argparse.Namespace, finished: list[Rounds]) -> None:
    every = {rounds.case.title: rounds.results for rounds in finished}
    given.json.write_text(json.dumps(every, indent=1) + "\n")
    (DATA / "results.md").write_text(summary(given, finished) + "\n")
    if any(every.get(panel.case.title) for panel in chart.PANELS):
        given.chart.write_text(chart.svg(every))


def summary(given: argparse.Namespace, finished: list[Rounds]) -> str:
    gib = os.sysconf("SC_PAGE_SIZE") * os.sysconf("SC_PHYS_PAGES") / (1 << 30)
    build = given.build_name or (pathlib.Path(given.binary).name if given.binary else Build.profile)
    parts = [f"Build: {build}, {identity(Build.program('highwater'))}"]
    if given.before:
        parts.append(f"Before: {identity(given.before)}")

    small = [rounds for rounds in finished if small_cases.includes(rounds.case)]
    others = [rounds for rounds in finished if rounds not in small]
    for group, tables, usable_gib in ((small, small_tables.tables, gib), (others, report.tables, min(given.memory_gib, gib))):
        if group:
            host = f"{os.cpu_count()} cores, {usable_gib:.0f} of {gib:.0f} GiB, Linux {platform.release()}, {network.congestion_control()}"
            parts += [f"{group[0].options.rounds} rounds of {given.seconds} s, medians and ranges; {host}", tables(group)]
    return "\n\n".join(parts)


@functools.cache
def identity(binary: str) -> str:
    version = subprocess.check_output([binary, "--version"], text=True).strip()
    return f"{version}, SHA-256 {hashlib.sha256(pathlib.Path(binary).read_bytes()).hexdigest()[:12]}"


def main() -> int:
    given = arguments()
    cases, scripts = selected(given)
    if not cases and not scripts:
        sys.exit(f"no case matches {given.only}; --list prints their names")
    if given.list:
        print("\n".join([*scripts, *(case.title for case in cases)]))
        return 0

    # Servers and disks are cleaned up as after Ctrl-C.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    prepare(given, cases, scripts)
    # The scripts come first, because they need all memory and download what they use.
    successes = [run_script(module) for module in scripts]
    if cases:
        successes.append(run_cases(given, cases))
    return 0 if all(successes) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
