#!/usr/bin/env python3
"""Counts the page views of a topic that the batch layer has not counted yet."""

import sqlite3

import topics
import view


def add_to_totals(database: sqlite3.Connection) -> None:
    """Does the batch job's part, so that the rows of single records do not pile up."""
    database.execute("INSERT INTO batch_counts SELECT * FROM live_counts WHERE true ON CONFLICT (page) DO UPDATE SET views = views + excluded.views")
    database.execute("REPLACE INTO batch_offsets SELECT * FROM counted_offsets")
    database.execute("DELETE FROM live_views")


def main() -> None:
    parser = topics.parser(__doc__)
    parser.add_argument("topic")
    parser.add_argument("database", help="write to this SQLite file")
    parser.add_argument("--alone", action="store_true", help="keep only totals, because no batch job runs")
    parser.add_argument("-e", "--until-end", action="store_true", help="stop at the end of the topic")
    arguments = parser.parse_args()
    database = topics.open_database(arguments.database, view.SCHEMA)
    offsets = {(topic, partition): offset for topic, partition, offset in database.execute("SELECT * FROM counted_offsets")}
    for records in topics.follow(arguments, [arguments.topic], offsets, arguments.until_end):
        with database:
            rows = [(one.topic, one.partition, one.offset, view.page_of(one.value)) for one in topics.claim(database, records)]
            database.executemany("INSERT INTO live_views VALUES (?, ?, ?, ?)", rows)
            if rows and arguments.alone:
                add_to_totals(database)


if __name__ == "__main__":
    topics.run(main)
