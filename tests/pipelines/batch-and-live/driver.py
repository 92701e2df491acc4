"""Sends page views while each part is killed in turn, and compares the merged view with the sent records at every look."""

import json
import random
import sys
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import archive
import topics
import view
from confluent_kafka import Producer
from support import Pipeline, Process, check, check_equal, check_page, pipeline, say

from broker import Broker

HERE = Path(__file__).resolve().parent
BATCH = [sys.executable, HERE / "batch.py", "archive", "views.db"]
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

    def until_archived(self, count: int) -> None:
        self.until(f"{count} archived records", lambda: sum(archive.contents(self.run.folder / "archive")[1].values()) >= count)

    def run_batch(self) -> None:
        job = self.run.start("batch", *BATCH).process
        self.until("the batch job", lambda: job is not None and job.poll() == 0)


def check_archive(run: Pipeline, traffic: Traffic) -> None:
    files, _ = archive.contents(run.folder / "archive")
    values = [archive.value_of(line) for file in files for line in file.read_bytes().splitlines()]
    check_equal("archived records", dict(enumerate(values)), dict(enumerate(value or b"" for sent in traffic.sent for value, _ in sent)))
    files[-1].write_text("")
    run.check_rejected("does not end with offset", *BATCH)
    files[-1].unlink()
    run.check_rejected("counted already", *BATCH)
    files[0].unlink()
    run.check_rejected("does not begin at offset 0", *BATCH)
    traffic.look()


def main(run: Pipeline) -> str:
    run.highwater("topic", "create", "views", "-p", PARTITIONS)
    (run.folder / "archive").mkdir()
    traffic = Traffic(run)
    count_live = [sys.executable, HERE / "live.py", "-b", run.address, "views"]
    live = run.start("live", *count_live, "views.db")
    archiver = run.start("archive", sys.executable, HERE / "archive.py", "-b", run.address, "views", "archive", "--every", 0.3)
    victims: list[tuple[str, Process | Broker]] = [("archiver", archiver), ("live counter", live), ("broker", run.broker)]
    for name, victim in 2 * victims:
        traffic.until_archived(traffic.total + traffic.random.randrange(100, 600))
        victim.kill()
        if victim is live:
            # The batch layer overtakes the live layer.
            traffic.until_archived(traffic.total + 100)
        traffic.run_batch()
        victim.start()
        goal = traffic.total + 100
        traffic.until("the live layer to catch up", lambda: traffic.counted >= goal)
        say(f"killed the {name}: {traffic.in_batch} views from files + {traffic.counted - traffic.in_batch} live")
    traffic.sending = False
    traffic.until("all views", lambda: traffic.counted == traffic.total)
    check(traffic.merged_looks, "no look saw both layers")
    traffic.until_archived(traffic.total)
    run.check_rejected("another process writes", *archiver.command)

    say("replaying the topic through the live counter alone")
    run.call(*count_live, "replay.db", "--alone", "--until-end")
    merged, replayed = (run.call(sys.executable, HERE / "view.py", name).splitlines() for name in ("views.db", "replay.db"))
    check_equal("the replay", dict(enumerate(replayed)), dict(enumerate(merged)))
    replayed_views = sum(int(line.split()[0]) for line in replayed)
    check(replayed_views == traffic.total, f"the replay counted {replayed_views} of {traffic.total} views")
    traffic.run_batch()
    check(traffic.in_batch == traffic.total, f"the batch job counted {traffic.in_batch} of {traffic.total} views")
    check_archive(run, traffic)
    topics.open_database(str(run.folder / "other.db")).close()
    run.check_rejected("that live.py or batch.py has written", sys.executable, HERE / "view.py", "other.db")
    check_page("batch-and-live", HERE / "schema.sql")
    looks = f"{traffic.looks} looks ({traffic.merged_looks} with both layers)"
    return f"{traffic.total} views, 0 missing and 0 counted twice at {looks}; the replay counted {replayed_views}"


with pipeline("batch-and-live") as started_run:
    result = main(started_run)
print(f"batch-and-live: {result}")
