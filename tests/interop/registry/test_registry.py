"""Tests clients of Confluent's Schema Registry on three nodes with TLS and logins.

In each case of cases.py, every writer writes a record to a topic of its own, which validates it. Every reader then decodes that record
with the help of another node than the writer used, and so does the node itself.
"""

import argparse
import contextlib
import dataclasses
import functools
import re
import shutil
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import python_admin
from cases import CLIENTS, Case, Job, all_cases
from clients import Client, Process, Rejected
from nodes import ADMIN, Failure, Nodes
from python_client import Python

SHORT_CLIENTS = frozenset({"python", "kafkajs"})
SHORT_CASES = "avro|avro-lookup|avro-url-context|json|json-header-guid|protobuf|protobuf-lookup|protobuf-subject-context|protobuf-after-map"
# This user may log in, and nothing else.
GUEST = "guest"
ERRORS = Case("errors", "AVRO")
Clients = dict[str, Client]


def expect(what: str, found: Any, expected: Any) -> None:
    if found != expected:
        raise Failure(f"{what}: {found!r} instead of {expected!r}")


def exchange(nodes: Nodes, clients: Clients, case: Case, writer: str, node: int) -> None:
    job = case.job(writer, writer, nodes.url(node))
    if case.how in ("lookup", "latest"):
        nodes.register_text(case.job(writer, ADMIN, nodes.url(node + 1)))
    clients[writer].ask("write", job)

    for number, reader in enumerate(sorted(case.readers & clients.keys())):
        try:
            value = clients[reader].ask("read", case.job(writer, reader, nodes.url(node + 1 + number % 2)))
        except Rejected as error:
            raise Failure(f"{reader} cannot read the record: {error}") from error
        expect(f"{reader} reads", value, case.value)

    record = nodes.request(f"{nodes.url(node + 2)}/v1/topics/{job.topic}/partitions/0/records?as=schema")["records"][0]
    expect("the node decodes", record.get("value", record), case.value)
    if case.how != "derive":
        expect("the id of the text", nodes.register_text(job), record["value_schema"]["id"])


def expect_rejection(client: Client, job: Job, codes: set[int | None], text: str) -> None:
    try:
        client.ask("write", job)
    except Rejected as error:
        if error.code not in codes or text not in str(error):
            raise Failure(f"expected a code of {codes} and the text {text!r}, but got {error.code}: {error}") from error
    else:
        raise Failure(f"the record was written, and not rejected with {text!r}")


def report_errors(nodes: Nodes, name: str, client: Client) -> None:
    job = ERRORS.job(name, name, nodes.url(0))
    client.ask("write", job)

    incompatible = job.schema.replace('"tags"', '"labels"')
    expect_rejection(client, dataclasses.replace(job, url=nodes.url(1), schema=incompatible), {409}, "labels")
    expect_rejection(client, dataclasses.replace(job, user=GUEST), {403 if name == "kafkajs" else 40301}, GUEST)
    # Each client has a text of its own for INVALID_RECORD.
    expect_rejection(client, dataclasses.replace(job, how="plain", value="plain"), {None, 0}, "validat")


def explain_plain_bytes(nodes: Nodes) -> None:
    produced = nodes.command("produce", ERRORS.topic("python"), input="plain bytes\n")
    if produced.returncode == 0 or "it names no schema" not in produced.stderr:
        raise Failure(f"`highwater produce` ends with status {produced.returncode}: {produced.stderr}")


def administer_with_franz(nodes: Nodes, client: Client) -> None:
    if wrong := client.ask("administer", ERRORS.job("franz-go", ADMIN, nodes.url(0))):
        raise Failure("\n    ".join(wrong))


def all_tests(nodes: Nodes, clients: Clients, cases: list[Case]) -> Iterator[tuple[str, Callable[[], None]]]:
    for name, client in clients.items():
        yield f"errors of {name}", functools.partial(report_errors, nodes, name, client)
    yield "errors of the command line", functools.partial(explain_plain_bytes, nodes)
    yield "administration with python", functools.partial(python_admin.administer, nodes)
    if "franz-go" in clients:
        yield "administration with franz-go", functools.partial(administer_with_franz, nodes, clients["franz-go"])
    for number, case in enumerate(cases):
        for node, writer in enumerate(sorted(case.writers & clients.keys()), number):
            yield case.topic(writer), functools.partial(exchange, nodes, clients, case, writer, node)


def prepare(nodes: Nodes, names: frozenset[str], cases: list[Case]) -> None:
    nodes.cluster.start()
    nodes.create([*names, GUEST], {case.topic(writer): case.context(writer) for case in [*cases, ERRORS] for writer in case.writers & names})
    for name in names:
        nodes.allow(name, "produce,consume", "topic:*", f"group:{name}")
    # It sets the level of compatibility of each subject that it creates.
    nodes.allow("kafkajs", "alter-configs", "topic:*")


def passes(label: str, test: Callable[[], None]) -> bool:
    try:
        test()
    except Exception as failure:  # Clients raise errors of many types.
        print(f"{label}: FAILED: {type(failure).__name__}: {failure}", flush=True)
        return False
    print(f"{label}: passed", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--binary", required=True)
    parser.add_argument("--only", default="", metavar="PATTERN", help="do only the tests whose name matches")
    parser.add_argument("--short", action="store_true", help="use only Python and KafkaJS, and some of the cases")
    given = parser.parse_args()
    names = SHORT_CLIENTS if given.short else CLIENTS
    cases = [case for case in all_cases() if not given.short or re.fullmatch(SHORT_CASES, case.name)]
    cases = [case for case in cases if any(re.search(given.only, case.topic(writer)) for writer in case.writers)]

    folder = Path(tempfile.mkdtemp(prefix="highwater-registry-"))
    with contextlib.ExitStack() as cleanup:
        nodes = Nodes(given.binary, folder)
        cleanup.callback(nodes.cluster.end)
        prepare(nodes, names, cases)

        clients: Clients = {}
        for name in sorted(names):
            clients[name] = Python(nodes) if name == "python" else Process(name, nodes, folder)
            cleanup.callback(clients[name].close)
        passed = [passes(label, test) for label, test in all_tests(nodes, clients, cases) if re.search(given.only, label)]

    if not passed or not all(passed):
        print(f"{passed.count(True)} passed, {passed.count(False)} failed; files and logs are in {folder}")
        return 1
    shutil.rmtree(folder)
    print(f"{len(names)} clients, {len(cases)} cases: {len(passed)} tests passed")
    return 0


if __name__ == "__main__":
    sys.exit(main())
