"""Checks for each file, with protoc and Python's runtime as the oracles:

1. The text and protoc's descriptor print the same, with references of either form. Printed text prints as itself.
2. The stored text compiles to the descriptor of the original, and the serialized form is that descriptor.
3. The normalized text compiles, and gives each message the position that it had.
4. Records decode to Python's JSON, and that JSON encodes to the same message.
"""

import base64
import json
import struct
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from importlib.resources import files
from pathlib import Path
from random import Random
from typing import Any

import pytest
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

from tests.harness.programs import DEBUG_BUILD, build_our_clients
from tests.oracles.protobuf import records
from tests.oracles.protobuf.generate import Generator

FILES = Path(__file__).parent / "files"
# The first has google/protobuf, and the second google/type.
INCLUDES = [Path(str(files("grpc_tools"))) / "_proto", Path(str(files("grpc_tools"))).parent]
BUILT_IN = ("google/protobuf/", "google/type/")
ALWAYS = ["google/protobuf/descriptor.proto", "google/protobuf/timestamp.proto"]
BATCH = 20


class Difference(Exception):
    pass


def check_same(what: str, ours: object, theirs: object) -> None:
    if ours != theirs:
        left, right = (json.dumps(value, sort_keys=True, default=str) for value in (ours, theirs))
        start = max(0, next((at for at, (a, b) in enumerate(zip(left, right)) if a != b), len(left)) - 150)
        raise Difference(f"{what}\n  ours:   {left[start : start + 300]}\n  theirs: {right[start : start + 300]}")


def compile_files(texts: dict[str, str], folders: list[Path]) -> dict[str, Any]:
    """Returns the descriptors of the files and their imports, each after those that it imports."""
    with tempfile.TemporaryDirectory() as folder:
        for name, text in texts.items():
            (Path(folder) / name).parent.mkdir(parents=True, exist_ok=True)
            (Path(folder) / name).write_bytes(text.encode())
        includes = [f"-I{path}" for path in [folder, *folders, *INCLUDES]]
        command = [sys.executable, "-c", "import sys; from grpc_tools import protoc; sys.exit(protoc.main(sys.argv))"]
        run = subprocess.run([*command, *includes, "--include_imports", f"-o{folder}/set", *texts, *ALWAYS], capture_output=True, text=True)
        if run.returncode != 0:
            raise Difference("protoc: " + "\n".join(line for line in run.stderr.splitlines() if "warning" not in line)[:1000])
        return {file.name: file for file in descriptor_pb2.FileDescriptorSet.FromString((Path(folder) / "set").read_bytes()).file}


def meaning(value: Any) -> Any:
    """Takes out of a descriptor as JSON what means nothing: empty options, and the spelling of a default."""
    if isinstance(value, list):
        return [meaning(item) for item in value]
    if not isinstance(value, dict):
        return value
    if "defaultValue" in value and value.get("type") in ("TYPE_FLOAT", "TYPE_DOUBLE"):
        number = float(value["defaultValue"])
        value["defaultValue"] = repr(number) if value["type"] == "TYPE_DOUBLE" else struct.pack("f", number).hex()
    if "defaultValue" in value and value.get("type") == "TYPE_BYTES":
        value["defaultValue"] = value["defaultValue"].encode().decode("unicode_escape")
    return {key: meaning(item) for key, item in value.items() if (key, item) != ("options", {})}


def positions(messages: Any) -> list[object]:
    return [None if message.options.map_entry else (message.name, positions(message.nested_type)) for message in messages]


def all_messages(messages: Any) -> Iterator[Any]:
    for message in messages:
        if not message.GetOptions().map_entry:
            yield message
            yield from all_messages(message.nested_types)


class Batch:
    """Files that protoc can compile together."""

    def __init__(self, program: Any, texts: dict[str, str], folders: list[Path]) -> None:
        self.program, self.texts, self.folders = program, texts, folders
        self.descriptors = compile_files(texts, folders)
        self.pool = descriptor_pool.DescriptorPool()
        for descriptor in self.descriptors.values():
            self.pool.Add(descriptor)

    def check(self, random: Random, counts: Counter[str]) -> Iterator[str]:
        answers = {}
        for name in self.texts:
            try:
                answers[name] = self.check_forms(name)
                counts["records"] += self.check_records(name, random)
            except Difference as difference:
                yield f"{name}: {difference}"

        stored, normalized = (
            compile_files({name: answer[form] for name, answer in answers.items()}, self.folders) for form in ("stored", "normalized")
        )
        for name, answer in answers.items():
            original = self.descriptors[name]
            try:
                check_same("the stored text compiles to another descriptor", self.as_json(stored[name]), self.as_json(original))
                serialized = descriptor_pb2.FileDescriptorProto.FromString(base64.b64decode(answer["serialized"]))
                serialized.name = name
                check_same("the serialized form is another descriptor", self.as_json(serialized), self.as_json(original))
                check_same("normalizing moves a message", positions(normalized[name].message_type), positions(original.message_type))
                counts["files"] += 1
            except Difference as difference:
                yield f"{name}: {difference}"

    def check_forms(self, name: str) -> dict[str, Any]:
        answer = self.ask(name, self.texts[name])
        check_same("the descriptor prints another text", answer["stored"], self.ask(name, self.in_base64(name), as_descriptors=True)["stored"])
        check_same("the normalized text prints another text", self.ask(name, answer["normalized"])["normalized"], answer["normalized"])
        check_same("the stored text prints another text", self.ask(name, answer["stored"])["stored"], answer["stored"])
        check_same("the unordered text prints another text", self.ask(name, answer["unordered"])["unordered"], answer["unordered"])
        return answer

    def check_records(self, name: str, random: Random) -> int:
        kinds = list(all_messages(self.pool.FindFileByName(name).message_types_by_name.values()))
        kinds = [kind for kind in kinds if not kind.GetOptions().message_set_wire_format]
        messages = [message_factory.GetMessageClass(kind)() for kind in random.choices(kinds, k=5 if kinds else 0)]
        questions = []
        for message in messages:
            records.fill(random, message)
            payload = records.position(message.DESCRIPTOR) + message.SerializeToString()
            questions.append((message.DESCRIPTOR.full_name, base64.b64encode(payload).decode(), json.dumps(self.record_json(message))))

        for message, (decoded, encoded) in zip(messages, self.ask(name, self.texts[name], questions=questions)["records"]):
            position, payload = records.position(message.DESCRIPTOR), base64.b64decode(encoded)
            check_same("a record decodes to other JSON", json.loads(decoded), self.record_json(message))
            check_same("a record has another position", payload[: len(position)], position)
            parsed = type(message).FromString(payload[len(position) :])
            check_same("a record encodes to another message", self.record_json(parsed), json.loads(decoded))
            check_same("a record encodes to another length", len(payload), len(position) + message.ByteSize())
        return len(messages)

    def record_json(self, message: Any) -> Any:
        return json_format.MessageToDict(
            message, always_print_fields_with_no_presence=True, preserving_proto_field_name=True, descriptor_pool=self.pool
        )

    def as_json(self, descriptor: Any) -> Any:
        """With the custom options, which only the classes of this pool know."""
        kind = message_factory.GetMessageClass(self.pool.FindMessageTypeByName("google.protobuf.FileDescriptorProto"))
        return meaning(json_format.MessageToDict(kind.FromString(descriptor.SerializeToString()), descriptor_pool=self.pool))

    def in_base64(self, name: str) -> str:
        return base64.b64encode(self.descriptors[name].SerializeToString()).decode()

    def text(self, name: str) -> str:
        return self.texts.get(name) or next(folder / name for folder in self.folders + INCLUDES if (folder / name).exists()).read_text()

    def ask(self, name: str, schema: str, as_descriptors: bool = False, questions: list[tuple[str, str, str]] | None = None) -> dict[str, Any]:
        needed = {name}
        for descriptor in reversed(self.descriptors.values()):
            needed |= set(descriptor.dependency) if descriptor.name in needed else set()
        paths = [path for path in self.descriptors if path in needed - {name} and not path.startswith(BUILT_IN)]
        references = [(path, self.in_base64(path) if as_descriptors else self.text(path)) for path in paths]
        print(json.dumps({"schema": schema, "references": references, "records": questions or []}), file=self.program.stdin, flush=True)
        answer: dict[str, Any] = json.loads(self.program.stdout.readline())
        if "error" in answer:
            raise Difference(answer["error"])
        return answer


def batches(given_folders: list[Path] | None, pattern: str, first_seed: int, count: int) -> Iterator[tuple[dict[str, str], list[Path]]]:
    for folder in given_folders or [FILES]:
        for path in sorted(folder.glob(pattern)):
            yield {str(path.relative_to(folder)): path.read_text()}, given_folders or [FILES]
    for first in range(first_seed, first_seed + count, BATCH):
        seeds = range(first, min(first + BATCH, first_seed + count))
        packages = {seed: "" if seed % BATCH == 0 else f"p{seed}" + ["", ".shop", ".shop.v1", ".google.A"][seed % 4] for seed in seeds}
        yield {f"seed{seed}.proto": Generator(Random(seed), package).file() for seed, package in packages.items()}, [FILES]


@pytest.mark.parametrize("count", [pytest.param(30, marks=pytest.mark.short), pytest.param(2000, marks=pytest.mark.long)])
def test_files_and_records_agree_with_protoc_and_python(count: int, pytestconfig: pytest.Config) -> None:
    """Checks the files in `files`, and this many generated ones."""
    given = pytestconfig.option
    count = count if given.count is None else given.count
    build_our_clients()

    counts: Counter[str] = Counter()
    with subprocess.Popen([DEBUG_BUILD / "examples/protobuf"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as program:
        for texts, folders in batches(given.folder, given.files, given.seed or 0, count):
            try:
                differences = list(Batch(program, texts, folders).check(Random(min(texts)), counts))
            except Difference as difference:
                differences = [f"{min(texts)}: {difference}"]
            counts["differences"] += len(differences)
            print(*differences, sep="\n", end="\n" if differences else "", flush=True)
    print(f"{counts['files']} files and {counts['records']} records agree with protoc and Python; {counts['differences']} differences")
    assert counts["files"] and not counts["differences"]
