"""Draws the chart of docs/reference/benchmarks.md from the figures of a comparison: python3 -m benches.compare.chart RESULTS.json > CHART.svg

Each panel has its own scale, which begins at zero. A bar is a median, and the line on it is the range of the rounds.
"""

import json
import pathlib
import statistics
import sys
from collections.abc import Iterator
from typing import NamedTuple
from xml.sax.saxutils import escape

from benches.compare import java_clients, many_clients, slow_disk
from benches.compare.brokers import FLUSHED_KAFKA
from benches.compare.case import CPU, MB_S, P99, Case, Results, Row
from benches.compare.small_records import cases as small


class Panel(NamedTuple):
    title: str
    case: Case
    row: Row


PANELS = [
    Panel("Small records on three nodes, highest rate", small.HIGHEST, small.RATE),
    Panel(f"The same at {small.QUIET.name.removeprefix(small.PREFIX)}", small.QUIET, small.ARRIVAL_P50),
    Panel("Kafka's producer tool, with a consumer", java_clients.TOOLS, MB_S),
    Panel("The broker's processor time for it", java_clients.TOOLS, CPU),
    Panel("Producer to consumer, 100 partitions", java_clients.OPEN_MESSAGING, P99),
    Panel("Kafka's consumer tool", java_clients.TOOLS, (f"consumer {MB_S[0]}", *MB_S[1:])),
    Panel("A disk of 125 MB/s, 12 partitions", slow_disk.TWELVE, MB_S),
    Panel("1,000 producers of single records", many_clients.PRODUCERS, many_clients.REQUESTS[0]),
]
# The background is transparent, so all colors have a medium brightness: they show on white and on black.
TEXT_COLOR = "#767d86"
BARS = {"highwater": ("Highwater, flushed", "#2f81f7"), "kafka": ("Kafka, not flushed", "#d9822b"), FLUSHED_KAFKA: ("Kafka, flushed", "#a9927d")}
COLUMNS = 2
PANEL_WIDTH, PANEL_HEIGHT = 420, 124
LABEL_WIDTH, BAR_WIDTH, BAR_HEIGHT, LINE_HEIGHT = 130, 220, 16, 22


def svg(every: dict[str, Results]) -> str:
    """Leaves out the panels whose case did not run."""
    panels = [panel for panel in PANELS if every.get(panel.case.title)]
    width, height = COLUMNS * PANEL_WIDTH, (len(panels) + COLUMNS - 1) // COLUMNS * PANEL_HEIGHT
    lines = [
        f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="{height}" viewBox="0 0 {width} {height}" role="img"',
        f'  font-family="Helvetica, Arial, sans-serif" font-size="13" fill="{TEXT_COLOR}">',
        "<title>Highwater and Apache Kafka on the same host: medians and ranges</title>",
    ]
    for number, panel in enumerate(panels):
        lines.append(f'<g transform="translate({number % COLUMNS * PANEL_WIDTH + 4} {number // COLUMNS * PANEL_HEIGHT})">')
        lines.extend(f"  {element}" for element in elements(panel, every[panel.case.title]))
        lines.append("</g>")
    return "\n".join([*lines, "</svg>", ""])


def elements(panel: Panel, results: Results) -> Iterator[str]:
    key, unit, digits, more_is_better = panel.row
    yield f'<text y="18" font-size="14" font-weight="bold">{escape(panel.title)}</text>'
    yield f'<text y="35" font-size="12">{unit}, {"more" if more_is_better else "less"} is better</text>'

    values = {name: [run[key] for run in results[name]] for name in BARS if name in results and key in results[name][0]}
    largest = max((value for runs in values.values() for value in runs), default=0)
    scale = BAR_WIDTH / largest if largest else 0
    for number, (name, runs) in enumerate(values.items()):
        label, color = BARS[name]
        top, median = 44 + number * LINE_HEIGHT, statistics.median(runs)
        low, high = LABEL_WIDTH + min(runs) * scale, LABEL_WIDTH + max(runs) * scale
        yield f'<text y="{top + 13}">{label}</text>'
        yield f'<rect x="{LABEL_WIDTH}" y="{top}" width="{max(median * scale, 1):.1f}" height="{BAR_HEIGHT}" fill="{color}" opacity="0.85"/>'
        yield f'<path d="M{low:.1f} {top + 4}v8m0 -4H{high:.1f}m0 -4v8" fill="none" stroke="#606770" stroke-width="1.5"/>'
        yield f'<text x="{high + 6:.1f}" y="{top + 13}" font-weight="bold">{median:,.{digits}f}</text>'


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    print(svg(json.loads(pathlib.Path(sys.argv[1]).read_text())), end="")
