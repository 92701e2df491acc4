"""`TOPIC_current` equals its table after untidy events, too, or says why it may not. Each case was silently wrong once."""

import base64
import json
import subprocess
import time
from typing import Any

import pytest

from tests.harness.check import check
from tests.harness.pipeline import Pipeline

pytestmark = [pytest.mark.short, pytest.mark.root]

Record = dict[str, Any]
UNCHANGED = "__debezium_unavailable_value"
# All events have the same one.
TIMESTAMP = time.time_ns() // 1_000_000


def encoded(data: bytes) -> str:
    return base64.b64encode(data).decode()


def event(operation: str, key: object, lsn: int, partition: int = 0, source: Record | None = None, **cells: object) -> Record:
    after = None if operation in "dt" else {"id": key, **cells}
    value = {"op": operation, "before": None, "after": after, "source": {"table": "orders", "lsn": lsn} | (source or {})}
    return {"key": None if key is None else {"id": key}, "value": value, "partition": partition, "timestamp": TIMESTAMP}


def send(run: Pipeline, topic: str, records: list[Record], *flags: str) -> None:
    """A string between < and > becomes a number with all its digits."""
    lines = "\n".join(map(json.dumps, records)).replace('"<', "").replace('>"', "")
    run.highwater("produce", topic, "--create", "--input", "json", *flags, input=lines)


def record(name: str, **fields: object) -> object:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def send_avro(run: Pipeline, topic: str, records: list[Record], key_type: object = None, **columns: object) -> None:
    row = record("Row", id="int", **columns)
    value = record("Event", before=["null", row], after=["null", "Row"], source=record("Source", table="string", lsn="long"), op="string")
    # A subject for each call, since a database does not ask whether its change is compatible.
    subject = f"{topic}{records[0]['value']['source']['lsn']}"
    for part, schema in ("key", key_type or record("Key", id="int")), ("value", value):
        run.highwater("schema", "register", "-", "--type", "avro", "-s", f"{subject}-{part}", input=json.dumps(schema))
    send(run, topic, records, "--schema", f"{subject}-value", "--key-schema", f"{subject}-key")


def check_rows(run: Pipeline, topic: str, columns: str, rows: str | None, message: str = "", *flags: str) -> None:
    """Without rows, the query has to fail."""
    query = f"select {columns} from {topic}_current order by all"
    command = [run.binary, "sql", topic, "-b", run.address, "--output", "csv", "-c", query, *flags]
    done = subprocess.run(command, capture_output=True, text=True, cwd=run.folder)
    printed = None if done.returncode else " ".join(done.stdout.splitlines()[1:])
    check(printed == rows and message in done.stderr and bool(message) == bool(done.stderr), f"{query} gave {printed}: {done.stderr}")


def test_long_values(run: Pipeline) -> None:
    whole: Record = {"body": "long", "photo": encoded(b"big"), "tags": ["a"], "counts": [7]}
    left_out: Record = {"body": UNCHANGED, "photo": encoded(UNCHANGED.encode()), "tags": [UNCHANGED], "counts": list(UNCHANGED.encode())}
    changed: Record = left_out | {"body": "new"}
    events = [event("c", 1, 1, **whole), event("u", 1, 2, **changed)]
    # Two updates of the key, and another row under the first key.
    events += [event("d", 1, 3), event("c", 2, 3, 1, **left_out), event("d", 2, 4, 1), event("c", 3, 4, **left_out)]
    events += [event("c", 1, 5, **whole), event("u", 1, 6, **left_out)]
    send(run, "long", events)
    check_rows(run, "long", "id, body, photo, tags ->> 0, counts", "1,long,Ymln,a,[7] 3,new,Ymln,a,[7]")
    check_rows(run, "long", "body", None, "lacks a long value", "--from", "-1")
    check_rows(run, "long", "id", "1", "left out the oldest events", "--from", "-1")
    run.highwater("archive", "long", "--to", "long", "--format", "json", "--exit")
    run.highwater("topic", "alter", "long", "--set", "cleanup.policy=compact", "--yes")
    check_rows(run, "long", "id", "1 3", "may be outdated", "--archive", "long")

    tags, counts = ({"type": "array", "items": kind} for kind in ("string", "long"))
    send_avro(run, "long_avro", events, body="string", photo="bytes", tags=tags, counts=counts)
    check_rows(run, "long_avro", "*", "1,long,big,[a],[7] 3,new,big,[a],[7]")
    send_avro(run, "shorts", [event("c", 1, 1, counts=[7])], counts={"type": "array", "items": "int"})
    check_rows(run, "shorts", "id", "1", "may send as null")

    send(run, "floats", [event("c", 1, 1, vector=[0.5] * 900), event("u", 1, 2, vector=None)])
    check_rows(run, "floats", "id", "1", "may send as null")


def test_order(run: Pipeline) -> None:
    right: Record = {"state": "right"}
    wrong: Record = {"state": "wrong"}
    truncated = [event("c", key, key, key % 3, **wrong) for key in (10, 11, 12)] + [event("t", None, 20)]
    other_table = [event("c", 1, 13, source={"table": "older"}, **right)]
    two_partitions = [event("c", 2, 21, 2, **wrong), event("u", 2, 22, 1, **right)]
    deletion = [event("d", 3, 23), event("d", 3, 23) | {"value": None}]
    repeated = [*deletion, event("c", 3, 24, **right), *deletion, event("t", None, 20)]
    open_at_snapshot = [event("r", 4, 26, **wrong), event("u", 4, 25, **right)]
    new_server = [event("c", 5, 27, **wrong), event("u", 5, 1, source={"ts_ms": 1}, **right)]
    binlog = [{"table": "mysql", "lsn": None, "file": file, "pos": position} for file, position in (("bin.10", 4), ("bin.9", 80))]
    mysql = [event("u", 6, 0, source=binlog[0], **right), event("c", 6, 0, source=binlog[1], **wrong)]
    send(run, "events", truncated + other_table + two_partitions + repeated + open_at_snapshot + new_server + mysql)
    check_rows(run, "events", "*", " ".join(f"{key},right" for key in range(1, 7)))


def test_keys(run: Pipeline) -> None:
    pairs = [(1, None), (None, 1), ("NULL", 1), ("<0.12345678901234567891>", 1), ("<0.12345678901234567892>", 1), ("<1.5>", 1), ("<1.50>", 1)]
    events = [event("c", index, index) | {"key": {"a": a, "b": b}} for index, (a, b) in enumerate(pairs)]
    send(run, "pairs", events)
    check_rows(run, "pairs", "id", "0 1 2 3 4 6")
    send_avro(run, "pairs_avro", events[:2], record("Key", a=["null", "int"], b=["null", "int"]))
    check_rows(run, "pairs_avro", "id", "0 1")

    send(run, "longs", [{"key_base64": encoded(key.to_bytes(8)), "value": event("c", key, 1)["value"]} for key in (1, 2**24 + 1)])
    check_rows(run, "longs", "count(*)", "2")

    # The primary key moves to another column.
    earlier = [event("c", 1, 1, code=2, n=0), event("c", 2, 2, code=1, n=0)]
    later = [event("u", 2, 3, code=1, n=1) | {"key": {"code": 1}}]
    send(run, "moved", earlier + later)
    send_avro(run, "moved_avro", earlier, code="int", n="int")
    send_avro(run, "moved_avro", later, record("Key", code="int"), code="int", n="int")
    for topic in "moved", "moved_avro":
        check_rows(run, topic, "*", "1,2,0 2,1,1", "in only some keys")


def test_types(run: Pipeline) -> None:
    tiny = {"scale": 12, "value": encoded(b"\x01")}
    first = event("c", 0, 0, sparse=10, exact="<1234567890123456789.01>", tiny=tiny, code="x")
    send(run, "plain", [first] + [event("c", key, key, sparse=None, exact=None, tiny=None, code=1) for key in range(1, 1100)])
    check_rows(run, "plain", "count(*), sum(sparse), sum(exact), sum(tiny)", "1100,10,1234567890123456789.01,0.000000000001", "changed their type")
    check_rows(run, "plain", "code", None, "'x'")
    send(run, "huge", [event("c", 1, 1, n=1e300), event("c", 2, 2, n="<0.12345678901234567891>")])
    check_rows(run, "huge", "n", None, "a double would round")

    coarse, fine = ({"type": "bytes", "logicalType": "decimal", "precision": 38, "scale": scale} for scale in (2, 4))
    day, moment = {"type": "int", "logicalType": "date"}, {"type": "long", "logicalType": "local-timestamp-micros"}
    archive = ["archive", "altered", "--to", "altered", "--format", "schema", "--exit"]
    send_avro(run, "altered", [event("c", 1, 1, price="5.10", code=7, due=1)], price=coarse, code="int", due=day)
    run.highwater(*archive)
    send_avro(run, "altered", [event("c", 2, 2, price="7.2501", code="x", due=1_000_000)], price=fine, code="string", due=moment)
    for flags in [], ["--archive", "altered"]:
        check_rows(run, "altered", "id, price, code, epoch(due)", "1,5.1000,7,86400.0 2,7.2501,x,1.0", "changed their type", *flags)
    run.highwater(*archive)
    check_rows(run, "altered", "price", None, "without a table", "--archive", "altered")
    check_rows(run, "altered", "id", "1 2", "did not fit", "--archive", "altered")
