"""Sums the orders of each shop in windows with Quix Streams: quix_totals.py BOOTSTRAP STATE_DIRECTORY"""

import re
import sys

from quixstreams import Application
from quixstreams.dataframe.windows import Sum


def cents_of(order: bytes | None, shop: bytes | None, *_: object) -> int | None:
    """Reports a record that is not an order. An exception would stop the job again after each restart."""
    amount = re.match(r"\s*([-+]?\d{1,15})(?!\S)", (order or b"").decode("utf-8-sig", "replace"), re.ASCII)
    if amount and shop and "\ufffd" not in shop.decode(errors="replace"):
        return int(amount[1])
    print(f"skipped key {shop!r:.200}, value {order!r:.200}: an order needs a shop in UTF-8 and whole cents", file=sys.stderr)
    return None


if len(sys.argv) != 3:
    sys.exit(f"usage: {sys.argv[0]} BOOTSTRAP STATE_DIRECTORY")
app = Application(
    broker_address=sys.argv[1],
    state_dir=sys.argv[2],
    consumer_group="totals",
    auto_offset_reset="earliest",
    processing_guarantee="exactly-once",
    commit_interval=1,
    # A restarted instance gets its partitions back at once. Give each instance its own id.
    consumer_extra_config={"group.instance.id": "totals-1"},
    # With a fixed id, a restart aborts the open transaction. With the default, a random id, readers wait for its timeout.
    producer_extra_config={"transactional.id": "totals-1"},
)
(
    app.dataframe(app.topic("orders", value_deserializer="bytes"))
    .apply(cents_of, metadata=True)
    .filter(lambda cents: cents is not None)
    .tumbling_window(duration_ms=10_000, grace_ms=5_000)
    .agg(cents=Sum())
    .final()
    .apply(lambda window, shop, _time, _headers: f"{shop.decode()} {window['start']} {window['cents']}", metadata=True)
    .to_topic(app.topic("totals", value_serializer="str"))
)
app.run()
