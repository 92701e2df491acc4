"""Tags the shop's events, and writes them to the topic `tagged` under the same keys."""

import json
import os
import re
import sys
from datetime import UTC, datetime
from http.client import HTTPException
from typing import Any
from urllib.request import Request, urlopen

import flask
import functions_framework
from standardwebhooks import Webhook, WebhookVerificationError

WEBHOOK = Webhook(os.environ["WEBHOOK_SECRET"])
NODES = os.environ["NODES"].split(",")
TAGS = {"boots": "shoes", "sandals": "shoes", "shirt": "clothes", "scarf": "clothes", "cup": "kitchen"}


@functions_framework.http
def tag(request: flask.Request) -> str:
    try:
        batch = WEBHOOK.verify(request.get_data(), dict(request.headers))
    except WebhookVerificationError:
        flask.abort(401)

    records = []
    for record in batch["records"]:
        try:
            records.append({"key": record["key"], "value": tagged(record["key"], record["value"])})
        except (KeyError, TypeError, ValueError, OverflowError) as error:
            print(f"skipped record {record['id']}, which is not an event: {error!r:.200}", file=sys.stderr)

    # Only the answer 200 ends the node's attempts, so it has to come after the write.
    if records and not any(write(node, records) for node in NODES):
        flask.abort(503)
    return ""


def tagged(key: str | None, event: Any) -> dict[str, str]:
    if not key or event["kind"] not in ("view", "click"):
        raise ValueError("an event needs a key, and is a view or a click")

    text = event["text"][:200]
    tags = [TAGS[word.casefold()] for word in re.findall(r"\w+", text) if word.casefold() in TAGS]
    time = datetime.fromisoformat(event["time"]).astimezone(UTC)
    return {"kind": event["kind"], "text": text, "time": time.isoformat(), "tag": tags[0] if tags else "other"}


def write(node: str, records: list[dict[str, Any]]) -> bool:
    request = Request(f"{node}/v1/topics/tagged/records", json.dumps(records).encode(), {"Content-Type": "application/json"})
    try:
        with urlopen(request, timeout=8) as response:
            return response.status == 200
    except (OSError, HTTPException) as error:
        print(f"cannot write to {node}: {error}", file=sys.stderr)
        return False
