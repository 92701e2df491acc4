"""Runs seeded mixes of clients against nodes with little memory. Odd seeds fit into half of it, and even seeds exceed all of it."""

import argparse
import asyncio
import shutil
import signal
import sys
import tempfile
from pathlib import Path

import laws
import nodes
import trial
from clients import STATE_CREATORS
from mix import MIB, Mix, draw

FOLDER = Path(__file__).resolve().parents[2] / "target/memory"


def main() -> int:
    parser = argparse.ArgumentParser(prog="mixes", description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--seeds", type=parse_seeds, default="1-20", help="run these seeds, as in 7, 1-20 or 2,5-8")
    parser.add_argument("--list", action="store_true", help="print the mixes without running them")
    given = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)

    mixes = [draw(seed) for seed in given.seeds]
    if given.list:
        print(*mixes, sep="\n")
        return 0

    verdicts = [run(mix, given.binary.resolve()) for mix in mixes]
    print(f"{verdicts.count(True)} passed, {verdicts.count(False)} failed")
    return 0 if all(verdicts) else 1


def parse_seeds(text: str) -> list[int]:
    seeds: list[int] = []
    for part in text.split(","):
        first, _, last = part.partition("-")
        seeds += range(int(first), int(last or first) + 1)
    return seeds


def run(mix: Mix, binary: Path) -> bool:
    """Prints the line of a mix, and returns whether it has passed."""
    # The system's temporary folder may be in memory, where data would count against the limit.
    FOLDER.mkdir(parents=True, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix=f"seed-{mix.seed}-", dir=FOLDER))

    with nodes.started(binary, folder, mix.node_count, mix.limit_bytes) as cluster:
        outcome = asyncio.run(trial.run(mix, cluster))

    violations = laws.violations(mix, outcome)
    print(f"{'FAILED' if violations else 'passed'}  {mix}; {summary(mix, outcome)}", flush=True)
    if not violations:
        shutil.rmtree(folder)
        return True

    (folder / "usage.tsv").write_text(outcome.usage.table())
    for violation in violations:
        print(f"        {violation}")
    print(f"        logs: {folder}; to repeat: tests/memory/mixes {binary} --seeds {mix.seed}", flush=True)
    return False


def summary(mix: Mix, outcome: trial.Outcome) -> str:
    parts = [f"peak {outcome.usage.peak_bytes() // MIB} MiB"]

    for demand in mix.demands:
        created = outcome.tally.created[demand.kind] // mix.node_count
        if demand.kind in STATE_CREATORS and created < demand.count:
            parts.append(f"only {created} {demand.kind}")

    rejections = outcome.tally.rejections
    if rejections:
        parts.append(f"rejected {outcome.tally.describe(rejections)}")
        parts.append(f"the first at {laws.bytes_in_use(rejections[0], outcome) // MIB} MiB")
    else:
        parts.append("no rejections")

    if outcome.had_elections:
        parts.append("with elections")
    if outcome.operator.memory_warning:
        parts.append("health warned")
    parts.append(f"{outcome.load_seconds:.0f} s of load")
    return "; ".join(parts)


if __name__ == "__main__":
    sys.exit(main())
