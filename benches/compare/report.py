"""The tables of a comparison, in Markdown: medians with their ranges, goals, and failures."""

import math
import statistics
from collections.abc import Iterator

from benches.compare.brokers import FLUSHED_KAFKA
from benches.compare.case import Row, medians
from benches.compare.rounds import Rounds

# The heading of each server's column, and of the column that compares Highwater with it.
HEADINGS = {
    "highwater": ("Highwater", ""),
    "kafka": ("Kafka 4.4", "ratio"),
    FLUSHED_KAFKA: ("Kafka 4.4, flushed", "ratio"),
    "before": ("before", "ratio"),
    "ceiling": ("ceiling", "reached"),
}


def tables(finished: list[Rounds]) -> str:
    return f"{figure_table(finished)}\n\n{verdicts(finished)}".strip()


def verdicts(finished: list[Rounds]) -> str:
    goals = [cells for rounds in finished for cells in goal_rows(rounds)]
    failures = [[rounds.case.title, name, reason.replace("|", "/")] for rounds in finished for name, reason in rounds.failures.items()]
    parts = [
        table(["case", "figure", "goal", "limit", "Highwater", "met"], goals),
        table(["case", "failed", "reason"], failures),
    ]
    return "\n\n".join(part for part in parts if part)


def figure_table(finished: list[Rounds]) -> str:
    servers = [name for name in HEADINGS if any(name in rounds.results for rounds in finished)]
    headings = [heading for name in servers for heading in HEADINGS[name] if heading]
    rows = [
        [rounds.case.name, rounds.case.flush, row[1], *figure_cells(rounds, row, servers)]
        for rounds in finished
        for row in rounds.case.figures
        if rounds.results
    ]
    return table(["case", "flush mode", "figure", *headings], rows)


def figure_cells(rounds: Rounds, row: Row, servers: list[str]) -> Iterator[str]:
    key, _, digits, more_is_better = row
    values = {name: [run[key] for run in rounds.results.get(name, []) if key in run] for name in HEADINGS}
    for name in servers:
        yield "failed" if name in rounds.failures else with_range(values[name], digits)
        if name != "highwater":
            yield comparison(values["highwater"], values[name], more_is_better, as_share=name == "ceiling")


def with_range(values: list[float], digits: int) -> str:
    if not values:
        return ""
    median = number(statistics.median(values), digits)
    return median if len(values) == 1 else f"{median} ({number(min(values), digits)} to {number(max(values), digits)})"


def comparison(ours: list[float], others: list[float], more_is_better: bool, as_share: bool) -> str:
    """Returns Highwater's advantage."""
    pair = [statistics.median(values) if values else 0 for values in (ours, others)]
    if not all(0 < median < math.inf for median in pair):
        return ""
    advantage = pair[0] / pair[1] if more_is_better else pair[1] / pair[0]
    return f"{advantage * 100:.0f} %" if as_share else f"{advantage:,.{2 if advantage < 2 else 1}f} ×"


def goal_rows(rounds: Rounds) -> Iterator[list[str]]:
    found = medians(rounds.results)
    for goal in rounds.case.goals:
        key, unit, digits, more_is_better = goal.row
        try:
            ours, limit = found["highwater"][key], goal.limit(found)
        except KeyError:
            yield [rounds.case.name, unit, goal.text, "", "", "not measured"]
            continue
        is_met = ours >= limit if more_is_better else ours <= limit
        # One more digit shows on which side of the limit a close figure is.
        yield [rounds.case.name, unit, goal.text, number(limit, digits + 1), number(ours, digits + 1), "yes" if is_met else "no"]


def number(value: float, digits: int) -> str:
    return "not held" if math.isinf(value) else f"{value:,.{digits}f}"


def table(headings: list[str], rows: list[list[str]]) -> str:
    lines = [f"| {' | '.join(cells)} |" for cells in (headings, *rows)]
    return "\n".join([lines[0], "|---" * len(headings) + "|", *lines[1:]]) if rows else ""
