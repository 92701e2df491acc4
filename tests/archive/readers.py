"""Writes numbered records, and reads tables with DuckDB and with pyiceberg."""

import json
import subprocess
import time
from collections import Counter
from typing import Any

from pyiceberg.table import StaticTable, Table

from tests.archive.servers import KEY, REGION, S3_ENDPOINT, SECRET
from tests.harness.check import check, check_equal
from tests.harness.pipeline import Pipeline, say
from tests.harness.process import Process

S3_PROPERTIES = {"s3.endpoint": S3_ENDPOINT, "s3.access-key-id": KEY, "s3.secret-access-key": SECRET, "s3.region": REGION}
S3_SECRET = (
    f"create secret (type s3, key_id '{KEY}', secret '{SECRET}', region '{REGION}', "
    f"endpoint '{S3_ENDPOINT.removeprefix('http://')}', url_style 'path', use_ssl false)"
)
DAY_MS = 86_400_000


def produce(run: Pipeline, topic: str, numbers: range, days: int = 1) -> None:
    """Writes the value {"id": N} for each number, with timestamps in turn on today and the days before."""
    now = int(time.time() * 1000)
    records = ({"key": str(number), "value": {"id": number}, "timestamp": now - number % days * DAY_MS} for number in numbers)
    run.highwater("produce", topic, "--input", "json", "--yes", input="\n".join(map(json.dumps, records)))


def start_archiver(run: Pipeline, name: str, *arguments: object) -> Process:
    return run.start(name, run.binary, "archive", *arguments, "-b", run.address, "--json")


def commits(archiver: Process) -> list[dict[str, Any]]:
    lines = archiver.output().splitlines(keepends=True)
    events = [json.loads(line) for line in lines if line.startswith("{") and line.endswith("}\n")]
    return [event for event in events if event["event"] == "commit"]


def archived(*archivers: Process) -> int:
    """Returns the sum of the offsets that the furthest archiver has committed."""
    return max((sum(commit["offsets"].values()) for archiver in archivers for commit in commits(archiver)[-1:]), default=0)


def load(location: object) -> Table:
    """Loads a table without a catalog, by its version-hint.text."""
    return StaticTable.from_metadata(str(location), S3_PROPERTIES)


def duckdb_rows(table: Table, columns: str) -> list[dict[str, Any]]:
    secret = f"{S3_SECRET}; " if table.metadata_location.startswith("s3:") else ""
    query = f"select to_json(one) from (select {columns} from iceberg_scan('{table.metadata_location}')) one"
    done = subprocess.run(["duckdb", "-list", "-noheader", "-c", secret + query], capture_output=True, text=True)
    check(done.returncode == 0, f"DuckDB fails: {done.stderr}")
    return [json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")]


def rows_by_reader(table: Table, *columns: str) -> dict[str, list[dict[str, Any]]]:
    pyiceberg = table.scan(selected_fields=columns).to_arrow().to_pylist()
    return {"DuckDB": duckdb_rows(table, ", ".join(columns)), "pyiceberg": pyiceberg}


def check_each_once(table: Table, numbers: range) -> None:
    """Checks that both readers find each number in the column `id` once, and nothing else."""
    for reader, rows in rows_by_reader(table, "id", "kafka_partition", "kafka_offset").items():
        check_equal(f"the rows of each id in {reader}", Counter(row["id"] for row in rows), dict.fromkeys(numbers, 1))
        positions = {(row["kafka_partition"], row["kafka_offset"]) for row in rows}
        check(len(positions) == len(rows), f"{reader} finds an offset twice")
        say(f"{reader} finds each of {len(rows)} records once")
