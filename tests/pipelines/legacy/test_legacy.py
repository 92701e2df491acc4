"""Changes a MariaDB table and a MongoDB collection under the tail scripts, kills scripts and broker, and compares the topics."""

import json
import os
import random
from datetime import datetime, timedelta
from pathlib import Path
from typing import Any

import pytest
from pymongo import MongoClient, ReplaceOne

from tests.harness.check import check, check_equal, check_page
from tests.harness.pipeline import INSTALLED, PYTHON, Pipeline, say
from tests.harness.ports import free_port
from tests.pipelines.mariadb_server import MariaDb

HERE = Path(__file__).resolve().parent
ROWS = 2000
TOPICS = ["orders", "products"]
# The test sets all times itself, so that ties and late commits do not depend on the speed of the host.
START = datetime(2024, 1, 1)


class Stores:
    """Makes the same changes to the table `orders` and the collection `products`."""

    def __init__(self, run: Pipeline) -> None:
        port = free_port()
        (run.folder / "mongodb").mkdir()
        listener = ["--bind_ip", "127.0.0.1", "--port", port, "--nounixsocket"]
        mongod = run.start("mongodb", INSTALLED / "mongodb/env/bin/mongod", "--dbpath", "mongodb", *listener)
        self.mariadb = MariaDb(run)
        self.sql = self.mariadb.cursor()
        self.sql.execute("CREATE TABLE orders (id INT PRIMARY KEY, note TEXT, price DECIMAL(20, 2), code BLOB, updated_at DATETIME)")
        for statement in (HERE / "mysql.sql").read_text().split(";")[:-1]:
            self.sql.execute(statement)
        run.wait_for("MongoDB", lambda: "Waiting for connections" in mongod.output())
        os.environ.update(MONGODB_URI=f"mongodb://127.0.0.1:{port}", MYSQL_PWD="change-me")
        client: MongoClient[dict[str, Any]] = run.cleanup.enter_context(MongoClient(os.environ["MONGODB_URI"]))
        self.products = client.shop.products
        self.products.create_index("updated_at")
        self.versions = 0
        self.expected: dict[str, dict[str, Any]] = {topic: {} for topic in TOPICS}

    def write(self, ids: list[int], second: int | None) -> None:
        changed = None if second is None else START + timedelta(seconds=second)
        text = changed.isoformat() if changed else None
        self.versions += len(ids)
        note, price = f'version {self.versions}: "Zoë\'s" 100% \\ 🙂\r\n', "123456789012345678.90"
        self.sql.executemany("REPLACE INTO orders VALUES (%s, %s, %s, %s, %s)", [(one, note, price, b"\xff\0", changed) for one in ids])
        document = {"details": {"notes": [note]}, "updated_at": changed}
        self.products.bulk_write([ReplaceOne({"_id": one}, document, upsert=True) for one in ids])
        for one in ids:
            self.expected["orders"][f'{{"id": {one}}}'] = {"id": one, "note": note, "price": price, "code": "/wA=", "updated_at": text}
            self.expected["products"][f'{{"_id": {one}}}'] = document | {"_id": one, "updated_at": text and {"$date": f"{text}Z"}}


def compare(run: Pipeline, stores: Stores, step: str) -> int:
    """Waits until each topic has each version, and checks the last record of each key. Returns the number of repeated records."""

    def complete(topic: str) -> list[dict[str, Any]]:
        records = [json.loads(line) for line in run.highwater("consume", topic, "-e").splitlines()]
        return records if len({record["value"] for record in records}) >= stores.versions else []

    repeated = 0
    for topic in TOPICS:
        records = run.wait_for(f"{stores.versions} versions in {topic} ({step})", lambda: complete(topic), seconds=60, interval=0.3)
        check_equal(topic, {record["key"]: json.loads(record["value"]) for record in records}, stores.expected[topic])
        repeated += len(records) - stores.versions
    say(f"{step}: {stores.versions} versions in each topic")
    return repeated


@pytest.mark.long
@pytest.mark.installs("tests/pipelines/legacy/install")
def test_the_topics_equal_their_sources(run: Pipeline) -> None:
    stores, chance = Stores(run), random.Random(1)
    stores.write(list(range(ROWS)), 0)
    stores.write([-1], None)
    tails = []
    scripts: list[list[object]] = [
        [HERE / "tail_mysql.py", "--host", "127.0.0.1", "--port", stores.mariadb.port, "--user", "tail"],
        [HERE / "tail_mongodb.py"],
    ]
    for topic, script in zip(TOPICS, scripts):
        run.highwater("topic", "create", topic, "-p", 3, "-c", "cleanup.policy=compact")
        tails.append(run.start(topic, PYTHON, *script, "-b", run.address, "shop", topic, topic, "--state", f"{topic}.json", "--every", 0.2))
    compare(run, stores, "the dump")

    def change(second: int) -> None:
        stores.write(chance.sample(range(ROWS * 2), 200), second)

    change(0)
    compare(run, stores, "changes in the same second as the dumped rows")
    change(1000)
    compare(run, stores, "later changes")
    stores.write([-2], 950)
    check(compare(run, stores, "a commit that is 50 s late") == 0, "rows were sent twice without a restart")

    run.broker.kill()
    printed = [len(one.output()) for one in tails]
    change(2000)
    stores.write([-3], 3000)
    run.wait_for("the scripts to miss the broker", lambda: all("waiting for" in one.output()[start:] for one, start in zip(tails, printed)))
    for one in tails:
        one.kill()
        one.start()
    run.broker.start()
    compare(run, stores, "killed the broker, then the scripts with unacknowledged rows")
    run.broker.kill()
    change(4000)
    run.broker.start()
    compare(run, stores, "killed the broker alone")
    stores.write([-4], 10**10)
    compare(run, stores, "a row with a date in 300 years")
    change(10**9)
    repeated = compare(run, stores, "changes before that date")
    check(repeated < ROWS, f"{repeated} records were repeated: a restart dumped everything again")

    for one in tails:
        one.kill()
        run.check_rejected("with --by", *one.command, "--by", "modified")
    run.check_rejected("belongs to shop.products", *tails[0].command, "--state", "products.json")
    mistyped = ["-b", run.address, "shop", "orders", "odrers", "--state", "odrers.json", "-X", "topic.metadata.propagation.max.ms=1000"]
    run.check_rejected("create it with cleanup.policy=compact", PYTHON, *scripts[0], *mistyped)
    run.check_rejected("MONGODB_URI is not valid", "env", "MONGODB_URI=mongodb://127.0.0.1:port", *tails[1].command)
    stores.products.insert_one({"picture": "x" * 2_000_000})
    run.check_rejected("max.message.bytes", *tails[1].command, "--state", "large.json", "-X", "message.max.bytes=5000000")
    check(not (run.folder / "large.json").exists(), "the position moved past a document that the broker rejected")
    stores.products.insert_one({"updated_at": "yesterday"})
    run.check_rejected("is not a date", *tails[1].command)
    check_page(HERE / "README.md", HERE / "mysql.sql")
    rows, documents = (len(stores.expected[topic]) for topic in TOPICS)
    say(f"{rows} rows and {documents} documents equal their topics; {2 * stores.versions} versions, 0 missing, {repeated} repeated")
