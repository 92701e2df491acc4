"""Two functions that tag products: one takes batches, the other one CloudEvent at a time."""

import contextlib
import json
import os
import re
import sqlite3
from typing import Any

import flask
import functions_framework
from cloudevents.http import CloudEvent
from standardwebhooks import Webhook, WebhookVerificationError

WEBHOOK = Webhook(os.environ["WEBHOOK_SECRET"])
TAGS = {"wool": "warm", "linen": "light", "boots": "shoes", "sandals": "shoes"}
SCHEMA = "CREATE TABLE IF NOT EXISTS tags (product TEXT PRIMARY KEY, log_offset INTEGER, tags TEXT)"
# A record may come twice, and late. Its offset keeps it from replacing a newer one.
UPSERT = """INSERT INTO tags VALUES (?, ?, ?) ON CONFLICT (product) DO UPDATE
            SET log_offset = excluded.log_offset, tags = excluded.tags WHERE log_offset < excluded.log_offset"""


@functions_framework.http
def tag_batch(request: flask.Request) -> dict[str, list[str]]:
    check_signature(request)
    records = request.get_json()["records"]
    log(received=[record["id"] for record in records])

    failed = []
    for record in records:
        try:
            tag(record.get("key"), int(record["offset"]), record.get("value"))
        except ValueError as error:
            log(failed=record["id"], error=str(error))
            failed.append(record["id"])
    return {"failed": failed}


@functions_framework.cloud_event
def tag_event(event: CloudEvent) -> None:
    check_signature(flask.request)
    partition, offset = event["id"].split("-")[-2:]
    log(received=[f"{partition}:{offset}"])

    # The framework answers an exception with status 500.
    tag(event.get("partitionkey"), int(offset), event.data)


def check_signature(request: flask.Request) -> None:
    try:
        WEBHOOK.verify(request.get_data(), dict(request.headers), json_parse=False)
    except WebhookVerificationError:
        flask.abort(401)


def tag(key: str | None, offset: int, product: Any) -> None:
    if not key or not isinstance(product, dict) or not isinstance(product.get("title"), str):
        raise ValueError("a product needs a key and a title")

    words = re.findall(r"\w+", product["title"].casefold())
    tags = sorted({TAGS[word] for word in words if word in TAGS})
    with contextlib.closing(sqlite3.connect(os.environ["DATABASE"], timeout=20)) as database, database:
        database.execute(SCHEMA)
        database.execute(UPSERT, (key, offset, ",".join(tags)))


def log(**fields: object) -> None:
    """Writes a line at once, so that the lines of threads do not mix."""
    os.write(1, (json.dumps(fields) + "\n").encode())
