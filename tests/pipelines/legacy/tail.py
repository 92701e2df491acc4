"""Dumps a table or a collection into a topic, then follows it by the time of each row's last change."""

import argparse
import hashlib
import json
import os
import sys
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import NamedTuple, Protocol

import topics
from confluent_kafka import KafkaError, KafkaException, Message, Producer


class Row(NamedTuple):
    key: str
    value: str
    changed: datetime | None


class Source(Protocol):
    name: str

    def newest(self) -> datetime | None:
        """Returns the latest time in the column, but none after the database's clock: one wrong date would hide all changes."""

    def rows(self, since: datetime | None) -> Iterator[Row]:
        """Yields the rows that changed at this time or later, or all rows."""


def parser(description: str | None, kind: str) -> argparse.ArgumentParser:
    options = topics.parser(description)
    options.add_argument("database")
    options.add_argument(kind)
    options.add_argument("topic")
    options.add_argument("--by", default="updated_at", metavar="NAME", help="take the time of a change from this column or field (%(default)s)")
    options.add_argument("--state", type=Path, required=True, metavar="FILE", help="keep the position here; delete it to dump again")
    options.add_argument("--overlap", type=topics.seconds, default=60, metavar="SECONDS", help="find commits up to this late (%(default)s)")
    options.add_argument("--every", type=topics.seconds, default=1, metavar="SECONDS", help="wait this long between queries (%(default)s)")
    return options


def load_position(path: Path, job: str) -> datetime | None:
    if not path.exists():
        return None
    try:
        state = json.loads(path.read_bytes())
        if state["job"] != job:
            sys.exit(f"{path} belongs to {state['job']}: use another --state for {job}")
        since = datetime.fromisoformat(state["since"])
        return since.astimezone(UTC).replace(tzinfo=None) if since.tzinfo else since
    except (ValueError, KeyError, TypeError):
        sys.exit(f"{path} is not a state file: delete it to dump again, or use another --state")


def save_position(path: Path, job: str, since: datetime) -> None:
    with open(f"{path}.new", "w") as file:
        json.dump({"job": job, "since": since.isoformat()}, file)
        file.flush()
        os.fsync(file)
    os.replace(file.name, path)


class Sender:
    """Writes rows to the topic, and ends the program if one is rejected."""

    def __init__(self, arguments: argparse.Namespace) -> None:
        settings = {"enable.idempotence": True, "message.timeout.ms": 0, "partitioner": "murmur2_random", "queue.buffering.max.kbytes": 65536}
        # A topic that the broker creates by itself is not compacted, so retention would delete the rows that do not change.
        settings["allow.auto.create.topics"] = False
        self.producer = Producer(settings | topics.client_settings(arguments))
        self.topic: str = arguments.topic
        self.rejected: tuple[str, KafkaError] | None = None

    def send(self, row: Row) -> None:
        while True:
            try:
                return self.producer.produce(self.topic, row.value, row.key, on_delivery=self.delivered)
            except BufferError:
                self.flush()
            except KafkaException as error:
                self.fail(row.key, error.args[0])

    def flush(self) -> None:
        while waiting := self.producer.flush(2):
            print(f"waiting for the broker to acknowledge {waiting} rows", flush=True)
        if self.rejected:
            self.fail(*self.rejected)

    def delivered(self, error: KafkaError | None, message: Message) -> None:
        # The client cannot pass on SystemExit from a callback.
        if error and not self.rejected:
            self.rejected = (message.key() or b"").decode(), error

    def fail(self, key: str, error: KafkaError) -> None:
        advice = ""
        if error.code() == KafkaError.MSG_SIZE_TOO_LARGE:
            advice = "; raise -X message.max.bytes and the topic's max.message.bytes"
        elif error.code() in (KafkaError.UNKNOWN_TOPIC_OR_PART, KafkaError._UNKNOWN_TOPIC):
            advice = "; create it with cleanup.policy=compact"
        sys.exit(f"cannot write the row {key} to topic {self.topic}: {error.str()}{advice}")


def follow(source: Source, arguments: argparse.Namespace) -> None:
    sender = Sender(arguments)
    arguments.state.parent.mkdir(parents=True, exist_ok=True)
    job = f"{source.name} by {arguments.by} into {arguments.topic}"
    since = load_position(arguments.state, job)
    print(f"continuing {job} from {since}" if since else f"dumping {job}", flush=True)
    # Digests of the rows that the next query returns again. Times cannot tell them apart: a row can change twice in a second.
    sent: dict[str, bytes] = {}
    while True:
        # Taken before the query, so that the next query finds what changes during this one.
        newest, overlap = source.newest(), timedelta(seconds=arguments.overlap)
        next_since = since
        if newest and newest - (since or datetime.min) > overlap:
            next_since = newest - overlap
        previous, sent = sent, {}
        for row in source.rows(since):
            digest = hashlib.sha256(row.value.encode()).digest()
            if previous.pop(row.key, None) != digest:
                sender.send(row)
            if not next_since or (row.changed and row.changed >= next_since):
                sent[row.key] = digest
        # The position moves only when the broker has acknowledged all rows in front of it.
        sender.flush()
        if next_since and next_since != since:
            save_position(arguments.state, job, next_since)
        since = next_since
        time.sleep(arguments.every)
