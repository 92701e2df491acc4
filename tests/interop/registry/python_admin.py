"""Makes the administrative calls of Python's client, in a context of their own, on three nodes in turn."""

import itertools
from collections.abc import Callable
from typing import Any

from confluent_kafka.schema_registry import Metadata, MetadataProperties, Schema, SchemaReference, SchemaRegistryClient, SchemaRegistryError

from tests.harness.check import Failure
from tests.interop.registry.nodes import ADMIN, Nodes
from tests.interop.registry.python_client import connect

CONTEXT = ".python-admin"
ITEMS, LISTS = f":{CONTEXT}:items", f":{CONTEXT}:shop/lists"


def record(fields: str, metadata: Metadata | None = None) -> Schema:
    return Schema('{"type":"record","name":"Item","fields":[' + fields + "]}", metadata=metadata)


EMPTY = record("")
WITH_DEFAULT = record('{"name":"size","type":"int","default":1}', Metadata(None, MetadataProperties({"owner": "shop"}), None))
INCOMPATIBLE = record('{"name":"colour","type":"string"}')
LIST = Schema('{"type":"array","items":"Item"}', references=[SchemaReference("Item", ITEMS, 1)])

# Each call with its result, or with the code of its error.
CALLS: list[tuple[str, Callable[[Any], Any], Any]] = [
    ("a first version", lambda client: client.register_schema(ITEMS, EMPTY), 1),
    ("a second version", lambda client: client.register_schema_full_response(ITEMS, WITH_DEFAULT, normalize_schemas=True).version, 2),
    ("a schema with a reference", lambda client: client.register_schema(LISTS, LIST), 3),
    ("types", lambda client: sorted(client.get_schema_types()), ["AVRO", "JSON", "PROTOBUF"]),
    ("contexts", lambda client: {".", CONTEXT} <= set(client.get_contexts()), True),
    ("subjects", lambda client: client.get_subjects(f":{CONTEXT}:"), [ITEMS, LISTS]),
    ("a page of subjects", lambda client: client.get_subjects(f":{CONTEXT}:", offset=1, limit=1), [LISTS]),
    ("versions", lambda client: client.get_versions(ITEMS), [1, 2]),
    ("the latest version", lambda client: client.get_latest_version(ITEMS).version, 2),
    ("a version by metadata", lambda client: client.get_latest_with_metadata(ITEMS, {"owner": "shop"}).version, 2),
    ("a lookup", lambda client: client.lookup_schema(ITEMS, EMPTY).version, 1),
    ("a lookup that fails", lambda client: client.lookup_schema(ITEMS, INCOMPATIBLE), 40403),
    ("a schema by id", lambda client: client.get_schema(1, ITEMS).schema_str, EMPTY.schema_str),
    ("a schema by GUID", lambda client: client.get_schema_by_guid(client.lookup_schema(ITEMS, EMPTY).guid).schema_str, EMPTY.schema_str),
    ("subjects by id", lambda client: client.get_subjects_by_schema_id(1, ITEMS), [ITEMS]),
    ("versions by id", lambda client: [(found.subject, found.version) for found in client.get_schema_versions(2, ITEMS)], [(ITEMS, 2)]),
    ("referring ids", lambda client: client.get_referenced_by(ITEMS, 1), [3]),
    ("a test that fails", lambda client: client.test_compatibility(ITEMS, INCOMPATIBLE, verbose=True), False),
    ("a test against all versions", lambda client: client.test_compatibility_all_versions(ITEMS, WITH_DEFAULT), True),
    ("a test of a new subject", lambda client: client.test_compatibility("unknown", EMPTY), True),
    ("the default level", lambda client: client.get_compatibility(), "BACKWARD"),
    ("no level", lambda client: client.get_compatibility(ITEMS), 40408),
    ("setting a level", lambda client: client.set_compatibility(ITEMS, "full_transitive"), {"compatibility": "FULL_TRANSITIVE"}),
    ("copying a config", lambda client: client.set_config(LISTS, client.get_config(ITEMS)), {"compatibility": "FULL_TRANSITIVE"}),
    ("the copied level", lambda client: client.get_compatibility(LISTS), "FULL_TRANSITIVE"),
    ("removing a config", lambda client: client.delete_config(ITEMS).compatibility_level, "FULL_TRANSITIVE"),
    ("the default mode", lambda client: client.get_global_mode(), "READWRITE"),
    ("importing into a used subject", lambda client: client.update_mode(ITEMS, "IMPORT"), 42205),
    ("setting a mode", lambda client: client.update_mode(ITEMS, "READONLY"), "READONLY"),
    ("the new mode", lambda client: client.get_mode(ITEMS), "READONLY"),
    ("deleting in that mode", lambda client: client.delete_version(ITEMS, 2), 42205),
    ("removing the mode", lambda client: client.delete_mode(ITEMS), "READONLY"),
    ("deleting a referenced version", lambda client: client.delete_version(ITEMS, 1), 42206),
    ("deleting a version", lambda client: client.delete_version(ITEMS, 2), 2),
    ("a deleted version", lambda client: client.get_version(ITEMS, 2), 40402),
    ("that version on request", lambda client: client.get_version(ITEMS, 2, deleted=True).schema_id, 2),
    ("deleted versions", lambda client: client.get_versions(ITEMS, deleted_only=True), [2]),
    ("removing a version", lambda client: client.delete_version(ITEMS, 2, permanent=True), 2),
    ("removing a live subject", lambda client: client.delete_subject(LISTS, permanent=True), 40405),
    ("deleting a subject", lambda client: client.delete_subject(LISTS), [1]),
    ("deleted subjects", lambda client: client.get_subjects(f":{CONTEXT}:", deleted_only=True), [LISTS]),
    ("removing a subject", lambda client: client.delete_subject(LISTS, permanent=True), [1]),
    ("a removed id", lambda client: client.get_schema(3, ITEMS), 40403),
]


def result_of(call: Callable[[Any], Any], client: SchemaRegistryClient) -> Any:
    client.clear_caches()
    try:
        return call(client)
    except SchemaRegistryError as error:
        return error.error_code


def administer(nodes: Nodes) -> None:
    clients = itertools.cycle([connect(nodes, nodes.url(number), ADMIN) for number in range(3)])
    results = [(name, result_of(call, next(clients)), expected) for name, call, expected in CALLS]
    if wrong := [f"{name}: {result!r} instead of {expected!r}" for name, result, expected in results if result != expected]:
        raise Failure("\n    ".join(wrong))
