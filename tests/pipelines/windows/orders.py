"""Writes the input of the pipeline, and computes the results that an engine must derive from it."""

import random
import time
from collections import Counter
from dataclasses import dataclass

from confluent_kafka import Producer

PARTITIONS = 3
SHOPS = ("berlin", "cairo", "lima", "oslo", "pune", "zürich")
ITEMS = ("green tea", "black tea", "black coffee", "iced coffee", "iced green tea", "crème brûlée")
FORMATS = ("{} {}", "\ufeff{} {}\r\n", " {}\t{} ")
# Keys and values that a job must skip.
NOT_ORDERS: list[tuple[bytes | None, bytes | None]] = [
    *((b"oslo", value) for value in (None, b"", b"cents item", b"4.50 tea", b"9" * 30, "450 tea".encode("utf-16"))),
    *((key, b"450 tea") for key in (None, b"", "zürich".encode("latin-1"))),
]
WINDOW_MS = 10_000
GRACE_MS = 5_000
TICK_MS = 250
TIMEOUT_S = 120


@dataclass
class Order:
    shop: str
    time_ms: int
    cents: int
    item: str
    # "on time", "late", "too late" or "aborted"
    kind: str

    @property
    def window(self) -> int:
        return self.time_ms - self.time_ms % WINDOW_MS


class Orders:
    def __init__(self, address: str) -> None:
        self.producer = Producer({"bootstrap.servers": address, "transactional.id": "shops", "log_level": 0})
        self.producer.init_transactions(TIMEOUT_S)
        self.random = random.Random(1)
        self.committed: list[Order] = []
        self.kinds: Counter[str] = Counter()
        # Event time begins an hour ago, and runs faster than the clock.
        self.first_open_window = self.now_ms = (int(time.time()) - 3600) * 1000 // WINDOW_MS * WINDOW_MS
        self.now_ms += GRACE_MS

    def close_window(self, too_late: bool = False) -> None:
        """Writes orders until event time has passed the grace period of one more window."""
        self.producer.begin_transaction()
        self.write("aborted", self.now_ms)
        self.producer.flush()
        self.producer.abort_transaction(TIMEOUT_S)
        self.producer.begin_transaction()
        for key, value in NOT_ORDERS:
            self.producer.produce("orders", value, key, partition=0, timestamp=self.now_ms)
        if too_late:
            self.write("too late", self.first_open_window - self.random.randint(1, WINDOW_MS))
        self.first_open_window += WINDOW_MS
        while self.now_ms <= self.first_open_window + GRACE_MS:
            self.now_ms += TICK_MS
            self.write("on time", self.now_ms)
            if self.random.random() < 0.3:
                self.write("late", self.now_ms - self.random.randint(1000, GRACE_MS - 1))
        self.producer.commit_transaction(TIMEOUT_S)

    def write(self, kind: str, time_ms: int) -> None:
        for number, shop in enumerate(SHOPS):
            order = Order(shop, time_ms, self.random.randint(100, 9999), self.random.choice(ITEMS), kind)
            value = FORMATS[order.cents % len(FORMATS)].format(order.cents, order.item)
            self.producer.produce("orders", value, shop, partition=number % PARTITIONS, timestamp=time_ms)
            self.kinds[kind] += 1
            if kind != "aborted":
                self.committed.append(order)

    def totals(self, batch: bool = False) -> list[str]:
        """Returns "SHOP WINDOW CENTS" for closed windows. A batch job also sees open windows, and orders that came too late."""
        sums: Counter[str] = Counter()
        for order in self.committed:
            if batch or (order.kind != "too late" and order.window < self.first_open_window):
                sums[f"{order.shop} {order.window}"] += order.cents
        return [f"{window} {cents}" for window, cents in sums.items()]

    def word_counts(self) -> list[str]:
        """Returns "WORD COUNT" for each occurrence of a word."""
        words = Counter(word for order in self.committed for word in order.item.split())
        return [f"{word} {count + 1}" for word, total in words.items() for count in range(total)]
