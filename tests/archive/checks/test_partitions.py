"""An archiver stays within 512 MiB with 1,000 partitions, timestamps of three years, and more records than that."""

import base64
import os
import random
import time

import pytest

from tests.archive.readers import DAY_MS, check_each_once, load, start_archiver
from tests.harness.check import check
from tests.harness.pipeline import Pipeline, say

pytestmark = [pytest.mark.long, pytest.mark.root]

RECORDS, VALUE_BYTES, DAYS = 150_000, 4000, 1100
chance = random.Random(1)


def test_many_partitions_fit_into_memory(run: Pipeline) -> None:
    # Retention goes by the timestamps, and would delete old records.
    run.highwater("topic", "create", "orders", "-p", 1000, "-c", "retention.ms=-1")
    now = int(time.time() * 1000)
    with (run.folder / "records").open("w") as records:
        for number in range(RECORDS):
            noise = base64.b64encode(chance.randbytes(VALUE_BYTES * 3 // 4)).decode()
            records.write(f'{number} {now - chance.randrange(DAYS) * DAY_MS} {{"id":{number},"noise":"{noise}"}}\n')
    run.highwater("produce", "orders", "records", "-f", "%k %d %v\\n", "-z", "none")
    (run.folder / "records").unlink()

    archiver = start_archiver(run, "archiver", "orders", "--to", "lake", "--column", "id:long", "--exit")
    assert archiver.process
    _, status, usage = os.wait4(archiver.process.pid, 0)
    archiver.process = None
    check(status == 0, f"the archiver has failed: {archiver.output()}")
    mebibytes, seconds = usage.ru_maxrss >> 10, usage.ru_utime + usage.ru_stime
    say(f"the archiver took {mebibytes} MiB and {seconds:.1f} s of a processor for {RECORDS * VALUE_BYTES >> 20} MiB of records")
    check(mebibytes <= 512, "that is more than 512 MiB")
    check_each_once(load(run.folder / "lake"), range(RECORDS))
