"""Options and topic reading for the programs of the pipelines. Copy this file along with them."""

import argparse
import signal
import sqlite3
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Message, TopicPartition

# The offset of the next record to read, by topic and partition.
Offsets = dict[tuple[str, int], int]
METADATA_INTERVAL_SECONDS = 10


class Record(NamedTuple):
    topic: str
    partition: int
    offset: int
    timestamp: int
    key: bytes | None
    value: bytes | None


def parser(description: str | None) -> argparse.ArgumentParser:
    options = argparse.ArgumentParser(description=description)
    options.add_argument("-b", "--bootstrap", default="127.0.0.1:9092", metavar="HOST:PORT", help="connect to these brokers (%(default)s)")
    options.add_argument("-X", dest="properties", action="append", default=[], metavar="KEY=VALUE", help="set a property of librdkafka")
    return options


def seconds(text: str) -> float:
    if not 0 <= float(text) < 1e9:
        raise ValueError(text)
    return float(text)


def client_settings(arguments: argparse.Namespace) -> dict[str, Any]:
    settings = {"bootstrap.servers": arguments.bootstrap, "reconnect.backoff.max.ms": 1000}
    for text in arguments.properties:
        key, separator, value = text.partition("=")
        if not separator:
            sys.exit(f"-X {text} has no value: write -X KEY=VALUE")
        settings[key.strip()] = value
    return settings


def run(main: Callable[[], None], *errors: type[Exception]) -> None:
    """Runs a program that may be killed at any time, and reports failures of its environment in one line."""
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    expected: tuple[type[Exception], ...] = (KafkaException, OSError, sqlite3.Error, *errors)
    try:
        main()
    except BrokenPipeError:
        sys.exit(128 + signal.SIGPIPE)
    except expected as error:
        sys.exit(f"{sys.argv[0]}: {error}")


def open_database(path: str, schema: str = "") -> sqlite3.Connection:
    """Opens or creates a SQLite file that keeps a consumer's offsets beside its results."""
    try:
        database = sqlite3.connect(path, timeout=120)
        database.execute("PRAGMA journal_mode = WAL")
    except sqlite3.Error as error:
        sys.exit(f"cannot open {path}: {error}")
    database.executescript("CREATE TABLE IF NOT EXISTS offsets (topic, partition, next, PRIMARY KEY (topic, partition));" + schema)
    return database


def open_output(path: str, table: str, writer: str) -> sqlite3.Connection:
    """Opens a SQLite file in which another program has created this table or view."""
    if not Path(path).is_file():
        sys.exit(f"{path} does not exist: create it with {writer}")
    try:
        database = sqlite3.connect(path, timeout=120)
        database.execute(f"SELECT * FROM {table} LIMIT 0")
    except sqlite3.Error as error:
        sys.exit(f"cannot read {path} ({error}): name a file that {writer} has written")
    return database


def one_line(text: str) -> str:
    return text.replace("\r", r"\r").replace("\n", r"\n")


def stored_offsets(database: sqlite3.Connection) -> Offsets:
    return {(topic, partition): offset for topic, partition, offset in database.execute("SELECT * FROM offsets")}


def claim(database: sqlite3.Connection, records: list[Record]) -> list[Record]:
    """Begins a transaction, stores the offsets behind the records, and returns those that no other process has stored."""
    if not records:
        return []
    database.execute("BEGIN IMMEDIATE")
    offsets = stored_offsets(database)
    new = [record for record in records if record.offset >= offsets.get((record.topic, record.partition), 0)]
    ends = {(record.topic, record.partition): record.offset + 1 for record in new}
    database.executemany("REPLACE INTO offsets VALUES (?, ?, ?)", [(*partition, end) for partition, end in ends.items()])
    return new


def follow(arguments: argparse.Namespace, topics: list[str], offsets: Offsets, until_end: bool = False) -> Iterator[list[Record]]:
    """Yields the records from the offsets on, in lists that may be empty. Reads a partition without an offset from its start."""
    # librdkafka demands a group id, although this consumer joins no group and commits nothing.
    settings = {"group.id": "pipelines", "enable.auto.commit": False, "auto.offset.reset": "error", "enable.partition.eof": until_end}
    consumer = Consumer(settings | client_settings(arguments))
    assigned: set[tuple[str, int]] = set()
    ended: set[tuple[str, int]] = set()
    next_lookup = 0.0
    try:
        while not (assigned and ended == assigned):
            if time.monotonic() >= next_lookup:
                found = [partitions(consumer, topic, required=until_end and not assigned) for topic in topics]
                new = set().union(*found) - assigned
                consumer.incremental_assign([TopicPartition(*one, offsets.get(one, OFFSET_BEGINNING)) for one in new])
                assigned |= new
                next_lookup = time.monotonic() + (METADATA_INTERVAL_SECONDS if all(found) else 1)
            records = []
            for message in consumer.consume(5000, 0.1):
                record, error = record_of(message), message.error()
                if not error:
                    records.append(record)
                elif error.code() == KafkaError._PARTITION_EOF:
                    ended.add((record.topic, record.partition))
                elif error.code() == KafkaError._AUTO_OFFSET_RESET:
                    sys.exit(
                        f"partition {record.partition} of {record.topic} no longer has the next record: {error.str()}. "
                        "Retention deleted it, or the topic was created again. Start with a new output to read what is left."
                    )
                else:
                    raise KafkaException(error)
            yield records
    finally:
        consumer.close()


def record_of(message: Message) -> Record:
    return Record(message.topic() or "", message.partition() or 0, message.offset() or 0, message.timestamp()[1], message.key(), message.value())


def partitions(consumer: Consumer, topic: str, required: bool) -> set[tuple[str, int]]:
    try:
        metadata = consumer.list_topics(topic, timeout=30).topics[topic]
        if metadata.error:
            raise KafkaException(metadata.error)
        return {(topic, partition) for partition in metadata.partitions}
    except KafkaException as error:
        if error.args[0].code() == KafkaError.TOPIC_EXCEPTION:
            sys.exit(f"{topic!r} is not a valid topic name: use up to 249 ASCII letters, digits, '.', '_' and '-'")
        if required:
            sys.exit(f"cannot read topic {topic}: {error.args[0].str()}")
        print(f"waiting for topic {topic}: {error.args[0].str()}", file=sys.stderr)
        return set()
