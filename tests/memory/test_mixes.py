"""Runs seeded mixes of clients against nodes with little memory. Odd seeds fit into half of it, and even seeds exceed all of it."""

import asyncio
import shutil
import tempfile
from pathlib import Path

import pytest

from tests.harness.marks import size
from tests.memory import laws, nodes, trial
from tests.memory.clients import STATE_CREATORS
from tests.memory.mix import MIB, Mix, draw

SHORT_SEED = 19


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    seeds = parse_seeds(metafunc.config.option.seeds)
    metafunc.parametrize("seed", [pytest.param(seed, marks=size(seed == SHORT_SEED)) for seed in seeds])


def parse_seeds(text: str) -> list[int]:
    seeds: list[int] = []
    for part in text.split(","):
        first, _, last = part.partition("-")
        seeds += range(int(first), int(last or first) + 1)
    return seeds


@pytest.mark.root
def test_a_mix_keeps_the_laws(seed: int, binary: str) -> None:
    mix = draw(seed)
    nodes.FOLDER.mkdir(parents=True, exist_ok=True)
    folder = Path(tempfile.mkdtemp(prefix=f"seed-{seed}-", dir=nodes.FOLDER))

    with nodes.started(binary, folder, mix.node_count, mix.limit_bytes) as cluster:
        outcome = asyncio.run(trial.run(mix, cluster))
    print(f"{mix}; {summary(mix, outcome)}")

    if violations := laws.violations(mix, outcome):
        (folder / "usage.tsv").write_text(outcome.usage.table())
        hint = f"logs: {folder}; to repeat: tests/pytest tests/memory --seeds {seed}"
        pytest.fail("\n".join([*violations, hint]), pytrace=False)
    shutil.rmtree(folder)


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
