"""A share consumer on librdkafka: worker.py BOOTSTRAP GROUP TOPIC

The workers of all clients do what the value of a record says:
    accept, reject   that
    retry            release it at its first delivery, and accept it later
    fail             release it each time
    renew            renew its lock once, if the client can, and accept it

They print a line for each event, and leave when their input ends:
    got PARTITION OFFSET VERDICT        the verdict is accept, release, reject or renew
    confirmed PARTITION                 the leader has confirmed the verdicts on this partition since the last `committed`
    failed PARTITION ERROR              or it has not
    committed
"""

import os
import sys
import threading

from confluent_kafka import AcknowledgeType, Message, ShareConsumer

TYPES = {"accept": AcknowledgeType.ACCEPT, "release": AcknowledgeType.RELEASE, "reject": AcknowledgeType.REJECT}


def say(*words: object) -> None:
    """Writes a line at once, so that a worker that is killed leaves no half of it."""
    os.write(sys.stdout.fileno(), (" ".join(map(str, words)).replace("\n", " ") + "\n").encode())


def verdict_on(message: Message) -> str:
    value = message.value()
    if value == b"fail" or (value == b"retry" and message.delivery_count() == 1):
        return "release"
    return "reject" if value == b"reject" else "accept"


def work(consumer: ShareConsumer) -> None:
    messages = [message for message in consumer.poll(0.2) if not message.error()]
    if not messages:
        return

    for message in messages:
        verdict = verdict_on(message)
        say("got", message.partition(), message.offset(), verdict)
        consumer.acknowledge(message, TYPES[verdict])

    for partition, error in consumer.commit_sync(10).items():
        if error:
            say("failed", partition.partition, error)
        else:
            say("confirmed", partition.partition)
    say("committed")


def main(bootstrap: str, group: str, topic: str) -> None:
    reading = threading.Thread(target=sys.stdin.read, daemon=True)
    reading.start()
    settings = {"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit", "reconnect.backoff.max.ms": 1000}
    with ShareConsumer(settings) as consumer:
        consumer.subscribe([topic])
        while reading.is_alive():
            work(consumer)


if __name__ == "__main__":
    main(*sys.argv[1:])
