"""The cases in which a cloud's volume is the limit, and their goals: what does a bystander notice of a load, and of work beside it?"""

import functools
import math

from benches.compare.backlog import Work
from benches.compare.case import Case, Goal, fixed
from benches.compare.day import USUAL_SHARE, Day, measure, surroundings
from benches.compare.volume import Limits

# By the number of nodes. One node has a gp3 volume of AWS. Three have a fifth of it each, so that a small host can fill their disks.
LIMITS = {1: Limits(125e6, 3000, 0.001), 3: Limits(25e6, 600, 0.001)}
# A load keeps its rate if this share of it is acknowledged.
KEPT_SHARE = 0.95

LOAD = ("load_mb", "MB/s of the load", 1, True)
WRITE_P50 = ("write_p50", "ms p50 of a write", 1, False)
WRITE_P99 = ("write_p99", "ms p99 of a write", 0, False)
VERSIONS_P99 = ("versions_p99", "ms p99 of versions", 0, False)
ELECTIONS = ("elections", "elections", 0, False)
FAILED = ("failed", "failed or unanswered writes", 0, False)
DISK_WRITTEN = ("disk_written_mb", "MB/s written to a disk", 1, False)
DISK_READ = ("disk_read_mb", "MB/s read from a disk", 1, True)
WORK = ("work_mb", "MB/s of the backlog", 1, True)
FIGURES = [LOAD, WRITE_P50, WRITE_P99, VERSIONS_P99, ELECTIONS, FAILED, DISK_WRITTEN]


def day_case(name: str, nodes: int, day: Day, goals: list[Goal], flush: str = "defaults") -> Case:
    return Case(
        f"bad day, {'one node' if nodes == 1 else 'three nodes'}: {name}",
        flush,
        functools.partial(measure, day=day),
        [*FIGURES, DISK_READ, WORK] if day.work else FIGURES,
        nodes=nodes,
        # Three JVMs would overload a small host, and Kafka needs a plugin for uploads.
        has_rival=nodes == 1 and day.work is not Work.UPLOADS,
        has_before=True,
        # The images of the volumes stay in memory, so that the host's own disk does not show.
        fills_cache=False,
        surroundings=functools.partial(surroundings, day=day),
        goals=(*goals, fixed(FAILED, 0)),
    )


def days(nodes: int, usual: list[Goal], flood: list[Goal], work: Goal) -> list[Case]:
    limits = LIMITS[nodes]
    keeps_rate = fixed(LOAD, limits.bytes_per_second * USUAL_SHARE * KEPT_SHARE / 1e6)
    usual = [keeps_rate, *usual]
    beside_work = [keeps_rate, fixed(WRITE_P99, 200), work]
    return [
        day_case("usual", nodes, Day(limits), usual),
        day_case("flood", nodes, Day(limits, load_share=math.inf), flood),
        day_case("reader", nodes, Day(limits, work=Work.READER), beside_work),
        day_case("compaction", nodes, Day(limits, work=Work.COMPACTION), beside_work),
        day_case("uploads", nodes, Day(limits, work=Work.UPLOADS), beside_work),
        day_case("500 partitions", nodes, Day(limits, partitions=500), usual),
        day_case("not flushed", nodes, Day(limits), usual, flush="os"),
    ]


CASES = [
    *days(
        nodes=1,
        usual=[fixed(WRITE_P50, 20), fixed(WRITE_P99, 50)],
        flood=[fixed(LOAD, 80), fixed(WRITE_P99, 150), fixed(VERSIONS_P99, 20)],
        work=fixed(WORK, 25),
    ),
    *days(
        nodes=3,
        usual=[fixed(WRITE_P99, 100), fixed(ELECTIONS, 0)],
        flood=[fixed(LOAD, 20), fixed(WRITE_P99, 250)],
        # This only shows that the work ran.
        work=fixed(WORK, 1),
    ),
]
