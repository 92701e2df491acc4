#!/usr/bin/env python3
"""Counts the page views in all files of an archive, and replaces the batch layer with the result."""

import argparse
import json
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

import archive
import topics
import view


def pages(path: Path) -> Iterator[str]:
    line = b"{}"
    with path.open("rb") as file:
        for number, line in enumerate(file, 1):
            try:
                yield view.page_of(archive.value_of(line))
            except (ValueError, TypeError, KeyError):
                sys.exit(f"line {number} of {path} is not a record of archive.py: restore the file")
    last = int(path.stem.rpartition("-")[2]) - 1
    if json.loads(line).get("offset") != last:
        sys.exit(f"{path} does not end with offset {last}: restore the file")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="read the files that archive.py has written here")
    parser.add_argument("database", help="write to this SQLite file")
    arguments = parser.parse_args()
    if not arguments.folder.is_dir():
        sys.exit(f"the folder {arguments.folder} does not exist: create it with archive.py")
    files, offsets = archive.contents(arguments.folder)
    counts = Counter(page for file in files for page in pages(file))
    with topics.open_database(arguments.database, view.SCHEMA) as database:
        database.execute("DELETE FROM batch_counts")
        for topic, partition, offset in database.execute("SELECT * FROM batch_offsets").fetchall():
            # The live layer has dropped the records in between.
            if offsets.get((topic, partition), 0) < offset:
                sys.exit(f"the files of {topic}-{partition} end before offset {offset}, which is counted already: let archive.py catch up")
        ends = [(*partition, offset) for partition, offset in offsets.items()]
        database.executemany("INSERT INTO batch_counts VALUES (?, ?)", counts.items())
        database.executemany("REPLACE INTO batch_offsets VALUES (?, ?, ?)", ends)
        database.executemany("DELETE FROM live_views WHERE topic = ? AND partition = ? AND offset < ?", ends)
    print(f"{counts.total()} records in {len(files)} files, {counts[view.UNREADABLE]} of them not JSON with a page")


if __name__ == "__main__":
    topics.run(main)
