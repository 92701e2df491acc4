"""Finds errors in a client's log. No library tells its caller which errors it has retried."""

import re
from collections.abc import Iterator
from pathlib import Path

from benches.compare.sweeping.draw import Draw

# The first pattern that a line has names its error. Both clients write FAILED for an error that reaches them.
PATTERNS = {
    "librdkafka": [r"(?:Broker|Local): [\w -]*\w", r"^FAILED .*", r"^%[0-4]\|.*"],
    "java": [
        r"(?<=Error: )[A-Z_]+",
        r"[eE]rrorCode=(?!0|51\b)-?\d+",
        r"Error in fetch|unknown leader epoch|Disconnecting from node \d+|Node \d+ disconnected",
        r"^FAILED .*",
        r"\b(?:WARN|ERROR) .*",
    ],
}
# It only says that the markers of the last transaction are on their way. Its code is 51.
CONCURRENT_TRANSACTIONS = re.compile("CONCURRENT_TRANSACTIONS|another concurrent operation on the same transaction")


def errors(client: str, log: Path) -> Iterator[str]:
    """Yields the errors of the last job."""
    _, _, job = log.read_text().rpartition("BEGIN\n")
    job, _, _ = job.partition("END\n")
    patterns = [re.compile(pattern) for pattern in PATTERNS[client]]

    for line in job.splitlines():
        if CONCURRENT_TRANSACTIONS.search(line):
            continue
        for pattern in patterns:
            if error := pattern.search(line):
                yield error[0]
                break


def java_options(draw: Draw) -> list[str]:
    """Returns the options with which Java's client logs the errors that it retries."""
    levels = {"NetworkClient": "info", "consumer.internals.FetchCollector": "debug"}
    if draw.has_transactions:
        levels["producer.internals.TransactionManager"] = "trace"

    options = ["defaultLogLevel=warn", "showDateTime=true", "dateTimeFormat=HH:mm:ss.SSS", "showShortLogName=true"]
    options += [f"log.org.apache.kafka.clients.{name}={level}" for name, level in levels.items()]
    return [f"-Dorg.slf4j.simpleLogger.{option}" for option in options]
