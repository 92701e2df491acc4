#!/usr/bin/env python3
"""Counts the page views in a table of `highwater archive`, and replaces the batch layer with the result. Needs `duckdb` on the PATH."""

import argparse
import base64
import json
import os
import subprocess
import sys
from collections import Counter

import topics
import view

# One query reads one snapshot, so the counts and the offsets fit together.
QUERY = """SELECT kafka_partition AS partition, base64(kafka_value) AS value, count(*) AS views, max(kafka_offset) + 1 AS next
           FROM iceberg_scan(getenv('TABLE')) GROUP BY kafka_partition, kafka_value"""


def count(topic: str, table: str) -> tuple[Counter[str], topics.Offsets]:
    """Returns the views of each page, and the offsets behind them."""
    counts: Counter[str] = Counter()
    offsets: topics.Offsets = {}
    with subprocess.Popen(["duckdb", "-jsonlines", "-c", QUERY], env=dict(os.environ, TABLE=table), stdout=subprocess.PIPE) as duckdb:
        for row in map(json.loads, duckdb.stdout or ()):
            counts[view.page_of(base64.b64decode(row["value"] or ""))] += row["views"]
            partition = topic, row["partition"]
            offsets[partition] = max(offsets.get(partition, 0), row["next"])
    if duckdb.returncode:
        sys.exit(f"cannot read the table {table}: name the folder of `highwater archive --to`, or restore its missing files")
    return counts, offsets


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("topic")
    parser.add_argument("table", help="read the topic's table in this folder, which has the format raw")
    parser.add_argument("database", help="write to this SQLite file")
    arguments = parser.parse_args()
    counts, offsets = count(arguments.topic, arguments.table)
    with topics.open_database(arguments.database, view.SCHEMA) as database:
        database.execute("DELETE FROM batch_counts")
        for topic, partition, offset in database.execute("SELECT * FROM batch_offsets").fetchall():
            # The live layer has dropped the records in between.
            if offsets.get((topic, partition), 0) < offset:
                sys.exit(f"the table ends before offset {offset} of {topic}-{partition}, which is counted already: let the archiver catch up")
        ends = [(*partition, offset) for partition, offset in offsets.items()]
        database.executemany("INSERT INTO batch_counts VALUES (?, ?)", counts.items())
        database.executemany("REPLACE INTO batch_offsets VALUES (?, ?, ?)", ends)
        database.executemany("DELETE FROM live_views WHERE topic = ? AND partition = ? AND offset < ?", ends)
    print(f"{counts.total()} records in the table, {counts[view.UNREADABLE]} of them not JSON with a page")


if __name__ == "__main__":
    topics.run(main)
