"""Writes and reads with confluent-kafka for Python, in the test's process."""

import functools
import importlib
import json
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient, SchemaRegistryError, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import json_format

from tests.harness.check import Failure
from tests.interop.registry.cases import Job
from tests.interop.registry.clients import Rejected
from tests.interop.registry.nodes import DEADLINE_S, PASSWORD, Nodes


def put_id_into_header(payload: bytes, context: Any, schema_id: Any) -> bytes:
    context.headers.append(("__value_schema_id", schema_id.id_to_bytes()))
    return payload


FRAMES: dict[str, Any] = {
    "header-guid": header_schema_id_serializer,
    "header-id": put_id_into_header,
    "prefix-guid": lambda payload, _, schema_id: schema_id.guid_to_bytes() + payload,
}


def connect(nodes: Nodes, url: str, user: str) -> SchemaRegistryClient:
    return SchemaRegistryClient({"url": url, "ssl.ca.location": nodes.ca, "basic.auth.user.info": f"{user}:{PASSWORD}"})


def message_class(job: Job) -> Any:
    names = job.message.split(".")[1:]
    # The installer generates these modules, so they may be missing when pytest collects the tests.
    module = importlib.import_module("shop.crate_pb2" if names[0] == "Crate" else "shop.order_pb2")
    return functools.reduce(getattr, names, module)


def subject_settings(job: Job) -> dict[str, Any]:
    return {} if job.subject == f"{job.topic}-value" else {"subject.name.strategy": lambda *_: job.subject}


def encode(registry: SchemaRegistryClient, job: Job, context: SerializationContext) -> Any:
    settings = {**subject_settings(job), "auto.register.schemas": job.how == "register", "use.latest.version": job.how == "latest"}
    if job.frame in FRAMES:
        settings["schema.id.serializer"] = FRAMES[job.frame]

    if job.format == "PROTOBUF":
        if job.subject.startswith(":"):
            settings["reference.subject.name.strategy"] = lambda *_: job.references[0]["subject"]
        message = json_format.ParseDict(job.value, message_class(job)())
        return ProtobufSerializer(type(message), registry, settings)(message, context)

    if job.how == "register":
        for reference in job.references:
            registry.register_schema(reference["subject"], Schema(reference["schema"], job.format))
    references = [SchemaReference(reference["name"], reference["subject"], 1) for reference in job.references]
    schema = None if job.how == "latest" else Schema(job.schema, job.format, references)
    serializer = AvroSerializer if job.format == "AVRO" else JSONSerializer
    return serializer(schema_registry_client=registry, schema_str=schema, conf=settings)(job.value, context)


def decode(registry: SchemaRegistryClient, job: Job, value: bytes | None, context: SerializationContext) -> Any:
    if job.format == "PROTOBUF":
        message = ProtobufDeserializer(message_class(job), subject_settings(job), registry)(value, context)
        return json_format.MessageToDict(message, preserving_proto_field_name=True)

    deserializer = AvroDeserializer if job.format == "AVRO" else JSONDeserializer
    return deserializer(schema_registry_client=registry, schema_str=None, conf=subject_settings(job))(value, context)


class Python:
    def __init__(self, nodes: Nodes) -> None:
        self.nodes = nodes
        settings = nodes.kafka_settings("python")
        self.producer = Producer(settings)
        self.consumer = Consumer({**settings, "group.id": "python", "enable.auto.commit": False, "fetch.wait.max.ms": 10})

    def ask(self, action: str, job: Job) -> Any:
        try:
            with connect(self.nodes, job.url, job.user) as registry:
                return {"write": self.write, "read": self.read}[action](registry, job)
        except SchemaRegistryError as error:
            raise Rejected(str(error), error.error_code) from error

    def write(self, registry: SchemaRegistryClient, job: Job) -> None:
        context = SerializationContext(job.topic, MessageField.VALUE, [])
        value = json.dumps(job.value).encode() if job.how == "plain" else encode(registry, job, context)

        errors = []
        self.producer.produce(job.topic, value, headers=context.headers, on_delivery=lambda error, _: errors.append(error and error.str()))
        self.producer.flush(DEADLINE_S)
        if errors != [None]:
            raise Rejected(str(errors), None)

        # The deserialiser now finds in the cache what the registry has answered to the serialiser.
        if job.how != "plain" and decode(registry, job, value, context) != job.value:
            raise Failure("the client that wrote the record reads another value")

    def read(self, registry: SchemaRegistryClient, job: Job) -> Any:
        self.consumer.assign([TopicPartition(job.topic, 0, 0)])
        record = self.consumer.poll(DEADLINE_S)
        self.consumer.unassign()
        if record is None or record.error():
            raise Rejected(str(record.error()) if record else "no record", None)
        return decode(registry, job, record.value(), SerializationContext(job.topic, MessageField.VALUE, record.headers()))

    def close(self) -> None:
        self.consumer.close()
        self.producer.close()
