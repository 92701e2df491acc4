#!/usr/bin/env python3
"""Prints the views of each page, from the batch layer and the live layer together."""

import argparse
import json
import sys
from pathlib import Path

import topics

SCHEMA = Path(__file__).with_name("schema.sql").read_text()
UNREADABLE = "(not JSON with a page)"


def page_of(value: bytes | None) -> str:
    """Returns the page that a record counts for. Both layers must use the same rule."""
    try:
        page = json.loads(value or b"")["page"]
        # Encoding rejects half a surrogate pair, which JSON allows and SQLite does not.
        return page if isinstance(page, str) and page.encode() else UNREADABLE
    except (ValueError, TypeError, KeyError, RecursionError):
        return UNREADABLE


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("database", help="read this SQLite file")
    path = parser.parse_args().database
    if not Path(path).is_file():
        sys.exit(f"{path} does not exist: create it with live.py or batch.py")
    for page, views in topics.open_database(path, SCHEMA).execute("SELECT * FROM page_views ORDER BY views DESC, page"):
        print(f"{views}\t{page}")


if __name__ == "__main__":
    topics.run(main)
