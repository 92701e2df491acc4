"""A query gets each value as it was written, or fails. Once, sums left out the values that differed from a sample."""

import json
import subprocess

import pytest

from tests.harness.check import check
from tests.harness.pipeline import Pipeline

pytestmark = [pytest.mark.short, pytest.mark.root]

# More than the newest records that choose the first columns.
SAMPLE = 1000


def send(run: Pipeline, topic: str, *values: str, key: str = "k") -> None:
    run.highwater("produce", topic, "--create", "-k", key, input="\n".join(values))


def sql(run: Pipeline, topic: str, query: str, *flags: str) -> subprocess.CompletedProcess[str]:
    command = [run.binary, "sql", topic, "-b", run.address, "--output", "csv", "-c", query, *flags]
    return subprocess.run(command, capture_output=True, text=True, cwd=run.folder)


def check_rows(run: Pipeline, topic: str, query: str, rows: str, *flags: str) -> None:
    done = sql(run, topic, query, *flags)
    check(done.returncode == 0 and " ".join(done.stdout.splitlines()[1:]) == rows, str(done))


def check_failure(run: Pipeline, topic: str, query: str, message: str, *flags: str) -> None:
    done = sql(run, topic, query, *flags)
    check(done.returncode == 1 and message in done.stderr, str(done))


def test_older_records_widen_the_columns(run: Pipeline) -> None:
    older = '{"amount":19.5,"id":18446744073709551617,"big":9007199254740993,"code":"x","day":"soon","to":[1],"gone":7}'
    newer = '{"amount":20,"id":1,"big":0.5,"code":1,"day":"2026-03-01","to":{"zip":1}}'
    send(run, "mixed", older, *[newer] * SAMPLE)
    query = 'select sum(amount), max(id), max(big), count(code), max(day), min("to"), sum(gone) from mixed'
    check_rows(run, "mixed", query, "20019.5,18446744073709551617,9007199254740993.0,1001,soon,[1],7")


def test_a_query_fails_at_a_missing_value(run: Pipeline) -> None:
    send(run, "broken", '{"amount":1,"n":1}', '{"amount":2,', '{"amount":3.5,"n":3}', '{"amount":4,"n":4}')
    check_failure(run, "broken", "select sum(amount) from broken", "partition 0, offset 1: the value is not JSON")
    query = "select count(*) from broken; select sum(amount) from broken where kafka_error is null and amount > 1"
    check_rows(run, "broken", f"{query}; select amount from broken_latest", "4 sum(amount) 7.5 amount 4.0")

    flags = ["--from", "2", "--column", "amount:long", "--column", "n:long"]
    check_rows(run, "broken", "select sum(n) from broken", "7", *flags)
    check_failure(run, "broken", "select sum(amount) from broken", "offset 2: column amount: 3.5 does not fit", *flags)


def test_tables_leave_room(run: Pipeline) -> None:
    send(run, "orders", '{"amount":20,"n":1,"whole":1,"late":1.25,"day":"2026-03-01","odd":1.5}')
    run.highwater("archive", "orders", "--to", "proposed", "--format", "json", "--yes", "--exit")
    run.highwater("archive", "orders", "--to", "declared", "--column", "n:int", "--column", "whole:long", "--exit")
    send(run, "orders", '{"amount":19.5,"n":5000000000,"whole":1.5,"late":2}')
    late = ["--column=late:decimal(9,2)", "--column=day:date", "--column=odd:long"]
    run.highwater("archive", "orders", "--to", "proposed", "--exit")
    run.highwater("archive", "orders", "--to", "declared", *late, "--exit")

    check_rows(run, "orders", "select sum(amount) from orders", "39.5", "--archive", "proposed")
    table = ["--archive", "declared", "--archive-only"]
    check_rows(run, "orders", "select sum(n), sum(late), max(day) from orders", "5000000001,3.25,2026-03-01", *table)
    check_failure(run, "orders", "select sum(whole) from orders", "offset 1: column whole: 1.5 does not fit", *table)
    check_failure(run, "orders", "select sum(odd) from orders", "offset 0: the table got the column later", *table)


def test_schemas_get_a_common_type(run: Pipeline) -> None:
    for kind, amount in ("int", 20), ("double", 19.5):
        schema = {"type": "record", "name": "Order", "fields": [{"name": "amount", "type": kind}]}
        run.highwater("schema", "register", "-", "--type", "avro", "-s", "typed-value", input=json.dumps(schema))
        run.highwater("produce", "typed", "--create", "--schema", "typed-value", input=json.dumps({"amount": amount}))
        if kind == "int":
            run.highwater("archive", "typed", "--to", "typed", "--format", "schema", "--exit")
    for flags in [], ["--archive", "typed"]:
        check_rows(run, "typed", "select sum(amount) from typed", "39.5", *flags)


def test_renamed_fields_keep_their_older_values(run: Pipeline) -> None:
    """A sum over the new name left out the older records."""

    def write(topic: str, kind: str, schema: str, value: object) -> None:
        run.highwater("schema", "register", "-", "--type", kind, "-s", f"{topic}-value", input=schema)
        run.highwater("produce", topic, "--create", "--schema", f"{topic}-value", input=json.dumps(value))

    for name, value in ("amt", 100), ("amount", 5):
        line = f"message Line {{ int64 {name} = 1; }}"
        order = f"int64 {name} = 1; Line line = 2; repeated Line lines = 3; map<string, Line> by_id = 4;"
        record = {name: value, "line": {name: value}, "lines": [{name: value}], "by_id": {"a": {name: value}}}
        write("numbered", "protobuf", f'syntax = "proto3"; message Order {{ {order} }} {line}', record)
    run.highwater("archive", "numbered", "--to", "numbered", "--format", "schema", "--exit")
    query = "select sum(amount), sum(line.amount), sum(lines[1].amount), sum(by_id['a'].amount), sum(amt) from numbered"
    for flags in [], ["--archive", "numbered"]:
        check_rows(run, "numbered", query, "105,105,105,105,100", *flags)

    old = [{"name": "amt", "type": "int"}, {"name": "memo", "type": "bytes"}]
    new = [{"name": "amount", "type": "long", "aliases": ["amt"]}, {"name": "note", "type": "string", "aliases": ["memo"]}]
    for fields, written in (old, {"amt": 100, "memo": ""}), (new, {"amount": 5, "note": "n"}):
        write("aliased", "avro", json.dumps({"type": "record", "name": "Order", "fields": fields}), written)
    check_rows(run, "aliased", "select sum(amount) from aliased", "105")
    check_failure(run, "aliased", "select count(note) from aliased", "older records have note in the column memo")
    check_rows(run, "aliased", "select note from aliased where memo is null", "n")
