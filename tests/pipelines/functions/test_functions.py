"""Pushes product records to two functions, kills the functions and a leader meanwhile, and follows each record."""

import contextlib
import http.client
import json
import os
import sqlite3
from collections import defaultdict
from pathlib import Path
from typing import Any

import pytest

from tests.harness.check import check, check_equal, check_page
from tests.harness.pipeline import INSTALLED, Pipeline, say
from tests.harness.ports import free_port

HERE = Path(__file__).resolve().parent
PYTHON = INSTALLED / "functions/bin/python3"
PRODUCTS = 151
RECORDS_PER_STEP = 500
FAILS_EVERY = 100
# Titles, and the tags that they must get.
TITLES = {"Wool boots": "shoes,warm", "LINEN shirt": "light", "Größe 42: sandals, 東京": "shoes", "A plain cup": ""}
RETRIES = ["retry.max=3", "retry.min_ms=100", "retry.max_ms=1000"]
Record = dict[str, Any]


class Function:
    """A function of main.py, with its subscription, its database and its dead letters."""

    def __init__(self, run: Pipeline, target: str, *settings: str) -> None:
        self.run, self.name, self.port = run, target.replace("_", "-"), free_port()
        self.database, self.letter_topic = run.folder / f"{self.name}.db", f"{self.name}.failed"
        options = [word for setting in [*settings, *RETRIES] for word in ("--set", setting)]
        places = ["--topic", "products", "--url", f"http://127.0.0.1:{self.port}/", "--dead-letter", self.letter_topic]
        secret = json.loads(run.highwater("subscription", "create", self.name, *places, *options, "--json"))["secret"]

        command = [PYTHON, "-m", "functions_framework", "--source", HERE / "main.py", "--target", target]
        environment = dict(os.environ, WEBHOOK_SECRET=secret, DATABASE=str(self.database), PYTHONDONTWRITEBYTECODE="1")
        self.process = run.start(self.name, *command, "--host", "127.0.0.1", "--port", self.port, env=environment)

    def arrivals(self) -> list[str]:
        """Returns the ids of the records that it has received, in their order."""
        lines = [line for line in self.process.output().splitlines() if line.startswith('{"received"') and line.endswith("}")]
        return [record_id for line in lines for record_id in json.loads(line)["received"]]

    def letters(self) -> dict[str, Record]:
        """Returns the dead letters by the ids of their records."""
        letters = {}
        for letter in read(self.run, self.letter_topic):
            headers = {header["key"].removeprefix("__dlq.errors."): header["value"] for header in letter["headers"]}
            letters[f"{headers['partition']}:{headers['offset']}"] = letter | {"reason": headers["message"]}
        return letters

    def lag(self) -> int | None:
        return json.loads(self.run.highwater("subscription", "describe", self.name, "--json"))["lag"]

    def tags(self) -> dict[str, tuple[int, str]]:
        with contextlib.closing(sqlite3.connect(self.database)) as database:
            return {product: (offset, tags) for product, offset, tags in database.execute("SELECT * FROM tags")}


def read(run: Pipeline, topic: str) -> list[Record]:
    return [json.loads(line) for line in run.highwater("consume", topic, "--exit", "--output", "json").splitlines()]


def write(run: Pipeline, step: int) -> None:
    lines = []
    for number in range(step * RECORDS_PER_STEP, (step + 1) * RECORDS_PER_STEP):
        title = None if number % FAILS_EVERY == 17 else list(TITLES)[number % len(TITLES)]
        lines.append(json.dumps({"key": f"product-{number % PRODUCTS}", "value": {"title": title, "version": number}}))
    run.highwater("produce", "products", "--input", "json", input="\n".join(lines))


def write_until_busy(run: Pipeline, step: int, functions: list[Function]) -> None:
    before = [len(function.arrivals()) for function in functions]
    write(run, step)
    run.wait_for("both functions to be at work", lambda: all(len(one.arrivals()) > count for one, count in zip(functions, before)), 120, 0.01)


def check_forgery_is_rejected(function: Function) -> None:
    event = {"ce-specversion": "1.0", "ce-id": "0:0", "ce-source": "/topics/products/0", "ce-type": "highwater.record"}
    unsigned = event | {"content-type": "application/json"}
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", function.port, timeout=60)) as connection:
        connection.request("POST", "/", '{"records":[]}', unsigned)
        status = connection.getresponse().status
    check(status == 401, f"{function.name} answered a request without a signature with {status}")


def check_function(function: Function, records: dict[str, Record]) -> str:
    arrivals, letters = function.arrivals(), function.letters()
    first_arrivals, written = defaultdict(list), defaultdict(list)
    for record_id in dict.fromkeys(arrivals):
        first_arrivals[records[record_id]["key"]].append(records[record_id]["offset"])
    for record in records.values():
        written[record["key"]].append(record["offset"])
    check_equal(f"offsets of each key, as they first arrived at {function.name}", first_arrivals, written)

    titles = {record_id: json.loads(record["value"])["title"] for record_id, record in records.items()}
    failing = {record_id: (records[record_id]["key"], records[record_id]["value"]) for record_id, title in titles.items() if title is None}
    check_equal(f"dead letters of {function.name}", {record_id: (one["key"], one["value"]) for record_id, one in letters.items()}, failing)
    check(all(letter["reason"] for letter in letters.values()), f"a dead letter of {function.name} does not say why it failed")

    newest = {record["key"]: (record["offset"], TITLES[titles[record_id]]) for record_id, record in records.items() if record_id not in failing}
    check_equal(f"tags of {function.name}", function.tags(), newest)
    check_forgery_is_rejected(function)
    return f"{function.name}: {len(records) - len(letters)} done, {len(letters)} dead letters, {len(arrivals) - len(records)} repeated"


@pytest.mark.short
@pytest.mark.installs("tests/pipelines/functions/install")
def test_each_record_is_done_or_a_dead_letter(binary: str, folder: Path, cleanup: contextlib.ExitStack) -> None:
    run = Pipeline(binary, folder, cleanup, "push.allow=127.0.0.1/32:*", nodes=3)
    assert run.cluster
    run.highwater("topic", "create", "products", "-p", 3)
    functions = [Function(run, "tag_batch", "partial=true"), Function(run, "tag_event", "format=cloudevents")]

    write_until_busy(run, 0, functions)
    say("killing both functions")
    for function in functions:
        function.process.kill()
    write(run, 1)
    for function in functions:
        function.process.start()

    leader = json.loads(run.highwater("topic", "describe", "products", "--json"))["partitions"][0]["leader"]
    write_until_busy(run, 2, functions)
    say(f"killing node {leader}, which leads partition 0")
    run.cluster.kill(leader)
    write_until_busy(run, 3, functions)
    run.cluster.start()
    run.highwater("cluster", "health", "--wait", 60)

    records = {f"{record['partition']}:{record['offset']}": record for record in read(run, "products")}
    check(len(records) == 4 * RECORDS_PER_STEP, f"the topic has {len(records)} records")
    for function in functions:
        run.wait_for(f"the lag of {function.name} to be 0", lambda: function.lag() == 0, interval=0.5)
        say(f"{function.name} has no lag")

    results = [check_function(function, records) for function in functions]
    check_page(HERE / "README.md", HERE / "main.py")
    say(f"{len(records)} records, each key in order; {'; '.join(results)}")
