"""An idempotent producer of librdkafka that writes until its input ends: producer.py BROKERS TOPIC PARTITIONS
CLIENT WAITING LINGER_MS

Each partition gets its numbers in order, 0, 1, 2 and so on, in values as `tests/checker/src/value.rs` draws them. Every
acknowledgement is a line: partition, offset, number, and when it was sent and acknowledged in nanoseconds of the machine's
monotonic clock.
"""

import select
import struct
import sys
import time
import zlib

from confluent_kafka import Producer

brokers, topic = sys.argv[1:3]
partitions, client, waiting, linger_ms = (int(number) for number in sys.argv[3:])
PADDING = b"x" * 700

producer = Producer({
    "bootstrap.servers": brokers,
    "enable.idempotence": True,
    "acks": "all",
    "linger.ms": linger_ms,
    "batch.size": 1_000_000,
    "queue.buffering.max.messages": waiting,
    "message.timeout.ms": 300_000,
    "reconnect.backoff.ms": 20,
    "reconnect.backoff.max.ms": 100,
    "retry.backoff.ms": 20,
    "retry.backoff.max.ms": 100,
    "log_level": 0,
})


def value(partition, number):
    said = struct.pack(">IIIQII", 0, client, 0, number, 0, partition) + PADDING
    return struct.pack(">I", zlib.crc32(said)) + said


def acknowledged(number, sent):
    def hear(error, message):
        if error is not None:
            sys.exit(f"{topic}-{message.partition()}: {error}")
        print(message.partition(), message.offset(), number, sent, time.monotonic_ns(), flush=True)

    return hear


numbers = [0] * partitions
turn = 0
while not select.select([sys.stdin], [], [], 0)[0]:
    partition = turn % partitions
    try:
        number = numbers[partition]
        heard = acknowledged(number, time.monotonic_ns())
        producer.produce(topic, value(partition, number), partition=partition, on_delivery=heard)
        numbers[partition] += 1
        turn += 1
    except BufferError:
        producer.poll(0.05)
    producer.poll(0)
left = producer.flush(60)
sys.exit(f"{left} records were not acknowledged" if left else 0)
