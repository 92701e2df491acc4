"""Runs the jobs of client.py with librdkafka. JavaClient.java does the same."""

import sys
import time
from typing import Any

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

TIMEOUT_S = 60
POLL_S = 0.005


def produce(job: dict[str, str], settings: dict[str, Any]) -> None:
    producer = Producer(settings | {"on_delivery": log_failure, "delivery.report.only.error": True})
    producer.list_topics(job["topic"], TIMEOUT_S)
    if float(job["transaction_s"]):
        producer.init_transactions(TIMEOUT_S)

    begin = report_begin()
    size = 0
    try:
        size = send_batches(producer, job, begin)
    except KafkaException as error:
        log_failure(error)
    if int(job["awaits_answers"]) and producer.flush(TIMEOUT_S):
        log_failure("some records got no answer")

    report_end(size / max(time.monotonic() - begin, float(job["seconds"])))
    producer.purge()


def send_batches(producer: Producer, job: dict[str, str], begin: float) -> int:
    """Gives each partition a batch in turn. Returns the bytes of the values."""
    value = bytes(int(job["record_bytes"]))
    batch_bytes = int(job["batch_records"]) * len(value)
    transaction_s = float(job["transaction_s"])
    end = begin + float(job["seconds"])

    batches = 0
    commit_at = None
    while (now := time.monotonic()) < end:
        is_due = batches * batch_bytes <= (now - begin) * float(job["rate"])
        if commit_at and now >= commit_at:
            producer.commit_transaction(TIMEOUT_S)
            commit_at = None
        elif is_due and len(producer) < int(job["in_flight_records"]):
            if transaction_s and not commit_at:
                producer.begin_transaction()
                commit_at = now + transaction_s
            send_batch(producer, job, batches, value)
            batches += 1
        else:
            producer.poll(POLL_S)

    if commit_at:
        producer.commit_transaction(TIMEOUT_S)
    return batches * batch_bytes


def send_batch(producer: Producer, job: dict[str, str], number: int, value: bytes) -> None:
    turn, partition = divmod(number, int(job["partitions"]))
    records = int(job["batch_records"])
    keys = int(job["keys"])
    for record in range(turn * records, (turn + 1) * records):
        producer.produce(job["topic"], value, str(record % keys), partition)


def consume(job: dict[str, str], settings: dict[str, Any]) -> None:
    positions = []
    for position in job["offsets"].split(","):
        partition, offset = position.split(":")
        positions.append(TopicPartition(job["topic"], int(partition), int(offset)))

    consumer = Consumer(settings)
    # This connects to the leader.
    consumer.get_watermark_offsets(positions[0], TIMEOUT_S)
    consumer.assign(positions)

    begin = report_begin()
    missing = int(job["records"])
    size = 0
    while missing > 0 and time.monotonic() < begin + float(job["seconds"]):
        for record in consumer.consume(1000, POLL_S):
            if record.error():
                log_failure(record.error())
            else:
                size += len(record)
                missing -= 1

    report_end(size / (time.monotonic() - begin))
    consumer.close()


def log_failure(error: object, _record: object = None) -> None:
    sys.stderr.write(f"FAILED {error}\n")


def report_begin() -> float:
    sys.stderr.write("BEGIN\n")
    print("connected", flush=True)
    return time.monotonic()


def report_end(rate: float) -> None:
    sys.stderr.write("END\n")
    print(rate, flush=True)


def run(line: str) -> None:
    job = {}
    settings = {}
    for word in line.strip().split("\t"):
        name, value = word.split("=", 1)
        if name.startswith("-"):
            job[name[1:]] = value
        else:
            settings[name] = value

    if job["job"] == "produce":
        produce(job, settings)
    else:
        consume(job, settings)


if __name__ == "__main__":
    for line in sys.stdin:
        run(line)
