"""Two archivers of one table are killed 100 times, while they commit, merge and overtake each other. Each record is there once."""

import random
import time

import pytest

from tests.archive.readers import check_each_once, commits, load, produce, start_archiver
from tests.harness.check import check
from tests.harness.pipeline import Pipeline, say

pytestmark = [pytest.mark.long, pytest.mark.root]

KILLS, RECORDS = 100, 200


def test_each_record_is_there_once_after_kills(run: Pipeline, pytestconfig: pytest.Config) -> None:
    seed = pytestconfig.option.seed
    if seed is None:
        seed = random.randrange(1 << 32)
    say(f"seed {seed}")
    chance = random.Random(seed)

    run.highwater("topic", "create", "orders", "-p", 4)
    arguments = ["orders", "--to", "lake", "--column", "id:long"]
    archivers = [start_archiver(run, name, *arguments, "--every", "20ms", "--commit-size", "1k") for name in ("one", "two")]

    for kill in range(KILLS):
        produce(run, "orders", range(kill * RECORDS, (kill + 1) * RECORDS), days=2)
        # The moment of the kill is what varies.
        time.sleep(chance.uniform(0, 0.3))
        run.check_processes()
        victim = chance.choice(archivers)
        victim.kill()
        victim.start()

    for archiver in archivers:
        archiver.kill()
    committed = sum(len(commits(archiver)) for archiver in archivers)
    output = "".join(archiver.output() for archiver in archivers)
    merged, overtaken = output.count('"merge"'), output.count("another program has changed the table")
    say(f"{KILLS} kills, {committed} commits, {merged} merges; an archiver was overtaken {overtaken} times")
    check(committed >= KILLS / 4 and merged, "the archivers were killed before they could work")

    run.highwater("archive", *arguments, "--exit")
    check_each_once(load(run.folder / "lake"), range(KILLS * RECORDS))
