#!/usr/bin/env python3
"""Dumps a collection of MongoDB into a topic, then sends each changed document. Connects to MONGODB_URI, or to localhost."""

import argparse
import os
import sys
from collections.abc import Iterator
from datetime import datetime
from typing import Any

import tail
import topics
from bson import json_util
from bson.errors import BSONError
from pymongo import MongoClient
from pymongo.errors import PyMongoError


class Collection:
    def __init__(self, arguments: argparse.Namespace) -> None:
        self.name = f"{arguments.database}.{arguments.collection}"
        self.field: str = arguments.by
        try:
            client: MongoClient[dict[str, Any]] = MongoClient(os.environ.get("MONGODB_URI"), datetime_conversion="DATETIME_AUTO")
        except ValueError as error:
            sys.exit(f"MONGODB_URI is not valid: {error}")
        self.database = client[arguments.database]
        self.collection = self.database[arguments.collection]
        if arguments.collection not in (names := self.database.list_collection_names()):
            sys.exit(f"the collection {self.name} does not exist (the database has {sorted(names)})")
        if self.collection.find_one() and not self.newest():
            sys.exit(f"no document of {self.name} has a date in {self.field}: name another field with --by")

    def changed(self, document: Any) -> datetime | None:
        for name in self.field.split("."):
            document = document.get(name) if isinstance(document, dict) else None
        return document if isinstance(document, datetime) else None

    def newest(self) -> datetime | None:
        # A comparison with a date matches only dates, so the changes of such a document would be lost in silence.
        if wrong := self.collection.find_one({self.field: {"$type": ["string", "number", "timestamp"]}}):
            sys.exit(f"{self.field} of document {wrong['_id']} in {self.name} is not a date: convert it with $toDate")
        now: datetime = self.database.command("isMaster")["localTime"]
        newest = self.collection.find_one({self.field: {"$type": "date"}}, sort=[(self.field, -1)])
        return min(self.changed(newest) or now, now) if newest else None

    def rows(self, since: datetime | None) -> Iterator[tail.Row]:
        for document in self.collection.find({self.field: {"$gte": since}} if since else {}):
            key, value = (json_util.dumps(part, ensure_ascii=False) for part in ({"_id": document["_id"]}, document))
            yield tail.Row(key, value, self.changed(document))


def main() -> None:
    arguments = tail.parser(__doc__, "collection").parse_args()
    tail.follow(Collection(arguments), arguments)


if __name__ == "__main__":
    topics.run(main, PyMongoError, BSONError)
