"""`highwater sql` gives exact answers, with and without a table, and wherever that is."""

import json
import os
import threading
from typing import Any

import pytest

from tests.archive.readers import archived, produce, start_archiver
from tests.archive.servers import CATALOG_URL, KEY, SECRET, start_catalog, start_minio
from tests.harness.check import check
from tests.harness.pipeline import Pipeline, say

pytestmark = [pytest.mark.long, pytest.mark.root, pytest.mark.installs("tests/archive/catalog/install")]


def rows(run: Pipeline, topic: str, query: str, *flags: object) -> list[dict[str, Any]]:
    return [json.loads(line) for line in run.highwater("sql", topic, "--json", "-c", query, *flags).splitlines() if line]


def counts(run: Pipeline, topic: str, *flags: object) -> list[int]:
    return list(rows(run, topic, f"select count(*) a, count(distinct id) b from {topic}", *flags)[0].values())


def send(run: Pipeline, topic: str, *records: dict[str, Any]) -> None:
    run.highwater("produce", topic, "--input", "json", input="\n".join(map(json.dumps, records)))


def while_records_arrive(run: Pipeline) -> None:
    run.highwater("topic", "create", "live", "--partitions", 3)
    archiver = start_archiver(run, "archiver", "live", "--to", "live", "--column", "id:long", "--every", "100ms")
    produce(run, "live", range(50))
    run.wait_for("a commit", lambda: archived(archiver))
    sent, is_over = [50], threading.Event()

    def keep_sending() -> None:
        while not is_over.is_set():
            produce(run, "live", range(sent[0], sent[0] + 50), days=2)
            sent[0] += 50

    producer = threading.Thread(target=keep_sending)
    producer.start()
    try:
        # Without holes or duplicates, each partition has as many rows as its offsets say.
        query = "select count(*) n, count(distinct id) ids, max(kafka_offset) + 1 as next from live group by kafka_partition"
        for _ in range(20):
            before = sent[0]
            found = rows(run, "live", query, "--archive", "live")
            check(all(row["n"] == row["ids"] == row["next"] for row in found), f"a record is missing or there twice: {found}")
            check(before <= sum(row["n"] for row in found) <= sent[0] + 50, f"{before} records were sent, and it finds {found}")
    finally:
        is_over.set()
        producer.join()
    archiver.stop()
    assert counts(run, "live", "--archive", "live") == [sent[0]] * 2
    say(f"20 queries are exact while {sent[0]} records arrive")


def across_a_commit(run: Pipeline, topic: str, *place: str) -> None:
    """The archiver commits after the views were made, and before they are read."""
    to = ["--to" if word == "--archive" else word for word in place]
    run.highwater("topic", "create", topic, "--partitions", 2)
    run.highwater("archive", topic, *to, "--column", "id:long", "--exit")
    assert counts(run, topic, *place) == [0, 0]
    produce(run, topic, range(10))
    run.highwater("archive", topic, *to, "--exit")
    produce(run, topic, range(10, 25))

    script = run.highwater("sql", topic, *place, "--print")
    check(KEY not in script and SECRET not in script, f"the script has a key: {script}")
    run.highwater("archive", topic, *to, "--exit")
    printed = run.call("duckdb", "-bail", "-list", input=f"{script} select count(*), count(distinct id) from {topic};")
    assert printed.splitlines()[-1] == "25|25"

    run.highwater("topic", "trim", topic, "-o", "end", "--yes")
    produce(run, topic, range(25, 30))
    assert [counts(run, topic, *flags) for flags in (place, [], [*place, "--archive-only"])] == [[30, 30], [5, 5], [25, 25]]
    run.highwater("topic", "trim", topic, "-o", "end", "--yes")
    run.check_rejected("--archive-only", run.binary, "sql", topic, *place, "-b", run.address, "-c", "select 1")
    say(f"{' '.join(place)}: a commit during a query changes nothing")


def after_a_rollback(run: Pipeline) -> None:
    run.highwater("topic", "create", "rolled")
    for numbers in range(10), range(10, 20):
        produce(run, "rolled", numbers)
        run.highwater("archive", "rolled", "--to", "rolled", "--column", "id:long", "--exit")
    folder = run.folder / "rolled/metadata"
    version = int((folder / "version-hint.text").read_text())
    metadata = json.loads((folder / f"v{version}.metadata.json").read_text())
    older = max(metadata["snapshots"], key=lambda snapshot: snapshot["sequence-number"])["parent-snapshot-id"]
    metadata["current-snapshot-id"] = metadata["refs"]["main"]["snapshot-id"] = older
    (folder / f"v{version + 1}.metadata.json").write_text(json.dumps(metadata))
    assert [counts(run, "rolled", "--archive", "rolled", *flags) for flags in ([], ["--archive-only"])] == [[20, 20], [10, 10]]


def newest_of_each_key(run: Pipeline) -> None:
    def record(key: str | None, partition: int, timestamp: int, n: int | None) -> dict[str, Any]:
        return {"key": key, "partition": partition, "timestamp": 1_700_000_000_000 + timestamp, "value": n and {"n": n}}

    run.highwater("topic", "create", "keyed", "--partitions", 2, "-c", "retention.ms=-1")
    keys = ["late clock", "moved", "deleted", "deleted elsewhere"]
    send(run, "keyed", *(record(key, 1, 5, 1) for key in keys * 3), record("back", 0, 5, None), record("old", 0, 5, 1))
    run.highwater("archive", "keyed", "--to", "keyed", "--column", "n:int", "--exit")
    send(run, "keyed", record("late clock", 1, 4, 2), record("moved", 0, 6, 2), record("deleted", 1, 5, None))
    send(run, "keyed", record("deleted elsewhere", 0, 6, None), record("back", 0, 5, 2), record(None, 0, 9, 9))
    for flags in [], ["--archive", "keyed"]:
        latest = {row["kafka_key"]: row["n"] for row in rows(run, "keyed", "from keyed_latest", *flags)}
        assert latest == {"late clock": 2, "moved": 2, "back": 2, "old": 1}

    # The topic is created again, so the newer record has the lower offset.
    run.highwater("topic", "delete", "keyed", "--yes")
    run.highwater("topic", "create", "keyed", "--partitions", 2, "-c", "retention.ms=-1")
    send(run, "keyed", record("old", 0, 9, 3))
    run.highwater("archive", "keyed", "--to", "keyed", "--if-replaced", "log-start", "--exit")
    assert rows(run, "keyed", "select n from keyed_latest where kafka_key = 'old'", "--archive", "keyed") == [{"n": 3}]


def names_stay_names(run: Pipeline) -> None:
    value = {'a"b': 1, "it's": 2, "a.b": 3, "größe 名前": 4, "select": 5, '"); drop view x; --': 6}
    run.highwater("topic", "create", "shop.events-1")
    place = "it's a=b/表"
    send(run, "shop.events-1", {"key": "a", "value": value})
    run.highwater("archive", "shop.events-1", "--to", place, "--format", "json", "--yes", "--exit")
    send(run, "shop.events-1", {"key": "b", "value": value})
    for flags in [], ["--archive", place]:
        found = rows(run, "shop.events-1", 'from "shop.events-1_latest"', *flags)
        assert [{name: row.get(name) for name in value} for row in found] == [value] * 2


def odd_values_are_found(run: Pipeline) -> None:
    run.highwater("topic", "create", "odd")
    send(run, "odd", *({"value": {"d": d, "day": "0000-01-01"}} for d in (1.5, "NaN", 2.5)))
    query = "select count(*) filter (d = 'NaN') n, count(kafka_error) errors from odd where d > 100"
    assert rows(run, "odd", query, "--column", "d:double", "--column", "day:date") == [{"n": 1, "errors": 1}]


def with_changing_schemas(run: Pipeline) -> None:
    def write(id_type: str, inner: dict[str, Any], value: dict[str, Any]) -> None:
        to = {"type": "record", "name": "To", "fields": [{"name": name} | field for name, field in inner.items()]}
        schema = {"type": "record", "name": "Order", "fields": [{"name": "id", "type": id_type}, {"name": "to", "type": to}]}
        run.highwater("schema", "register", "-", "--type", "avro", "-s", "typed-value", input=json.dumps(schema))
        run.highwater("produce", "typed", "--schema", "typed-value", input=json.dumps(value))

    run.highwater("topic", "create", "typed")
    write("int", {"city": {"type": "string"}}, {"id": 1, "to": {"city": "Oslo"}})
    run.highwater("archive", "typed", "--to", "typed", "--format", "schema", "--exit")
    inner = {"city": {"type": "string"}, "zip": {"type": "int", "default": 0}}
    write("long", inner, {"id": 1 << 40, "to": {"city": "Rome", "zip": 7}})
    expected = [{"id": 1, "to": {"city": "Oslo", "zip": None}}, {"id": 1 << 40, "to": {"city": "Rome", "zip": 7}}]
    for flags in [], ["--archive", "typed"]:
        assert rows(run, "typed", 'select id, "to" from typed order by id', *flags) == expected

    # The table gets a column, and no snapshot with it.
    run.highwater("topic", "create", "wider")
    send(run, "wider", {"value": {"id": 1, "n": 1}})
    for columns in ["id:int"], ["id:long", "--column", "n:int"]:
        run.highwater("archive", "wider", "--to", "wider", "--column", *columns, "--exit")
    send(run, "wider", {"value": {"id": 1 << 40, "n": 2}})
    found = rows(run, "wider", "select id, n from wider order by id", "--archive", "wider")
    assert found == [{"id": 1, "n": 1}, {"id": 1 << 40, "n": 2}]


def test_answers_are_exact(run: Pipeline) -> None:
    temporary = run.folder / "it's [a]=b*"
    temporary.mkdir()
    os.environ["TMPDIR"] = str(temporary)
    for case in after_a_rollback, newest_of_each_key, names_stay_names, odd_values_are_found, with_changing_schemas, while_records_arrive:
        case(run)
        say(case.__name__.replace("_", " "))
    assert list(temporary.iterdir()) == []

    across_a_commit(run, "nearby", "--archive", "nearby")
    start_minio(run)
    across_a_commit(run, "remote", "--archive", "s3://lake/remote")
    start_catalog(run)
    across_a_commit(run, "listed", "--catalog", CATALOG_URL, "--table", "lake.listed")
