"""`TOPIC_current` has a table's rows, from change events in each form. tests/pipelines/databases has those of Debezium itself."""

import json
from typing import Any

import pytest

from tests.harness.check import check
from tests.harness.pipeline import Pipeline, say

pytestmark = [pytest.mark.short, pytest.mark.root]

# The operation, the key and the cents.
EVENTS = [("r", 9, 1), ("t", None, None), ("c", 1, 5), ("c", 2, 6), ("u", 1, -1), ("d", 2, None), ("c", 3, 10050)]
BASE64 = {1: "AQ==", 5: "BQ==", 6: "Bg==", -1: "/w==", 10050: "J0I="}
DATE = "io.debezium.time.Date"


def envelope(operation: str, key: int | None, price: object) -> dict[str, Any]:
    return {"op": operation, "before": None, "after": price and {"id": key, "price": price, "day": 1}}


def send(run: Pipeline, topic: str, records: list[tuple[int | None, object]], *flags: str) -> None:
    lines = [json.dumps({"key": key and {"id": key}, "value": value, "partition": 0}) for key, value in records]
    run.highwater("produce", topic, "--create", "--input", "json", *flags, input="\n".join(lines))


def with_schema(payload: object, scale: int) -> object:
    price = {"field": "price", "type": "bytes", "name": "org.apache.kafka.connect.data.Decimal", "parameters": {"scale": str(scale)}}
    row = [{"field": "id", "type": "int32"}, price, {"field": "day", "type": "int32", "name": DATE}]
    return {"schema": {"fields": [{"field": name, "fields": row} for name in ("before", "after")]}, "payload": payload}


def record(name: str, **fields: object) -> object:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


def check_rows(run: Pipeline, query: str, expected: str, *arguments: str) -> None:
    found = run.highwater("sql", *arguments, "--output", "csv", "-c", query).split()
    check(found == expected.split(), f"{query} gave {found}")


def test_the_current_rows_are_right_in_each_form(run: Pipeline) -> None:
    plain: list[tuple[int | None, object]] = [(key, envelope(operation, key, cents and cents / 100)) for operation, key, cents in EVENTS]
    send(run, "plain", plain)
    check_rows(run, "from plain_current order by id", "id,price,day 1,-0.01,1 3,100.5,1", "plain")
    send(run, "odd", [(2**64 - 1, envelope("c", 2**64 - 1, 9.5)), (2, envelope("c", 2, "-Infinity")), (3, envelope("c", 3, 100.5))])
    check_rows(run, "select max(id) id, max(price) price from odd_current", f"id,price {2**64 - 1},100.5", "odd")

    send(run, "connect", [(key, with_schema(envelope(operation, key, cents and BASE64[cents]), 2)) for operation, key, cents in EVENTS])
    send(run, "connect", [(4, with_schema(envelope("c", 4, BASE64[5]), 3))])
    run.highwater("archive", "connect", "--to", "connect", "--format", "json", "--exit")
    rows = "id,price,day 1,-0.010,1970-01-02 3,100.500,1970-01-02 4,0.005,1970-01-02"
    check_rows(run, "from connect_current order by id", rows, "connect", "--archive", "connect", "--archive-only")

    # The price becomes text, the key gets another name, and a day is infinity.
    changed = json.dumps(with_schema(envelope("u", 4, "free"), 0))
    changed = changed.replace('"bytes", "name"', '"string", "doc"').replace('"day": 1', '"day": -2147472692')
    send(run, "altered", [(key, with_schema(envelope("c", key, BASE64[-1]), 2)) for key in (1, 4)])
    run.highwater("produce", "altered", "-p", 0, "-k", '{"number":4}', input=changed)
    check_rows(run, "from altered_current order by id", "id,price,day 1,-0.01,1970-01-02 4,free,infinity", "altered")

    decimal = {"type": "bytes", "logicalType": "decimal", "precision": 64, "scale": 2}
    row = record("Row", id="int", price=decimal, day={"type": "int", "connect.name": DATE})
    for part, schema in ("key", record("Key", id="int")), ("value", record("Event", before=["null", row], after=["null", "Row"], op="string")):
        run.highwater("schema", "register", "-", "--type", "avro", "-s", f"avro-{part}", input=json.dumps(schema))
    send(run, "avro", plain, "--schema", "avro-value", "--key-schema", "avro-key")
    check_rows(run, "select max(kafka_key_decoded.id) id from avro", "id 9", "avro")
    check_rows(run, "select count(price) n from avro_current", "n 0", "avro", "--from", "end")
    join = "select id from avro_current natural join connect_current order by id"
    check_rows(run, join, "id 1 3", "avro", "connect", "--archive", "connect")

    run.highwater("schema", "register", "-", "--type", "avro", "-s", "avro-key", input=json.dumps(record("Key", id=["null", "int"])))
    send(run, "avro", [(1, None)], "--key-schema", "avro-key")
    check_rows(run, "select id from avro_current", "id 3", "avro")

    # The script for so many columns was too long for an argument.
    wide = {f"custom_field_number_{number}": number for number in range(1000)}
    send(run, "wide", [(1, {"op": "c", "before": None, "after": wide})])
    check_rows(run, "select custom_field_number_999 n from wide_current", "n 999", "wide")
    say("the current rows are right in three forms")
