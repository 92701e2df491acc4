#!/usr/bin/env python3
"""Writes the log lines of a topic into a full-text index. A record's key names its source, and its value is the line."""

import re
import sys

import topics

SCHEMA = "CREATE VIRTUAL TABLE IF NOT EXISTS lines USING fts5(timestamp UNINDEXED, source UNINDEXED, line)"
# The last letter of a terminal's color code would become part of the next word.
COLOR = re.compile(r"\x1b\[[0-9;]*m")


def text(data: bytes | None, encoding: str) -> str:
    data = data or b""
    try:
        line = data.decode()
    except UnicodeDecodeError:
        line = data.decode(encoding, errors="replace")
    return COLOR.sub("", line).removeprefix("\ufeff").replace("\0", "").rstrip("\r\n")


def main() -> None:
    parser = topics.parser(__doc__)
    parser.add_argument("topic")
    parser.add_argument("index", help="write to this SQLite file")
    parser.add_argument("--encoding", default="cp1252", help="decode lines that are not UTF-8 with this encoding (%(default)s)")
    arguments = parser.parse_args()
    encoding = arguments.encoding
    try:
        "a".encode(encoding)
    except LookupError:
        sys.exit(f"--encoding {encoding} is unknown: use a name such as cp1251 or shift_jis")
    index = topics.open_database(arguments.index, SCHEMA)
    for records in topics.follow(arguments, [arguments.topic], topics.stored_offsets(index)):
        with index:
            rows = [(one.timestamp, text(one.key, encoding), text(one.value, encoding)) for one in topics.claim(index, records)]
            index.executemany("INSERT INTO lines VALUES (?, ?, ?)", rows)


if __name__ == "__main__":
    topics.run(main)
