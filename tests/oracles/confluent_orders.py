"""Records what Confluent's serializers write for three orders: python confluent_orders.py > protocol/schema/testdata/orders.txt

Checks that its deserializers read the same values from those bytes. The tests of protocol/schema/src/typed write and read the same
bytes. Needs confluent-kafka[avro,protobuf] 2.16.2 and grpcio-tools.
"""

import base64
import datetime
import decimal
import math
import pathlib
import subprocess
import sys
import tempfile
from typing import Any

from confluent_kafka import schema_registry
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer, decimal_to_protobuf
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pb2, message_factory

SCHEMAS = pathlib.Path(__file__).resolve().parents[2] / "protocol/schema/testdata"
EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.UTC)
PREFIX_BYTES = 5
FIELDS = ["id", "paid_at", "day", "photo", "price", "limit", "weights", "state", "counts", "payment"]
ORDERS: list[list[Any]] = [
    [2**63 - 1, 1767225600123, 20454, b"\1\2\xff", "12345678901234567890.12", math.inf, [0.5], "PAID", {"7": -1}, {"code": 9}],
    [-(2**63), -1, -1, b"\0", "-0.01", 0.0, [-math.inf], "OPEN", {}, "cash"],
    [0, 0, 0, b"", "1.00", None, [], "OPEN", {}, None],
]


def message_class() -> Any:
    imported = decimal_to_protobuf(decimal.Decimal(0), 0).DESCRIPTOR.file
    files = descriptor_pb2.FileDescriptorSet()
    imported.CopyToProto(files.file.add())
    with tempfile.TemporaryDirectory() as folder:
        path = pathlib.Path(folder, "files")
        path.write_bytes(files.SerializeToString())
        flags = [f"-I{SCHEMAS}", f"--descriptor_set_in={path}", f"--descriptor_set_out={path}"]
        subprocess.run([sys.executable, "-m", "grpc_tools.protoc", *flags, "order.proto"], check=True)
        files.ParseFromString(path.read_bytes())
    file = imported.pool.AddSerializedFile(files.file[0].SerializeToString())
    return message_factory.GetMessageClass(file.message_types_by_name["Order"])


def record(topic: str, serializer: Any, deserializer: Any, value: Any) -> str:
    context = SerializationContext(topic, MessageField.VALUE)
    written = serializer(value, context)
    assert deserializer(written, context) == value
    return base64.b64encode(written[PREFIX_BYTES:]).decode()


def main() -> None:
    registry = schema_registry.SchemaRegistryClient.new_client({"url": "mock://"})
    message = message_class()
    avro = AvroSerializer(registry, (SCHEMAS / "order.avsc").read_text()), AvroDeserializer(registry)
    protobuf = ProtobufSerializer(message, registry), ProtobufDeserializer(message)

    for values in ORDERS:
        order = dict(zip(FIELDS, values, strict=True))
        order["price"] = decimal.Decimal(order["price"])
        paid_at = EPOCH + datetime.timedelta(milliseconds=order["paid_at"])
        day = EPOCH.date() + datetime.timedelta(days=order["day"])
        in_avro = record("avro", *avro, order | {"paid_at": paid_at, "day": day})

        payment = order.pop("payment")
        order["string" if isinstance(payment, str) else "gift_card"] = payment
        order["price"] = decimal_to_protobuf(order["price"], 2)
        print(in_avro, record("protobuf", *protobuf, message(**order)))


main()
