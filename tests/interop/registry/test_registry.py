"""Tests clients of Confluent's Schema Registry on three nodes with TLS and logins.

In each case of cases.py, every writer writes a record to a topic of its own, which validates it. Every reader then decodes that record
with the help of another node than the writer used, and so does the node itself.
"""

import contextlib
import dataclasses
import functools
import re
import shutil
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from tests.harness.check import Failure, expect
from tests.harness.programs import INTEROP
from tests.interop.registry import python_admin
from tests.interop.registry.cases import CLIENTS, Case, Job, all_cases
from tests.interop.registry.clients import Client, ExternalClient, Rejected
from tests.interop.registry.nodes import ADMIN, Nodes
from tests.interop.registry.python_client import Python

SHORT_CLIENTS = frozenset({"python", "kafkajs"})
SHORT_CASES = "avro|avro-lookup|avro-url-context|json|json-header-guid|protobuf|protobuf-lookup|protobuf-subject-context|protobuf-after-map"
# This user may log in, and nothing else.
GUEST = "guest"
ERRORS = Case("errors", "AVRO")
Clients = dict[str, Client]

pytestmark = pytest.mark.installs("tests/interop/install")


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


def prepare(nodes: Nodes, names: frozenset[str], cases: list[Case]) -> None:
    nodes.cluster.start()
    nodes.create([*names, GUEST], {case.topic(writer): case.context(writer) for case in [*cases, ERRORS] for writer in case.writers & names})
    for name in names:
        nodes.allow(name, "produce,consume", "topic:*", f"group:{name}")
    # It sets the level of compatibility of each subject that it creates.
    nodes.allow("kafkajs", "alter-configs", "topic:*")


@dataclasses.dataclass(frozen=True)
class Form:
    """The clients and cases of the short or the long form. All tests of a form share its nodes."""

    name: str
    clients: frozenset[str]
    case_pattern: str
    install_flags: tuple[str, ...]

    def cases(self) -> list[Case]:
        return [case for case in all_cases() if re.fullmatch(self.case_pattern, case.name)]

    def param(self, *values: object, name: str = "") -> Any:
        installs = pytest.mark.installs("tests/interop/registry/install", *self.install_flags)
        marks = [getattr(pytest.mark, self.name), installs]
        return pytest.param(self, *values, id=f"{self.name} {name}".strip(), marks=marks)


SHORT = Form("short", SHORT_CLIENTS, SHORT_CASES, ("--short",))
LONG = Form("long", CLIENTS, ".*", ())
FORMS = [SHORT, LONG]


def exchanges() -> Iterator[Any]:
    for form in FORMS:
        for number, case in enumerate(form.cases()):
            for node, writer in enumerate(sorted(case.writers & form.clients), number):
                yield form.param(case, writer, node, name=case.topic(writer))


class Setup(NamedTuple):
    nodes: Nodes
    clients: Clients


@pytest.fixture(scope="module")
def start(binary: str, request: pytest.FixtureRequest) -> Iterator[Callable[[Form], Setup]]:
    """Starts the nodes and clients of a form when its first test asks for them. Their folder stays after a failure."""
    root = Path(tempfile.mkdtemp(prefix="highwater-registry-"))
    failed_before = request.session.testsfailed

    @functools.cache
    def start_form(form: Form) -> Setup:
        patch.syspath_prepend(INTEROP / "registry/generated")
        folder = Path(tempfile.mkdtemp(prefix=f"{form.name}-", dir=root))
        nodes = Nodes(binary, folder)
        cleanup.callback(nodes.cluster.end)
        prepare(nodes, form.clients, form.cases())

        clients: Clients = {}
        for name in sorted(form.clients):
            clients[name] = Python(nodes) if name == "python" else ExternalClient(name, nodes, folder)
            cleanup.callback(clients[name].close)
        return Setup(nodes, clients)

    with pytest.MonkeyPatch.context() as patch, contextlib.ExitStack() as cleanup:
        yield start_form
    if request.session.testsfailed == failed_before:
        shutil.rmtree(root)
    else:
        print(f"files and logs are in {root}")


@pytest.fixture
def started(start: Callable[[Form], Setup], form: Form) -> Setup:
    return start(form)


@pytest.mark.parametrize(("form", "name"), [form.param(name, name=name) for form in FORMS for name in sorted(form.clients)])
def test_a_client_reports_errors(started: Setup, name: str) -> None:
    report_errors(started.nodes, name, started.clients[name])


@pytest.mark.parametrize("form", [form.param() for form in FORMS])
def test_the_command_line_explains_plain_bytes(started: Setup) -> None:
    produced = started.nodes.command("produce", ERRORS.topic("python"), input="plain bytes\n")
    assert produced.returncode != 0 and "it names no schema" in produced.stderr


@pytest.mark.parametrize("form", [form.param() for form in FORMS])
def test_administration_with_python(started: Setup) -> None:
    python_admin.administer(started.nodes)


@pytest.mark.parametrize("form", [LONG.param()])
def test_administration_with_franz_go(started: Setup) -> None:
    wrong = started.clients["franz-go"].ask("administer", ERRORS.job("franz-go", ADMIN, started.nodes.url(0)))
    assert not wrong, "\n".join(wrong)


@pytest.mark.parametrize(("form", "case", "writer", "node"), list(exchanges()))
def test_all_readers_decode_a_record(started: Setup, case: Case, writer: str, node: int) -> None:
    exchange(started.nodes, started.clients, case, writer, node)
