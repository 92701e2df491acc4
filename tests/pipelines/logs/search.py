#!/usr/bin/env python3
"""Prints the indexed lines that contain all of the phrases. Case, punctuation and accents on Latin letters do not matter."""

import argparse
import sqlite3
import sys
from collections.abc import Iterator
from datetime import UTC, datetime

import topics


def parser(description: str | None) -> argparse.ArgumentParser:
    options = argparse.ArgumentParser(description=description)
    options.add_argument("index", help="read this file, which index.py writes")
    options.add_argument("phrases", nargs="+", metavar="phrase", help="look for these words in this order")
    return options


def query_for(phrases: list[str]) -> str:
    """Quotes the phrases, so that nothing in them is an operator of FTS5."""
    for phrase in phrases:
        if phrase.encode(errors="replace").decode() != phrase:
            sys.exit(f"the phrase {phrase!r} is not valid text: set the terminal or the script to UTF-8")
        if not any(character.isalnum() for character in phrase):
            sys.exit(f"the phrase {phrase!r} has no letter or digit: the index holds only words")
    return " ".join('"' + phrase.replace('"', '""') + '"' for phrase in phrases)


def matches(index: sqlite3.Connection, query: str, after: int = 0, limit: int = -1) -> Iterator[tuple[int, str]]:
    """Yields the row number and the text of each match, in the order of indexing."""
    rows = index.execute("SELECT rowid, * FROM lines WHERE lines MATCH ? AND rowid > ? ORDER BY rowid LIMIT ?", (query, after, limit))
    for row, timestamp, source, line in rows:
        yield row, topics.one_line(f"{datetime.fromtimestamp(timestamp / 1000, UTC):%Y-%m-%dT%H:%M:%SZ}\t{source}\t{line}")


def main() -> None:
    arguments = parser(__doc__).parse_args()
    for _, line in matches(topics.open_output(arguments.index, "lines", "index.py"), query_for(arguments.phrases)):
        print(line)


if __name__ == "__main__":
    topics.run(main)
