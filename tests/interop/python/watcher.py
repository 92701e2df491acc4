"""Readers of the scenario tests: watcher.py CLIENT BOOTSTRAP READER...

A READER is NAME:MODE:TOPIC:TOPIC. The name is its client id and its group. MODE is assigned (partitions 0 and 1 of each topic,
without a group), classic, cooperative, or consumer (KIP-848). A reader starts at the earliest offset, and has its client's
defaults otherwise. It goes on after an error, if the client allows that.

Says on stdout what happens to each, a line each:
    NAME got TOPIC PARTITION OFFSET VALUE      without a value for a tombstone
    NAME position TOPIC PARTITION OFFSET       when it has changed, if the client tells it
    NAME error WHY
It ends when its stdin ends. The watchers in other languages do the same.
"""

import asyncio
import os
import sys
import threading

PARTITIONS = 2
POLL_S = 0.5


class Reader:
    def __init__(self, bootstrap: str, argument: str) -> None:
        self.bootstrap = bootstrap
        self.name, self.mode, *self.topics = argument.split(":")
        self.partitions = [(topic, partition) for topic in self.topics for partition in range(PARTITIONS)]
        self.positions: dict[tuple[str, int], int] = {}

    def say(self, *words: object) -> None:
        line = " ".join(map(str, [self.name, *words])).replace("\n", " ")
        os.write(1, f"{line}\n".encode())

    def say_record(self, topic: str, partition: int, offset: int, value: bytes | None) -> None:
        self.say("got", topic, partition, offset, (value or b"").decode())

    def say_position(self, topic: str, partition: int, offset: int) -> None:
        if self.positions.get((topic, partition)) != offset:
            self.positions[topic, partition] = offset
            self.say("position", topic, partition, offset)


def confluent(reader: Reader) -> None:
    from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

    modes: dict[str, dict[str, str | bool]] = {
        # This client needs a group id in any case.
        "assigned": {"enable.auto.commit": False},
        "classic": {},
        "consumer": {"group.protocol": "consumer"},
    }
    settings = {"bootstrap.servers": reader.bootstrap, "client.id": reader.name, "group.id": reader.name, "auto.offset.reset": "earliest"}
    consumer = Consumer({**settings, **modes[reader.mode], "log_level": 0})
    if reader.mode == "assigned":
        consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for topic, partition in reader.partitions])
    else:
        consumer.subscribe(reader.topics)

    while True:
        record = consumer.poll(POLL_S)
        if record is None:
            for position in consumer.position(consumer.assignment()):
                reader.say_position(position.topic, position.partition, position.offset)
        elif record.error():
            reader.say("error", record.error())
        else:
            reader.say("got", record.topic(), record.partition(), record.offset(), (record.value() or b"").decode())


async def aio(reader: Reader) -> None:
    from aiokafka import AIOKafkaConsumer, TopicPartition

    group = None if reader.mode == "assigned" else reader.name
    consumer = AIOKafkaConsumer(bootstrap_servers=reader.bootstrap, client_id=reader.name, group_id=group, auto_offset_reset="earliest")
    if group:
        consumer.subscribe(reader.topics)
    else:
        consumer.assign([TopicPartition(topic, partition) for topic, partition in reader.partitions])
    await consumer.start()

    while True:
        try:
            for records in (await consumer.getmany(timeout_ms=POLL_S * 1000)).values():
                for record in records:
                    reader.say_record(record.topic, record.partition, record.offset, record.value)
            for partition in consumer.assignment():
                offset = await asyncio.wait_for(consumer.position(partition), POLL_S)
                reader.say_position(partition.topic, partition.partition, offset)
        except TimeoutError:
            continue
        except Exception as error:
            reader.say("error", repr(error))
            await asyncio.sleep(0)


def main() -> None:
    client, bootstrap, *arguments = sys.argv[1:]
    read = {"confluent-kafka": confluent, "aiokafka": lambda reader: asyncio.run(aio(reader))}[client]
    for argument in arguments:
        threading.Thread(target=read, args=[Reader(bootstrap, argument)], daemon=True).start()
    sys.stdin.read()


main()
