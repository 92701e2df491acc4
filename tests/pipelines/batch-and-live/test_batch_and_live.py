"""Sends page views while each part is killed in turn, and compares the merged view with the sent records at every look."""

import json
import random
import shutil
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import pytest
import topics
import view
from confluent_kafka import Producer

from tests.harness.check import check, check_equal, check_page
from tests.harness.node import Node
from tests.harness.pipeline import DUCKDB, PYTHON, Pipeline, add_to_path, say
from tests.harness.process import Process

HERE = Path(__file__).resolve().parent
BATCH = [PYTHON, HERE / "batch.py", "views", "lake/views", "views.db"]
PARTITIONS = 3
RECORDS_PER_SECOND = 1000
PAGES = ["/", "/two\nlines", "/café", '/search?q="it\'s"', *(f"/products/{number}" for number in range(40))]
# The value of a record, and the page that it counts for.
VIEWS: list[tuple[bytes | None, str]] = [
    *((json.dumps({"page": page}).encode(), page) for page in PAGES),
    *(('{"page": "/café"}\r\n'.encode(encoding), "/café") for encoding in ("utf-8-sig", "utf-16")),
    *((value, view.UNREADABLE) for value in (None, b"\xff\n", b"[]", b'{"page": 7}', b'{"page": "\\ud800"}')),
]


class Traffic:
    """Sends page views and looks at the view, while the driver waits for something."""

    def __init__(self, run: Pipeline) -> None:
        self.run = run
        self.random = random.Random(1)
        self.producer = Producer({"bootstrap.servers": run.address, "enable.idempotence": True, "reconnect.backoff.max.ms": 500, "log_level": 0})
        self.database = topics.open_database(str(run.folder / "views.db"), view.SCHEMA)
        self.sent: list[list[tuple[bytes | None, str]]] = [[] for _ in range(PARTITIONS)]
        self.started, self.sending = time.monotonic(), True
        self.total = self.counted = self.in_batch = self.looks = self.merged_looks = 0

    def send(self) -> None:
        while self.sending and self.total < (time.monotonic() - self.started) * RECORDS_PER_SECOND:
            partition, record = self.random.randrange(PARTITIONS), self.random.choice(VIEWS)
            self.producer.produce("views", record[0], partition=partition)
            self.sent[partition].append(record)
            self.total += 1
        self.producer.poll(0)

    def look(self) -> None:
        with self.database:
            self.database.execute("BEGIN")
            counts = dict(self.database.execute("SELECT * FROM page_views"))
            ends = dict(self.database.execute("SELECT partition, next FROM counted_offsets"))
            (self.in_batch,) = self.database.execute("SELECT coalesce(sum(views), 0) FROM batch_counts").fetchone()
        check_equal(f"views at {ends}", counts, dict(Counter(page for partition, end in ends.items() for _, page in self.sent[partition][:end])))
        check(sum(ends.values()) >= self.counted, f"the view went back from {self.counted} records to {ends}")
        self.counted = sum(ends.values())
        self.looks += 1
        self.merged_looks += 0 < self.in_batch < self.counted

    def until(self, what: str, condition: Callable[[], bool]) -> None:
        def step() -> bool:
            done = condition()
            self.send()
            self.look()
            return done

        self.run.wait_for(what, step, seconds=90, interval=0.03)

    def until_archived(self, archiver: Process, count: int) -> None:
        def archived() -> int:
            commits = [line for line in archiver.output().splitlines() if '"commit"' in line and line.endswith("}")]
            return sum(json.loads(commits[-1])["offsets"].values()) if commits else 0

        self.until(f"{count} archived records", lambda: archived() >= count)

    def run_batch(self) -> None:
        job = self.run.start("batch", *BATCH).process
        self.until("the batch job", lambda: job is not None and job.poll() == 0)


def check_archive(run: Pipeline, traffic: Traffic) -> None:
    query = "SELECT hex(kafka_value) AS value FROM views ORDER BY kafka_partition, kafka_offset"
    rows = run.highwater("sql", "views", "--archive", "lake/views", "--json", "-c", query).splitlines()
    values = [bytes.fromhex(json.loads(row)["value"] or "") for row in rows]
    check_equal("archived records", dict(enumerate(values)), dict(enumerate(value or b"" for sent in traffic.sent for value, _ in sent)))

    run.check_rejected("counted already", PYTHON, HERE / "batch.py", "views", "older", "views.db")
    max((run.folder / "lake/views").rglob("*.parquet"), key=lambda file: file.stat().st_mtime_ns).unlink()
    run.check_rejected("cannot read the table", *BATCH)
    traffic.look()


@pytest.mark.long
@pytest.mark.installs("tests/pipelines/batch-and-live/install")
def test_the_merged_view_counts_each_record_once(run: Pipeline) -> None:
    add_to_path(DUCKDB)
    run.highwater("topic", "create", "views", "-p", PARTITIONS)
    traffic = Traffic(run)
    count_live = [PYTHON, HERE / "live.py", "-b", run.address, "views"]
    live = run.start("live", *count_live, "views.db")
    archive = ["archive", "views", "--to", "lake/views", "--every", "300ms", "--json", "-b", run.address]
    archiver = run.start("archive", run.binary, *archive)
    victims: list[tuple[str, Process | Node]] = [("archiver", archiver), ("live counter", live), ("broker", run.broker)]
    for name, victim in 2 * victims:
        traffic.until_archived(archiver, traffic.total + traffic.random.randrange(100, 600))
        victim.kill()
        if victim is archiver:
            shutil.copytree(run.folder / "lake/views", run.folder / "older", dirs_exist_ok=True)
        if victim is live:
            # The batch layer overtakes the live layer.
            traffic.until_archived(archiver, traffic.total + 100)
        traffic.run_batch()
        victim.start()
        goal = traffic.total + 100
        traffic.until("the live layer to catch up", lambda: traffic.counted >= goal)
        say(f"killed the {name}: {traffic.in_batch} views from the table + {traffic.counted - traffic.in_batch} live")
    traffic.sending = False
    traffic.until("all views", lambda: traffic.counted == traffic.total)
    check(traffic.merged_looks, "no look saw both layers")
    traffic.until_archived(archiver, traffic.total)
    archiver.stop()

    say("replaying the topic through the live counter alone")
    run.call(*count_live, "replay.db", "--alone", "--until-end")
    merged, replayed = (run.call(PYTHON, HERE / "view.py", name).splitlines() for name in ("views.db", "replay.db"))
    check_equal("the replay", dict(enumerate(replayed)), dict(enumerate(merged)))
    replayed_views = sum(int(line.split()[0]) for line in replayed)
    check(replayed_views == traffic.total, f"the replay counted {replayed_views} of {traffic.total} views")
    traffic.run_batch()
    check(traffic.in_batch == traffic.total, f"the batch job counted {traffic.in_batch} of {traffic.total} views")
    check_archive(run, traffic)
    topics.open_database(str(run.folder / "other.db")).close()
    run.check_rejected("that live.py or batch.py has written", PYTHON, HERE / "view.py", "other.db")
    check_page(HERE / "README.md", HERE / "schema.sql")
    looks = f"{traffic.looks} looks ({traffic.merged_looks} with both layers)"
    say(f"{traffic.total} views, 0 missing and 0 counted twice at {looks}; the replay counted {replayed_views}")
