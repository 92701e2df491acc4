"""After 1,000 small commits, a table has at most 50 data files a day and 100 manifests."""

import subprocess
from collections import Counter

import pytest

from tests.archive.readers import check_each_once, commits, load, start_archiver
from tests.harness.check import check
from tests.harness.pipeline import Pipeline, say

pytestmark = [pytest.mark.long, pytest.mark.root]

COMMITS = 1000


def test_small_commits_leave_few_files(run: Pipeline) -> None:
    run.highwater("topic", "create", "orders")
    # Each record is a batch, and with this size each batch is a commit.
    records = "".join(f'{{"id": {number}}}\n' for number in range(COMMITS))
    command = [run.binary, "produce", "orders", "-b", run.address, "-q", "-X", "batch.size=1"]
    subprocess.run(command, input=records, text=True, check=True)
    archiver = start_archiver(run, "archiver", "orders", "--to", "lake", "--column", "id:long", "--commit-size", 0, "--exit")
    run.wait_for("the archiver", lambda: archiver.process and archiver.process.poll() == 0, seconds=1800)
    check(len(commits(archiver)) == COMMITS, f"it made {len(commits(archiver))} commits")

    table = load(run.folder / "lake")
    files = Counter(task.file.partition[0] for task in table.scan().plan_files())
    snapshot = table.current_snapshot()
    manifests = len(snapshot.manifests(table.io)) if snapshot else 0
    say(f"after {COMMITS} commits: at most {max(files.values())} data files a day, and {manifests} manifests")
    check(max(files.values()) <= 50 and manifests <= 100, "that is too many")
    check_each_once(table, range(COMMITS))
