#!/usr/bin/env python3
"""Applies Debezium's change records to a SQLite file. Each topic becomes a table of the same name."""

import base64
import json
import sqlite3
import sys
from datetime import datetime, timedelta
from typing import Any

import topics

EPOCH = datetime(1970, 1, 1)
TIME_UNITS = {
    "io.debezium.time.Date": timedelta(days=1),
    "io.debezium.time.Timestamp": timedelta(milliseconds=1),
    "io.debezium.time.MicroTimestamp": timedelta(microseconds=1),
}
UNAVAILABLE = ("__debezium_unavailable_value", b"__debezium_unavailable_value", '["__debezium_unavailable_value"]')


def quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def column_value(field: dict[str, Any], value: Any) -> object:
    if value is None:
        return None
    if field["type"] == "bytes":
        return base64.b64decode(value)
    if unit := TIME_UNITS.get(field.get("name", "")):
        try:
            moment = EPOCH + unit * value
        except OverflowError:
            return "infinity" if value > 0 else "-infinity"
        return str(moment.date() if unit.days else moment)
    return json.dumps(value, ensure_ascii=False) if isinstance(value, dict | list) else value


def row_of(schema: dict[str, Any], payload: dict[str, Any]) -> dict[str, object]:
    """Returns the values by their quoted column names."""
    return {quoted(field["field"]): column_value(field, payload[field["field"]]) for field in schema["fields"]}


def apply(database: sqlite3.Connection, record: topics.Record) -> None:
    # A tombstone follows each delete, for compaction.
    if record.value is None:
        return
    table, change = quoted(record.topic), json.loads(record.value)
    columns = {quoted(name).lower() for (name,) in database.execute("SELECT name FROM pragma_table_info(?)", (record.topic,))}
    if change["payload"]["op"] == "t":
        if columns:
            database.execute(f"DELETE FROM {table}")
        return
    if record.key is None:
        sys.exit(f"the records of {record.topic} have no key: give the table a primary key, or set message.key.columns in the connector")
    key = row_of(**json.loads(record.key))
    if not columns:
        database.execute(f"CREATE TABLE {table} ({', '.join(key)}, PRIMARY KEY ({', '.join(key)}))")
    where = " AND ".join(f"{name} IS ?" for name in key)
    if change["payload"]["op"] == "d":
        database.execute(f"DELETE FROM {table} WHERE {where}", [*key.values()])
        return

    schema = next(field for field in change["schema"]["fields"] if field["field"] == "after")
    row = row_of(schema, change["payload"]["after"])
    for name, value in row.items():
        if name.lower() not in columns and name not in key:
            database.execute(f"ALTER TABLE {table} ADD {name}")
        if value in UNAVAILABLE:
            if not (old := database.execute(f"SELECT {name} FROM {table} WHERE {where}", [*key.values()]).fetchone()):
                sys.exit(f"offset {record.offset} of {record.topic} lacks {name}: set REPLICA IDENTITY FULL, and take a snapshot into new topics")
            row[name] = old[0]
    database.execute(f"REPLACE INTO {table} ({', '.join(row)}) VALUES ({', '.join('?' * len(row))})", [*row.values()])


def main() -> None:
    parser = topics.parser(__doc__)
    parser.add_argument("database", help="write to this SQLite file")
    parser.add_argument("topics", nargs="+", metavar="topic")
    arguments = parser.parse_args()
    database = topics.open_database(arguments.database)
    for records in topics.follow(arguments, arguments.topics, topics.stored_offsets(database)):
        with database:
            for record in topics.claim(database, records):
                try:
                    apply(database, record)
                except (ValueError, KeyError, TypeError) as error:
                    sys.exit(
                        f"offset {record.offset} of {record.topic} is not a change record with a schema ({error!r}): "
                        "name the topic of a table, and use JsonConverter with schemas.enable=true"
                    )


if __name__ == "__main__":
    topics.run(main)
