"""Runs Apache Kafka's kafka-share-groups.sh with each of its commands."""

import subprocess

from tests.harness.check import Failure
from tests.harness.programs import INTEROP, JAVA
from tests.interop.share.group import PARTITIONS, Group
from tests.interop.share.workers import DEADLINE_S

RECORDS = 4


def run(group: Group, *arguments: str) -> str:
    tool = "org.apache.kafka.tools.consumer.group.ShareGroupCommand"
    command = [*JAVA, "-Xmx128m", "-cp", f"{INTEROP}/tools/*", tool, "--bootstrap-server", group.bootstrap]
    done = subprocess.run([*command, *arguments], capture_output=True, text=True, timeout=DEADLINE_S)
    return done.stdout + done.stderr


def expect_text(group: Group, text: str, *arguments: str) -> None:
    if text not in (printed := run(group, *arguments)):
        raise Failure(f"kafka-share-groups.sh {' '.join(arguments)}: expected {text!r}, got:\n{printed}")


def expect_rows(group: Group, columns: list[str], expected: list[list[object]], *arguments: str) -> None:
    """Checks these columns of the group's rows in the printed table. Columns are found by their position in the line."""
    printed = run(group, *arguments)
    header = next((line for line in printed.splitlines() if line.startswith("GROUP ")), "")
    rows = [line for line in printed.splitlines() if line.startswith(f"{group.name} ")]
    found = sorted([row[f" {header} ".find(f" {column} ") :].split()[0] for column in columns] for row in rows)
    if found != [list(map(str, row)) for row in expected]:
        raise Failure(f"kafka-share-groups.sh {' '.join(arguments)}: expected {columns} to be {expected}, got:\n{printed}")


def try_commands(group: Group) -> None:
    named, partitions = ("--group", group.name), range(PARTITIONS)
    offsets = ["PARTITION", "START-OFFSET", "LAG"]
    reset = ("--reset-offsets", *named, "--topic", group.name, "--execute")

    for number in range(RECORDS * PARTITIONS):
        group.write(number, "accept")
    group.stop_writing()
    worker = group.join("franz-go")
    group.wait_for("all records to be confirmed", lambda: sum(bool(one.confirmed) for one in worker.deliveries) == len(group.written))

    expect_rows(group, ["STATE"], [["Stable"]], "--list", "--state")
    expect_rows(group, ["STATE", "#MEMBERS"], [["Stable", 1]], "--describe", *named, "--state")
    expect_rows(group, ["#PARTITIONS", "ASSIGNMENT"], [[PARTITIONS, f"{group.name}:0,1,2"]], "--describe", *named, "--members")
    expect_rows(group, offsets, [[partition, RECORDS, 0] for partition in partitions], "--describe", *named, "--offsets")
    expect_text(group, "not empty", *reset, "--to-earliest")
    group.leave_all()

    expect_rows(group, ["PARTITION", "NEW-OFFSET"], [[partition, 0] for partition in partitions], *reset, "--to-earliest")
    expect_rows(group, offsets, [[partition, 0, RECORDS] for partition in partitions], "--describe", *named, "--offsets")
    worker = group.join("franz-go")
    group.wait_for("all records to come again", lambda: {one.position for one in worker.deliveries} == set(group.written))
    group.leave_all()

    expect_text(group, "Successful", "--delete-offsets", *named, "--topic", group.name)
    expect_rows(group, offsets, [], "--describe", *named, "--offsets")
    expect_text(group, "was successful", "--delete", *named)
    expect_rows(group, ["STATE"], [], "--list", "--state")
