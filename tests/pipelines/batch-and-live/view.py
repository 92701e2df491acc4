#!/usr/bin/env python3
"""Prints the views of each page, from the batch layer and the live layer together."""

import argparse
import json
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
    database = topics.open_output(parser.parse_args().database, "page_views", "live.py or batch.py")
    for page, views in database.execute("SELECT * FROM page_views ORDER BY views DESC, page"):
        print(f"{views}\t{topics.one_line(page)}")


if __name__ == "__main__":
    topics.run(main)
