#!/usr/bin/env python3
"""Dumps a table of MySQL or MariaDB into a topic, then sends each changed row. Reads the password from MYSQL_PWD."""

import argparse
import base64
import json
import os
import sys
from collections.abc import Iterator
from datetime import date, datetime, timedelta
from decimal import Decimal
from typing import Any

import pymysql
import tail
import topics


def quoted(name: str) -> str:
    """Quotes a name for a query that has parameters."""
    return "`" + name.replace("`", "``").replace("%", "%%") + "`"


def json_value(value: bytes | date | timedelta | Decimal) -> str | float:
    if isinstance(value, bytes):
        return base64.b64encode(value).decode()
    if isinstance(value, timedelta):
        return value.total_seconds()
    return value.isoformat() if isinstance(value, date) else f"{value:f}"


class Table:
    def __init__(self, arguments: argparse.Namespace) -> None:
        self.name = f"{arguments.database}.{arguments.table}"
        self.table = quoted(arguments.table)
        # With autocommit, each query sees a new snapshot. UTC has no hour that happens twice.
        self.connection = pymysql.connect(
            host=arguments.host, port=arguments.port, user=arguments.user, password=os.environb.get(b"MYSQL_PWD", b""),
            database=arguments.database, autocommit=True, init_command="SET time_zone = '+00:00'",
        )  # fmt: skip
        columns = list(self.query(f"SHOW COLUMNS FROM {self.table}"))
        self.key = [column["Field"] for column in columns if column["Key"] == "PRI"]
        if not self.key:
            sys.exit(f"{self.name} has no primary key: add one, since it becomes the key of the records")
        times = {column["Field"].lower(): column["Field"] for column in columns if column["Type"].startswith(("datetime", "timestamp"))}
        if arguments.by.lower() not in times:
            sys.exit(f"{self.name} has no DATETIME or TIMESTAMP column {arguments.by}: name one with --by (it has {list(times.values())})")
        self.column = times[arguments.by.lower()]
        # `*` leaves out invisible columns, such as a generated primary key.
        self.selection = ", ".join(["*", *(quoted(column["Field"]) for column in columns if "INVISIBLE" in column["Extra"])])

    def query(self, statement: str, *parameters: object) -> Iterator[dict[str, Any]]:
        with self.connection.cursor(pymysql.cursors.SSDictCursor) as cursor:
            cursor.execute(statement, parameters)
            yield from cursor.fetchall_unbuffered()

    def newest(self) -> datetime | None:
        (row,) = self.query(f"SELECT MAX({quoted(self.column)}) AS newest, NOW() AS now FROM {self.table}")
        return min(row["newest"], row["now"]) if isinstance(row["newest"], datetime) else None

    def rows(self, since: datetime | None) -> Iterator[tail.Row]:
        everything = f"SELECT {self.selection} FROM {self.table}"
        for row in self.query(f"{everything} WHERE {quoted(self.column)} >= %s", since) if since else self.query(everything):
            key, value = (json.dumps(part, default=json_value, ensure_ascii=False) for part in ({name: row[name] for name in self.key}, row))
            # The date 0000-00-00 arrives as text.
            yield tail.Row(key, value, row[self.column] if isinstance(row[self.column], datetime) else None)


def main() -> None:
    parser = tail.parser(__doc__, "table")
    parser.add_argument("--host", default="localhost", help="connect to this database server (%(default)s)")
    parser.add_argument("--port", type=int, default=3306, help="connect to this port (%(default)s)")
    parser.add_argument("--user", help="log in as this user (your login name)")
    arguments = parser.parse_args()
    tail.follow(Table(arguments), arguments)


if __name__ == "__main__":
    topics.run(main, pymysql.Error)
