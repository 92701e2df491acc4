"""Sums the orders of each shop in windows with Quix Streams: quix_totals.py BOOTSTRAP STATE_DIRECTORY"""

import sys

from quixstreams import Application
from quixstreams.dataframe.windows import Sum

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
    app.dataframe(app.topic("orders", key_deserializer="str", value_deserializer="str"))
    .apply(lambda order: int(order.split()[0]))
    .tumbling_window(duration_ms=10_000, grace_ms=5_000)
    .agg(cents=Sum())
    .final()
    .apply(lambda window, shop, _time, _headers: f"{shop} {window['start']} {window['cents']}", metadata=True)
    .to_topic(app.topic("totals", key_serializer="str", value_serializer="str"))
)
app.run()
