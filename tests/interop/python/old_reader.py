"""Reads a topic of JSON with kafka-python 2.0: old_reader.py LIBRARY BOOTSTRAP TOPIC

Prints `got` lines as member.py does, but only while its positions are at the end of the topic.
"""

import builtins
import json
import sys
from typing import Any


def main(library: str, bootstrap: str, topic: str) -> None:
    sys.path.insert(0, library)
    # The library imports `range` from there, in a way that Python 3.12 has removed.
    sys.modules["kafka.vendor.six.moves"] = builtins
    from kafka import KafkaConsumer

    consumer = KafkaConsumer(
        topic,
        bootstrap_servers=bootstrap,
        auto_offset_reset="earliest",
        fetch_max_wait_ms=200,
        key_deserializer=json.loads,
        value_deserializer=json.loads,
    )
    records: list[Any] = []
    while True:
        for of_partition in consumer.poll(200).values():
            records += of_partition
        if not records:
            continue

        ends = consumer.end_offsets(consumer.assignment())
        if all(consumer.position(partition) == end for partition, end in ends.items()):
            for record in records:
                print("got", record.partition, record.offset, record.value, flush=True)
            records.clear()


main(*sys.argv[1:])
