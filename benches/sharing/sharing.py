"""Runs a greedy caller for each resource that callers share, and times a modest caller and a plain producer beside it.

Each case has a new node with a limit of 1 GiB. Needs root for that, and 2 GB of disk space.
"""

import argparse
import http.client
import multiprocessing
import os
import resource
import threading
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from benches.sharing.cases import CASES, SMALL, Case, passwords
from benches.sharing.clients import MODEST_HOST, Kafka, Refused
from benches.sharing.node import started

# In seconds: the head start of the greedy caller, and the pauses of the others.
HEAD_START = 3
PRODUCER_PAUSE = 0.01
REFUSAL_PAUSE = 0.1


def p99_ms(action: Callable[[], object], seconds: float, pause: float) -> float:
    """Any error of the action ends the benchmark."""
    times = []
    end = time.monotonic() + seconds
    while (begun := time.monotonic()) < end:
        action()
        times.append(time.monotonic() - begun)
        time.sleep(pause)
    return sorted(times)[len(times) * 99 // 100] * 1000


def be_greedy(case: Case) -> None:
    # A real caller has processors of its own.
    os.nice(19)

    def repeat() -> None:
        while True:
            try:
                case.greedy()
            except (Refused, OSError, http.client.HTTPException):
                time.sleep(REFUSAL_PAUSE)

    for _ in range(case.threads):
        threading.Thread(target=repeat).start()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path, help="the broker, such as target/release/highwater")
    parser.add_argument("--seconds", type=float, default=8, help="duration of each measurement (default: 8)")
    parser.add_argument("--only", nargs="+", choices=[prepare.__name__ for prepare in CASES], help="run only these cases")
    given = parser.parse_args()
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))

    print("| resources | the greedy caller | modest, ms | producer alone, ms | beside both, ms | peak, MiB |\n|---|---|---|---|---|---|")
    for prepare in CASES:
        if given.only and prepare.__name__ not in given.only:
            continue
        with started(given.binary.resolve(), has_logins=prepare is passwords) as node:
            case = prepare(node)
            times = measure(case, Kafka(node.kafka_port, MODEST_HOST), given.seconds)
            resources = ", ".join(f"`{name}`" for name in case.resources.split())
            print("|", " | ".join([resources, case.description, *(f"{ms:.1f}" for ms in times), str(node.peak_mib())]), "|", flush=True)


def measure(case: Case, producer: Kafka, seconds: float) -> list[float]:
    """Returns the p99 of the modest caller, of the producer alone, and of the producer beside both callers."""

    def produce() -> None:
        producer.produce("plain", SMALL)

    producer.create(["plain"])
    case.modest()
    alone = p99_ms(produce, seconds / 2, PRODUCER_PAUSE)

    greedy = multiprocessing.get_context("fork").Process(target=be_greedy, args=[case])
    greedy.start()
    try:
        time.sleep(HEAD_START)
        with ThreadPoolExecutor() as threads:
            modest = threads.submit(p99_ms, case.modest, seconds, case.pause)
            beside = p99_ms(produce, seconds, PRODUCER_PAUSE)
            return [modest.result(), alone, beside]
    finally:
        greedy.kill()


if __name__ == "__main__":
    main()
