"""Runs the job of each engine, kills it and the broker, and compares every result with the orders."""

import re
from collections import Counter
from collections.abc import Callable
from pathlib import Path

import pytest
from confluent_kafka import Consumer, TopicPartition

from tests.harness.check import Failure, check, check_equal
from tests.harness.pipeline import INSTALLED, Pipeline, say
from tests.harness.programs import JAVA
from tests.pipelines.windows.orders import PARTITIONS, Orders

HERE = Path(__file__).resolve().parent
END = "end"
# A kill can come too late for the transaction that it aims at.
KILL_ATTEMPTS = 10


class Reader:
    """Follows a topic from its start."""

    def __init__(self, run: Pipeline, topic: str, isolation: str = "read_committed") -> None:
        self.run, self.topic = run, topic
        settings = {"group.id": "unused", "enable.auto.commit": False, "reconnect.backoff.max.ms": 200, "log_level": 0}
        self.consumer = Consumer(settings | {"bootstrap.servers": run.address, "isolation.level": isolation})
        self.consumer.assign([TopicPartition(topic, partition, 0) for partition in range(PARTITIONS)])
        run.cleanup.callback(self.consumer.close)
        self.values: dict[tuple[object, object], str] = {}

    def read(self) -> dict[tuple[object, object], str]:
        """Returns all values so far, by partition and offset."""
        for message in self.consumer.consume(10_000, 0):
            if not message.error():
                self.values[message.partition(), message.offset()] = (message.value() or b"").decode()
        return self.values

    def wait_for(self, expected: list[str]) -> None:
        def is_complete() -> bool:
            found = set(self.read().values())
            wrong = sorted(found.difference(expected))
            check(not wrong, f"{self.topic} has {len(wrong)} wrong results: {wrong[:3]}; missing: {sorted(set(expected) - found)[:3]}")
            return len(found) == len(expected)

        self.run.wait_for(f"{len(expected)} results in {self.topic}", is_complete, interval=0.02)

    def read_to_end(self) -> Counter[str]:
        """Appends a last record to each partition, and counts the values before it. A hanging transaction would hide that record."""
        for partition in range(PARTITIONS):
            self.run.highwater("produce", self.topic, "-p", partition, input=f"{END}\n")
        self.run.wait_for(f"the end of {self.topic}", lambda: list(self.read().values()).count(END) == PARTITIONS)
        return Counter(value for value in self.values.values() if value != END)

    def check_exactly(self, expected: list[str]) -> int:
        self.wait_for(expected)
        check_equal(f"the number of copies in {self.topic}", dict(self.read_to_end()), dict.fromkeys(expected, 1))
        return len(expected)


class Job:
    """One job, its input and its output."""

    def __init__(self, run: Pipeline, *command: object) -> None:
        self.run = run
        for topic in "orders", "totals", "words", "batch-totals":
            run.highwater("topic", "create", topic, "--partitions", PARTITIONS)
        self.job = run.start("job", *command)
        self.orders = Orders(run.address)
        self.committed, self.written = Reader(run, "totals"), Reader(run, "totals", "read_uncommitted")

    def process_late_orders(self) -> None:
        # After a restart an engine may not know event time until it has read new orders, so the first window has none that are too late.
        for too_late in False, True:
            self.orders.close_window(too_late)
            self.wait_for_totals()
        check("'4.50 tea': an order needs" in self.job.output(), "the job did not report a record that is not an order")

    def wait_for_totals(self) -> None:
        for reader in self.committed, self.written:
            reader.wait_for(self.orders.totals())

    def wait_for_new_results(self) -> None:
        """Closes a window, and returns as soon as the job has written a result of it, usually before the commit."""
        before = set(self.orders.totals())
        self.orders.close_window()
        self.run.wait_for("a new result", lambda: set(self.written.read().values()) - before, interval=0.005)

    def aborted(self) -> int:
        self.run.wait_for("both readers", lambda: self.written.read().keys() >= self.committed.values.keys())
        return len(self.written.values) - len(self.committed.values)

    def restart(self) -> None:
        self.job.kill()
        self.job.start()

    def kill_job_in_transaction(self) -> None:
        before = self.aborted()
        for _ in range(KILL_ATTEMPTS):
            self.wait_for_new_results()
            self.restart()
            self.wait_for_totals()
            if aborted := self.aborted() - before:
                say(f"killed the job inside a transaction: {aborted} results were aborted and written again")
                return
        raise Failure(f"none of {KILL_ATTEMPTS} kills hit an open transaction")

    def kill_broker(self) -> None:
        self.wait_for_new_results()
        self.run.broker.kill()
        self.run.broker.start()
        self.wait_for_totals()
        say("killed the broker: the job continued")

    def survive_kills(self) -> None:
        self.process_late_orders()
        self.kill_job_in_transaction()
        self.kill_broker()
        self.process_late_orders()

    def input_counts(self) -> str:
        return f"{len(self.orders.committed)} orders ({self.orders.kinds['late']} late, {self.orders.kinds['too late']} too late)"

    def check_totals(self) -> str:
        windows = self.committed.check_exactly(self.orders.totals())
        return f"{self.input_counts()}, {windows} totals exactly once, {self.aborted()} aborted"


class FlinkTest(Job):
    def __init__(self, run: Pipeline, naming: str) -> None:
        self.command, self.state = [*java_job(run, "flink"), naming], run.folder / "state"
        super().__init__(run, *self.command)

    def restart(self) -> None:
        self.job.kill()
        checkpoints = [file.parent for file in self.state.glob("*/chk-*/_metadata")]
        self.job.command = [*self.command, str(max(checkpoints, key=lambda folder: int(folder.name.removeprefix("chk-"))))]
        self.job.start()

    def kill_job_before_commit(self) -> int:
        """Returns the number of results that the killed job wrote and the restored job committed."""
        before = set(self.written.read())
        (self.state / "hold").touch()
        self.wait_for_new_results()
        held = self.run.wait_for("the sink to stop", lambda: next(self.state.glob("held-*"), None))
        checkpoint = held.name.removeprefix("held-")
        held.unlink()
        self.run.wait_for(f"checkpoint {checkpoint}", lambda: any(self.state.glob(f"*/chk-{checkpoint}/_metadata")))
        self.job.kill()
        uncommitted = self.written.read().keys() - before - self.committed.read().keys()
        check(uncommitted, "the sink committed its results before the kill")
        self.restart()
        self.wait_for_totals()
        check(uncommitted <= self.committed.values.keys(), "the restored job did not commit the transaction of its checkpoint")
        say(f"killed the job between checkpoint {checkpoint} and its commit: the restored job committed {len(uncommitted)} results")
        return len(uncommitted)

    def kill_job_after_commit(self) -> None:
        """The restored job repeats the commit, with the older protocol. If the broker rejects that, Flink reports a loss of data."""
        self.restart()
        self.process_late_orders()
        errors = [line for line in self.job.output().splitlines() if " ERROR " in line and "KafkaCommitter" in line]
        check(not errors, f"Flink failed to repeat a commit: {errors[:1]}")
        say("killed the job after a commit: the restored job logged no failed commit")


def java_job(run: Pipeline, engine: str, *flags: str) -> list[str]:
    options = ["-Xmx1g", f"-Djava.io.tmpdir={run.folder}", "-Dorg.slf4j.simpleLogger.showDateTime=true", *flags]
    return [*JAVA, *options, "-cp", f"{INSTALLED}/{engine}-job:{INSTALLED}/{engine}/*", "Totals", run.address, str(run.folder / "state")]


def streams(run: Pipeline) -> str:
    test = Job(run, *java_job(run, "streams"))
    test.survive_kills()
    return f"{test.check_totals()}, {Reader(run, 'words').check_exactly(test.orders.word_counts())} word counts exactly once"


def flink(run: Pipeline) -> str:
    test = FlinkTest(run, "INCREMENTING")
    resumed = 0
    # The strategies find open transactions differently: by trying transactional ids, or by asking the broker.
    for naming in "INCREMENTING", "POOLING":
        test.process_late_orders()
        test.command[-1] = naming
        say(f"transaction naming strategy {naming}")
        test.kill_job_after_commit()
        resumed += test.kill_job_before_commit()
        test.kill_job_in_transaction()
        test.kill_broker()
    return f"{test.check_totals()}, {resumed} committed from a checkpoint"


def spark(run: Pipeline) -> str:
    packages = "java.lang", "java.lang.invoke", "java.nio", "java.util", "sun.nio.ch", "sun.util.calendar"
    command = java_job(run, "spark", *(f"--add-opens=java.base/{package}=ALL-UNNAMED" for package in packages))
    test = Job(run, *command, "stream")
    test.process_late_orders()
    test.wait_for_new_results()
    test.restart()
    test.wait_for_totals()
    say("killed the job while it wrote results")
    test.process_late_orders()
    test.kill_broker()
    test.job.kill()
    found = test.committed.read_to_end()
    check_equal("totals", dict.fromkeys(found, "present"), dict.fromkeys(test.orders.totals(), "present"))
    run.call(*command, "batch")
    say("ran the batch job")
    batch = Reader(run, "batch-totals").check_exactly(test.orders.totals(batch=True))
    return f"{test.input_counts()}, {len(found)} totals as a stream, {found.total() - len(found)} repeated, {batch} totals in batch"


def beam(run: Pipeline) -> str:
    """The direct runner has its state only in memory, so the job is not killed."""
    test = Job(run, *java_job(run, "beam"))
    test.process_late_orders()
    test.kill_broker()
    test.process_late_orders()
    return test.check_totals()


def quixstreams(run: Pipeline) -> str:
    test = Job(run, INSTALLED / "quixstreams/bin/python3", HERE / "quix_totals.py", run.address, run.folder / "state")
    test.survive_kills()
    return test.check_totals()


@pytest.mark.long
def test_the_page_shows_the_code_of_the_jobs() -> None:
    """Each block of code on the page is a part of a job, apart from its indentation."""
    jobs = " ".join(word for file in (*HERE.glob("*/Totals.java"), HERE / "quix_totals.py") for word in file.read_text().split())
    for block in re.findall(r"```\w+\n(.*?)```", (HERE / "README.md").read_text(), re.DOTALL):
        check(" ".join(block.split()) in jobs, f"no job has this code of README.md: copy it again\n{block}")


# `-k` matches parts of these names, so none is a part of another.
ENGINES = {"kafka-streams": streams, "flink": flink, "spark": spark, "beam": beam, "quixstreams": quixstreams}


@pytest.mark.long
@pytest.mark.parametrize(
    "engine",
    [
        pytest.param(engine, id=name, marks=pytest.mark.installs("tests/pipelines/windows/install", engine.__name__))
        for name, engine in ENGINES.items()
    ],
)
def test_the_totals_are_exact(run: Pipeline, engine: Callable[[Pipeline], str]) -> None:
    say(engine(run))
