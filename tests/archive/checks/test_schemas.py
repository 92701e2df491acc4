"""Each change of a schema reads correctly in both readers, whether it comes within one commit or between two."""

import json
from decimal import Decimal
from typing import Any

import pytest

from tests.archive.readers import duckdb_rows, load
from tests.harness.check import check_equal
from tests.harness.pipeline import Pipeline, say

pytestmark = [pytest.mark.long, pytest.mark.root]


def decimal(precision: int) -> dict[str, Any]:
    return {"type": "bytes", "logicalType": "decimal", "precision": precision, "scale": 2}


def record(name: str, fields: dict[str, Any]) -> dict[str, Any]:
    return {"type": "record", "name": name, "fields": [{"name": field, "type": kind} for field, kind in fields.items()]}


FIELDS = {"id": "int", "ratio": "float", "price": decimal(5), "note": "string", "buyer": record("Buyer", {"city": "string"})}
VALUE = {"id": 1, "ratio": 0.5, "price": "1.25", "note": "a", "buyer": {"city": "Oslo"}}
# What changes, the new types, and the new values. None removes a field. Each change builds on the one before.
CHANGES: list[tuple[str, dict[str, Any], dict[str, Any]]] = [
    ("the first schema", {}, {}),
    ("a new field", {"paid": "boolean"}, {"paid": True}),
    ("a new inner field", {"buyer": record("Buyer", {"city": "string", "zip": "int"})}, {"buyer": {"city": "Rome", "zip": 7}}),
    ("int to long", {"id": "long"}, {"id": 1 << 40}),
    ("float to double", {"ratio": "double"}, {"ratio": 0.1}),
    ("a wider decimal", {"price": decimal(30)}, {"price": "12345678901234567890.25"}),
    ("a removed field", {"note": None}, {"note": None}),
    ("another type", {"paid": "string"}, {"paid": "yes"}),
]
COLUMNS = ["kafka_offset", "id", "ratio", "price", "note", "buyer", "paid", "kafka_error"]


def comparable(row: dict[str, Any]) -> dict[str, Any]:
    buyer = {"zip": None} | row["buyer"]
    fields = {name: row.get(name) for name in ("id", "ratio", "note", "paid")}
    return fields | {"price": Decimal(row["price"]), "buyer": buyer, "fits": not row.get("kafka_error")}


def test_both_readers_follow_each_change(run: Pipeline) -> None:
    run.highwater("topic", "create", "orders")
    run.highwater("schema", "config", "--compatibility", "none")
    fields, value, expected = FIELDS, VALUE, {}
    for change, types, values in CHANGES:
        fields = {name: kind for name, kind in (fields | types).items() if kind}
        value = {name: one for name, one in (value | values).items() if name in fields}
        run.highwater("schema", "register", "-", "--type", "avro", "-s", "orders-value", input=json.dumps(record("Order", fields)))
        run.highwater("produce", "orders", "--schema", "orders-value", input=json.dumps(value))
        run.highwater("archive", "orders", "--to", "stepwise", "--format", "schema", "--exit")
        expected[change] = comparable(value)
    expected["another type"] |= {"paid": None, "fits": False}
    run.highwater("archive", "orders", "--to", "at-once", "--format", "schema", "--exit")

    for name in "stepwise", "at-once":
        table = load(run.folder / name)
        # As a JSON number, a wide decimal would lose digits.
        duckdb = duckdb_rows(table, ", ".join(COLUMNS).replace("price", "price::varchar as price"))
        for reader, rows in {"DuckDB": duckdb, "pyiceberg": table.scan().to_arrow().to_pylist()}.items():
            check_equal(f"{name} in {reader}", {CHANGES[row["kafka_offset"]][0]: comparable(row) for row in rows}, expected)
            say(f"{reader} reads all {len(rows)} schemas of the table {name}")
