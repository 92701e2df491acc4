"""A member of a group, of librdkafka, that reads and commits until its input ends: reader.py BROKERS TOPIC GROUP

Every line says what happened, with moments in nanoseconds of the machine's monotonic clock:

assigned PARTITION
read NOW PARTITION OFFSET VALUE          the value in hexadecimal, its padding taken off
commit BEGUN NOW PARTITION OFFSET TAKEN  1 where the broker took it, 0 where that is not known

If it skips offsets, it prints the end of librdkafka's log to stderr. "Seek ... in state validate-epoch-wait" there means that
it has believed in a truncation. docs/build/kafka-clients.md describes a race in the client that can cause this.
"""

import collections
import logging
import select
import struct
import sys
import time
import zlib

from confluent_kafka import Consumer, KafkaException, TopicPartition

brokers, topic, group = sys.argv[1:]
COMMIT_EVERY_S = 0.1
HEADER = 28
KEPT_LOG_LINES = 5000


class RecentLog(logging.Handler):
    def __init__(self):
        super().__init__()
        self.lines = collections.deque(maxlen=KEPT_LOG_LINES)

    def emit(self, record):
        self.lines.append(f"{time.strftime('%T')} {record.getMessage()}")


def say(*words):
    print(*words, flush=True)


def outline(value):
    """What has lost its CRC stays without one."""
    said = value[4:]
    if value[:4] != struct.pack(">I", zlib.crc32(said)):
        return value[: 4 + HEADER]
    return struct.pack(">I", zlib.crc32(said[:HEADER])) + said[:HEADER]


def commit(due):
    begun = time.monotonic_ns()
    try:
        offsets = [TopicPartition(topic, partition, offset) for partition, offset in due.items()]
        taken = {done.partition for done in consumer.commit(offsets=offsets, asynchronous=False) if done.error is None}
    except KafkaException:
        taken = set()
    for partition, offset in due.items():
        say("commit", begun, time.monotonic_ns(), partition, offset, int(partition in taken))


def assigned(_consumer, partitions):
    for given in partitions:
        say("assigned", given.partition)
        next_offsets.pop(given.partition, None)


def explain_skip(message):
    expected = next_offsets.get(message.partition(), message.offset())
    if message.offset() > expected:
        skip = f"librdkafka has skipped from {expected} to {message.offset()} in partition {message.partition()}, after:"
        print(skip, *recent_log.lines, sep="\n", file=sys.stderr)
    next_offsets[message.partition()] = message.offset() + 1


next_offsets: dict[int, int] = {}
recent_log = RecentLog()
logger = logging.Logger("librdkafka")
logger.addHandler(recent_log)
consumer = Consumer({
    "bootstrap.servers": brokers,
    "group.id": group,
    "enable.auto.commit": False,
    "auto.offset.reset": "earliest",
    "reconnect.backoff.ms": 20,
    "reconnect.backoff.max.ms": 100,
    "debug": "consumer,topic",
    "logger": logger,
})
consumer.subscribe([topic], on_assign=assigned)
due, committed_at = {}, time.monotonic()
while not select.select([sys.stdin], [], [], 0)[0]:
    message = consumer.poll(COMMIT_EVERY_S)
    # An error is the cluster's state, and the consumer goes on by itself.
    if message is not None and message.error() is None:
        explain_skip(message)
        value = outline(message.value()).hex()
        say("read", time.monotonic_ns(), message.partition(), message.offset(), value)
        due[message.partition()] = message.offset() + 1  # type: ignore[operator]  # Only errors lack an offset.
    if due and time.monotonic() - committed_at > COMMIT_EVERY_S:
        commit(due)
        due, committed_at = {}, time.monotonic()
consumer.close()
