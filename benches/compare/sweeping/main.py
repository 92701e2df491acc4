"""Draws clusters and loads from seeds, runs each with real processes, and checks the laws of docs/internals/sweep.md.

Needs root. The exit status is 1 if a draw breaks a law or does not finish.
"""

import argparse
import collections
import os
import resource
import shutil
import signal
import sys
import tempfile
import time
import traceback
from pathlib import Path

from benches.compare.sweeping import hosts, install, trial
from benches.compare.sweeping.draw import Draw, from_seed
from benches.compare.sweeping.verdict import Outcome, Verdict


def parse_arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser("sweep", description=__doc__)
    parser.add_argument("binary", nargs="?", type=Path, help="an optimized build of highwater")
    parser.add_argument("--seed", type=int, default=1, help="begin with this seed; each further draw has the next one (default: 1)")
    parser.add_argument("--draws", type=int, default=1, help="run this many draws (default: 1)")
    parser.add_argument("--law", choices=trial.LAWS, action="append", help="check only this law; may be repeated")
    parser.add_argument("--stretch", type=float, default=1, help="make the measured phases this many times as long")
    parser.add_argument("--keep", action="store_true", help="keep the logs of draws that pass, too")
    parser.add_argument("--list", action="store_true", help="print the draws without running them")
    given = parser.parse_args()

    if given.draws < 1 or given.stretch < 1:
        parser.error("--draws and --stretch must be at least 1")
    if given.list:
        return given
    if not (given.binary and shutil.which(given.binary.resolve())):
        parser.error("give the path of highwater, or --list")
    if os.geteuid() != 0:
        parser.error("only root can create namespaces and disks")
    return given


def prepare() -> None:
    install.everything()
    hosts.hide_mounts()
    signal.signal(signal.SIGTERM, signal.default_int_handler)

    # The bare loop opens a file for each partition.
    _, open_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (open_files, open_files))


def run(draw: Draw, given: argparse.Namespace) -> list[Verdict]:
    """Prints the draw's line."""
    begin = time.monotonic()
    logs = Path(tempfile.mkdtemp(prefix=f"seed-{draw.seed}-", dir=install.FOLDER))
    verdicts = []
    try:
        for verdict in trial.verdicts(given.binary.resolve(), draw, given.law or trial.LAWS, given.stretch, logs):
            verdicts.append(verdict)
    except Exception as error:
        # The broker may be the cause, so the draw fails, and the others still run.
        (logs / "error.log").write_text(traceback.format_exc())
        verdicts.append(Verdict("run", Outcome.BROKEN, " ".join(str(error).split())))

    outcome = Outcome.BROKEN if has_failed(verdicts) else Outcome.KEPT
    parts = [f"{outcome} {draw}", *verdicts, f"{time.monotonic() - begin:.0f} s"]
    if has_failed(verdicts) or given.keep:
        parts.append(f"logs in {logs}")
    else:
        shutil.rmtree(logs)
    print(*parts, sep=" | ", flush=True)
    return verdicts


def has_failed(verdicts: list[Verdict]) -> bool:
    return any(verdict.outcome is Outcome.BROKEN for verdict in verdicts)


def print_totals(results: list[list[Verdict]]) -> None:
    outcomes = collections.defaultdict(list)
    for verdicts in results:
        for verdict in verdicts:
            outcomes[verdict.check].append(verdict.outcome)
    for check, found in outcomes.items():
        print(f"{check}: {found.count(Outcome.KEPT)} kept, {found.count(Outcome.BROKEN)} broken, {found.count(Outcome.NOT_APPLICABLE)} n/a")

    failed = sum(map(has_failed, results))
    print(f"sweep: {len(results) - failed} passed, {failed} failed")


def main() -> int:
    given = parse_arguments()
    draws = [from_seed(seed) for seed in range(given.seed, given.seed + given.draws)]
    if given.list:
        print(*draws, sep="\n")
        return 0

    prepare()
    results = [run(draw, given) for draw in draws]
    print_totals(results)
    return 1 if any(map(has_failed, results)) else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit(130)
