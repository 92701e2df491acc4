"""Changes tables of PostgreSQL and MariaDB under Debezium, kills worker, broker and mirror, and compares topics and copy."""

import json
import os
import random
import shutil
import signal
import urllib.request
from datetime import date
from decimal import Decimal
from pathlib import Path
from typing import Any

import psycopg2
import pytest
import topics

from tests.harness.check import check, check_equal, check_page
from tests.harness.pipeline import DUCKDB, INSTALLED, PYTHON, Pipeline, configured, debian_environment, say
from tests.harness.ports import free_port
from tests.harness.programs import JAVA
from tests.pipelines.mariadb_server import MariaDb

HERE = Path(__file__).resolve().parent
TABLES = ["customers", "orders"]
NOTES = [None, "", 'Zoë\'s "🙂"; DROP TABLE orders; \\ 100%\r\n', "plain"]


class Table:
    """A source table. Each write has a new version number, which identifies its change record."""

    def __init__(self, sql: Any, prefix: str, name: str, binary: str, timestamp: str) -> None:
        self.sql, self.name, self.topic = sql, name, f"{prefix}.{name}"
        self.random = random.Random(self.topic)
        self.versions: dict[int, int] = {}
        self.changes: list[tuple[str, int | None]] = []
        columns = f"note VARCHAR(9000) DEFAULT 'none', price DECIMAL(20, 2), code {binary}, due DATE, seen {timestamp}(6)"
        sql.execute(f"CREATE TABLE {name} (id INT PRIMARY KEY, version INT, {columns})")
        for key in range(200):
            self.insert(key, "r")

    def new_version(self, key: int, operation: str) -> int:
        self.versions[key] = len(self.changes)
        self.changes.append((operation, self.versions[key]))
        return self.versions[key]

    def insert(self, key: int, operation: str = "c") -> None:
        # PostgreSQL stores a long value outside its row.
        note = self.random.randbytes(4000).hex() if key % 50 == 0 else self.random.choice(NOTES)
        values = note, Decimal(self.random.randrange(10**19)).scaleb(-2), self.random.randbytes(4), "1969-07-20", "2024-02-29 12:00:00.000001"
        statement = f"INSERT INTO {self.name} (id, version, note, price, code, due, seen) VALUES (%s, %s, %s, %s, %s, %s, %s)"
        self.sql.execute(statement, (key, self.new_version(key, operation), *values))

    def change(self, count: int) -> None:
        for statement in "BEGIN", f"UPDATE {self.name} SET version = -1 WHERE id < 10", "ROLLBACK", "BEGIN":
            self.sql.execute(statement)
        for _ in range(count):
            key = self.random.randrange(400)
            if key not in self.versions:
                self.insert(key)
            elif self.random.random() < 0.7:
                self.sql.execute(f"UPDATE {self.name} SET version = %s, price = -price WHERE id = %s", (self.new_version(key, "u"), key))
            else:
                self.sql.execute(f"DELETE FROM {self.name} WHERE id = %s", (key,))
                self.changes.append(("d", self.versions.pop(key)))
        self.sql.execute("COMMIT")

    def change_key_and_schema(self) -> None:
        key = min(self.versions)
        self.changes.append(("d", self.versions.pop(key)))
        self.sql.execute(f"ALTER TABLE {self.name} ADD country TEXT")
        is_postgresql = self.topic.startswith("postgresql")
        self.sql.execute(f"ALTER TABLE {self.name} " + ("ALTER id TYPE BIGINT" if is_postgresql else "MODIFY id BIGINT"))
        self.sql.execute(f"UPDATE {self.name} SET id = -1, country = 'NZ', version = %s WHERE id = %s", (self.new_version(-1, "c"), key))

    def truncate(self) -> None:
        self.sql.execute(f"TRUNCATE TABLE {self.name}")
        self.versions.clear()
        self.changes.append(("t", None))

    def rows(self) -> dict[int, tuple[object, ...]]:
        self.sql.execute(f"SELECT * FROM {self.name}")
        return {row[0]: tuple(map(as_in_sqlite, row)) for row in self.sql.fetchall()}


def as_in_sqlite(value: object) -> object:
    if isinstance(value, memoryview):
        return bytes(value)
    return str(value) if isinstance(value, Decimal | date) else value


class Worker:
    def __init__(self, run: Pipeline, exactly_once: bool) -> None:
        self.url = f"http://127.0.0.1:{free_port()}"
        self.http = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        replacements = {"127.0.0.1:9092": run.address, "http://127.0.0.1:8083": self.url, "target/pipelines": INSTALLED}
        properties = run.folder / "worker.properties"
        properties.write_text(configured(HERE / properties.name, replacements) + ("exactly.once.source.support=enabled\n" if exactly_once else ""))
        flags = ["-Xmx512m", f"-Djava.io.tmpdir={run.folder}", "-Dorg.slf4j.simpleLogger.showDateTime=true", "-cp", INSTALLED / "connect/*"]
        self.process = run.start("worker", *JAVA, *flags, "org.apache.kafka.connect.cli.ConnectDistributed", properties)

    def request(self, path: str, body: bytes | None = None) -> Any:
        """Returns the worker's answer, or an empty one while it starts or rebalances."""
        request = urllib.request.Request(self.url + path, body, {"Content-Type": "application/json"}, method="PUT" if body else "GET")
        try:
            with self.http.open(request, timeout=60) as answer:
                return json.load(answer)
        except urllib.request.HTTPError as error:
            check(error.code != 400, f"the worker rejected {path}: {error.read().decode()}")
        except OSError:
            pass
        return {}

    def check_tasks(self) -> None:
        for name, connector in self.request("/connectors?expand=status").items():
            for task in connector["status"]["connector"], *connector["status"]["tasks"]:
                check(task["state"] != "FAILED", f"the connector {name} failed: {task.get('trace')}")

    def is_past_snapshot(self, name: str) -> bool:
        return any("snapshot" not in one["offset"] for one in self.request(f"/connectors/{name}/offsets").get("offsets", []))


def start_postgresql(run: Pipeline, port: int) -> Any:
    """Returns a cursor in the empty database `shop`."""
    root, home = INSTALLED / "postgresql", run.folder / "postgresql"
    home.mkdir(mode=0o700)
    options: dict[str, Any] = {}
    if os.geteuid() == 0:
        # PostgreSQL does not run as root, and another user may be unable to read root's checkout.
        root = shutil.copytree(root, home / "root", symlinks=True, ignore=shutil.ignore_patterns("bitcode", "locale", "libLLVM*", "man"))
        run.folder.chmod(0o711)
        run.call("chown", "-R", "nobody", home)
        options = {"user": "nobody", "group": "nogroup", "extra_groups": []}
    options["env"] = debian_environment(root)
    programs, data = root / "usr/lib/postgresql/15/bin", home / "data"
    run.call(programs / "initdb", data, "-U", "postgres", "-E", "UTF8", "--no-locale", "--no-sync", "--auth-host=scram-sha-256", **options)
    (data / "postgresql.conf").write_text((HERE / "postgresql.conf").read_text())
    server = run.start("postgresql", programs / "postgres", "-D", data, "-h", "127.0.0.1", "-p", port, "-k", home, "--jit=off", **options)
    # SIGKILL would leave its children and its shared memory behind.
    run.cleanup.callback(server.stop, signal.SIGQUIT)
    run.wait_for("PostgreSQL", lambda: "ready to accept connections" in server.output())

    def cursor(database: str) -> Any:
        connection = psycopg2.connect(host=str(home), port=port, user="postgres", dbname=database)
        connection.autocommit = True
        return connection.cursor()

    cursor("postgres").execute("CREATE DATABASE shop")
    return cursor("shop")


def start_sources(run: Pipeline, worker: Worker) -> list[Table]:
    port, mariadb = free_port(), MariaDb(run, (HERE / "mariadb.cnf").read_text())
    sources: list[tuple[str, Any, str, tuple[str, str], dict[str, object]]] = [
        ("postgresql", start_postgresql(run, port), "public", ("BYTEA", "TIMESTAMP"), {"5432": port}),
        ("mariadb", mariadb.cursor(), "shop", ("BLOB", "DATETIME"), {"3306": mariadb.port, "127.0.0.1:9092": run.address}),
    ]
    tables = []
    for name, sql, schema, types, addresses in sources:
        tables += [Table(sql, f"{name}.{schema}", table, *types) for table in TABLES]
        for statement in (HERE / f"{name}.sql").read_text().split(";")[:-1]:
            sql.execute(statement)
        connector = configured(HERE / f"{name}.json", addresses).encode()
        run.wait_for(f"the worker to accept {name}.json", lambda: worker.request(f"/connectors/{name}/config", connector), interval=0.5)
        say(f"created the connector {name}")
    return tables


def check_topic(run: Pipeline, table: Table) -> int:
    """Checks that the topic has each change in order, and returns the number of repeated ones."""
    batches = topics.follow(topics.parser(None).parse_args(["-b", run.address]), [table.topic], {}, until_end=True)
    payloads = [json.loads(record.value)["payload"] for records in batches for record in records if record.value]
    changes = [(one["op"], (one["after"] or one["before"] or {}).get("version")) for one in payloads]
    check_equal(f"changes in {table.topic}", dict(enumerate(dict.fromkeys(changes))), dict(enumerate(table.changes)))
    return len(changes) - len(table.changes)


def check_join(run: Pipeline, left: Table, right: Table) -> int:
    """Compares a join in `highwater sql` with the same one in the database, and returns the number of cells. `left` has an archive."""
    names = ["id", "version", "note", "price", "code", "due", "seen", "country"]
    columns = ", ".join(f"{side}.{name} AS {side}_{name}" for side in "ab" for name in names)
    join = f"SELECT {columns} FROM {{}} a JOIN {{}} b ON a.id = b.id"
    left.sql.execute(join.format(left.name, right.name))
    rows = [map(as_in_sqlite, row) for row in left.sql.fetchall()]
    expected = [[cell.hex().upper() if isinstance(cell, bytes) else cell for cell in row] for row in rows]

    of_views = join.format(f'"{left.topic}_current"', f'"{right.topic}_current"')
    query = f"SELECT * REPLACE (hex(a_code) AS a_code, hex(b_code) AS b_code) FROM ({of_views})"
    printed = run.highwater("sql", left.topic, right.topic, "--archive", left.topic, "--json", "-c", query)
    found = [list(json.loads(line).values()) for line in printed.splitlines() if line]
    check(expected and len(found) == len(expected), f"the join has {len(found)} rows, and {len(expected)} in the database")
    check_equal(f"the join of {left.topic}", {row[0]: row for row in found}, {row[0]: row for row in expected})
    return sum(map(len, found))


@pytest.mark.long
@pytest.mark.installs("tests/pipelines/databases/install")
@pytest.mark.parametrize("exactly_once", [False, True], ids=["at-least-once", "exactly-once"])
def test_the_copy_equals_the_tables(run: Pipeline, exactly_once: bool) -> None:
    os.environ["HIGHWATER_DUCKDB"] = str(DUCKDB)
    worker = Worker(run, exactly_once)
    tables = start_sources(run, worker)
    copy = topics.open_database(str(run.folder / "copy.db"))
    mirror = run.start("mirror", PYTHON, HERE / "mirror.py", "-b", run.address, "copy.db", *(table.topic for table in tables))

    def caught_up(table: Table) -> bool:
        worker.check_tasks()
        return (table.topic, 0) in topics.stored_offsets(copy) and dict(copy.execute(f'SELECT id, version FROM "{table.topic}"')) == table.versions

    def compare(step: str) -> None:
        for table in tables:
            run.wait_for(f"the copy of {table.topic} ({step})", lambda: caught_up(table), interval=0.5)
            check_equal(f"rows of {table.topic}", {row[0]: row for row in copy.execute(f'SELECT * FROM "{table.topic}"')}, table.rows())
        say(f"{step}: the copy equals all {len(tables)} tables")

    def change() -> None:
        for table in tables * 5:
            table.change(20)

    compare("the snapshot")
    for table in tables[::2]:
        run.highwater("archive", table.topic, "--to", table.topic, "--format", "json", "--exit")
    tables[0].truncate()
    tables[-1].truncate()
    change()
    for table in tables:
        table.change_key_and_schema()
    compare("inserts, updates, deletes, a truncation, a new column and a changed key")
    run.wait_for("stored positions", lambda: worker.is_past_snapshot("postgresql") and worker.is_past_snapshot("mariadb"), interval=0.5)
    for name, victim in ("broker", run.broker), ("worker", worker.process), ("mirror", mirror):
        before = topics.stored_offsets(copy)
        change()
        run.wait_for("the first of these changes", lambda: topics.stored_offsets(copy) != before, interval=0.01)
        victim.kill()
        change()
        victim.start()
        compare(f"killed the {name}")

    cells = check_join(run, *tables[:2]) + check_join(run, *tables[2:])
    say(f"a join in highwater sql equals that of each database in all {cells} cells")
    repeated = sum(check_topic(run, table) for table in tables)
    check(not (exactly_once and repeated), f"{repeated} changes were repeated")
    run.check_rejected("is not a change record", PYTHON, HERE / "mirror.py", "-b", run.address, "other.db", "connect-status")
    check_page(HERE / "README.md", HERE / "worker.properties", *HERE.glob("postgresql.*"), *HERE.glob("mariadb.*"))
    rows, changes = sum(len(table.versions) for table in tables), sum(len(table.changes) for table in tables)
    say(f"{rows} rows of {len(tables)} tables equal their copy; {changes} changes in order, 0 missing, {repeated} repeated")
