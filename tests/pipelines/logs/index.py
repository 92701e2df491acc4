#!/usr/bin/env python3
"""Writes the log lines of a topic into a full-text index. A record's key names its source, and its value is the line."""

import codecs
import re
import sys

import topics

SCHEMA = "CREATE VIRTUAL TABLE IF NOT EXISTS lines USING fts5(timestamp UNINDEXED, source UNINDEXED, line, tokenize='unicode61 remove_diacritics 2')"
# The last letter of a terminal's escape sequence, such as a color code, would become part of the next word.
ESCAPE = re.compile(r"\x1b(\[[0-?]*[ -/]*[@-~]|[ -/]+[0-~])")


def decode(data: bytes, encoding: str) -> str:
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data[: len(data) // 2 * 2].decode("utf-16", errors="replace")
    try:
        return data.decode()
    except UnicodeDecodeError as error:
        # A limit on the length of lines can cut UTF-8 in the middle of a character.
        is_cut = error.end == len(data) and not data[: error.start].isascii()
        return data.decode("utf-8" if is_cut else encoding, errors="replace")


def text(data: bytes | None, encoding: str) -> str:
    line = decode(data or b"", encoding)
    return ESCAPE.sub("", line).removeprefix("\ufeff").replace("\0", "").rstrip("\r\n")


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
