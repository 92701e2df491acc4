"""Writes rotating log files under rsyslog and syslog-ng, kills broker and indexer, and checks the index and the alerts."""

import time
from collections import defaultdict
from pathlib import Path

import index
import pytest
import topics

from tests.harness.check import check, check_equal, check_page
from tests.harness.pipeline import INSTALLED, PYTHON, Pipeline, configured, debian_environment, say
from tests.harness.process import Process

HERE = Path(__file__).resolve().parent
ROTATIONS = 5
LINES_PER_WRITE = 2500
# The bytes in the file, the line in the index, and a phrase that finds only this line.
UNUSUAL = [
    (b"\xef\xbb\xbfwritten on Windows\r\n", "written on Windows", "WRITTEN"),
    (b"caf\xe9 costs 3 \x80\n", "café costs 3 €", "cafe costs"),
    ("Grüße 東京 🙂\n".encode(), "Grüße 東京 🙂", "東京"),
    (b'O\'Brien said "NOT (this*" \\ 100%\n', 'O\'Brien said "NOT (this*" \\ 100%', "O'Brien said \"NOT (this*"),
    (b"\tat shop.Cart.add(Cart.java:7)\n", "\tat shop.Cart.add(Cart.java:7)", "Cart.java:7"),
    (b"\x1b[33mWARN\x1b[0m in color\n", "WARN in color", "warn in color"),
    (b"\x1b[01;31m\x1b[Kmarked \x1b(B\x1b[mby grep\n", "marked by grep", "marked by grep"),
    ("Nguyễn is cut at é".encode()[:-1] + b"\n", "Nguyễn is cut at \ufffd", "nguyen"),
    (b"long " * 6000 + b"ending\n", "long " * 6000 + "ending", "long ending"),
]


class LogFile:
    def __init__(self, path: Path) -> None:
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(b"".join(data for data, _, _ in UNUSUAL))
        self.path = path
        self.lines = [line for _, line, _ in UNUSUAL]

    def write(self, count: int, text: str = "INFO served request") -> None:
        lines = [f"{text} {len(self.lines) + number}" for number in range(count)]
        self.lines += lines
        with self.path.open("a") as file:
            file.write("".join(f"{line}\n" for line in lines))

    def rotate(self, number: int) -> None:
        self.path.rename(f"{self.path}.{number}")
        self.path.touch()


class Index:
    """The lines that the index has of each file, in the order of their first appearance."""

    def __init__(self, run: Pipeline) -> None:
        self.database = topics.open_database(str(run.folder / "logs.db"), index.SCHEMA)
        self.rows = 0
        self.lines: dict[str, dict[str, None]] = defaultdict(dict)

    def has_ends_of(self, files: list[LogFile]) -> bool:
        for source, line in self.database.execute("SELECT source, line FROM lines WHERE rowid > ? ORDER BY rowid", (self.rows,)):
            self.rows += 1
            self.lines[source.partition(":")[2]][line] = None
        return all(file.lines[-1] in self.lines[str(file.path)] for file in files)


def start_rsyslog(run: Pipeline) -> Process:
    root, config = INSTALLED / "rsyslog", run.folder / "rsyslog.conf"
    paths = {"/var/log/shop": run.folder / "rsyslog", "/var/spool/rsyslog": run.folder}
    own_messages = f'global(processInternalMessages="on")\naction(type="omfile" file="{run.folder}/rsyslog.log")\n'
    config.write_text(own_messages + configured(HERE / config.name, {"127.0.0.1:9092": run.address, **paths}))
    modules = next(root.glob("usr/lib/*/rsyslog"))
    return run.start("rsyslog", root / "usr/sbin/rsyslogd", "-n", "-iNONE", "-f", config, "-M", modules, env=debian_environment(root))


def start_syslog_ng(run: Pipeline) -> Process:
    root, config = INSTALLED / "syslog-ng", run.folder / "syslog-ng.conf"
    config.write_text(configured(HERE / config.name, {"127.0.0.1:9092": run.address, "/var/log/shop": run.folder / "syslog-ng"}))
    state = [f"--{option}={run.folder}/syslog-ng.{option}" for option in ("persist-file", "pidfile", "control")]
    options = ["--foreground", "--stderr", "--no-caps", "-f", config, "--module-path", root / "usr/lib/syslog-ng/3.38", *state]
    return run.start("syslog-ng", root / "usr/sbin/syslog-ng", *options, env=debian_environment(root, "usr/lib/syslog-ng"))


def plant_error(run: Pipeline, file: LogFile, alerts: Process) -> float:
    """Returns the seconds from writing an error to its alert."""
    started = time.monotonic()
    file.write(1, "ERROR payment failed for $(order)")
    run.wait_for("the alert", lambda: f"{file.path}\t{file.lines[-1]}\n" in alerts.output(), interval=0.02)
    seconds = time.monotonic() - started
    say(f"alert for {file.path.relative_to(run.folder)} after {seconds:.1f} s")
    return seconds


def check_searches(run: Pipeline, files: list[LogFile]) -> None:
    search = [PYTHON, HERE / "search.py"]
    for _, line, phrase in UNUSUAL:
        found = {tuple(match.split("\t", 1)[1].partition(":")[2].split("\t", 1)) for match in run.call(*search, "logs.db", phrase).splitlines()}
        check(found == {(str(file.path), line) for file in files}, f"the search for {phrase} found {found!r:.500}")
    run.check_rejected("has no letter or digit", *search, "logs.db", '"')
    run.check_rejected("is not valid text", *search, "logs.db", "caf\udce9")
    run.check_rejected("missing.db does not exist", *search, "missing.db", "error")
    run.check_rejected("that index.py has written", *search, "mailbox", "error")
    run.check_rejected("not a valid topic name", PYTHON, HERE / "index.py", "-b", run.address, "my logs", "other.db")
    (run.folder / "trace").write_text("Traceback\nof Zoë", encoding="utf-16")
    run.highwater("produce", "logs", "trace", "--input", "raw")
    printed = run.wait_for("a record of two lines", lambda: run.call(*search, "logs.db", "traceback"))
    check(printed.endswith("\tTraceback\\nof Zoë\n"), f"a record of two lines in UTF-16 was printed as {printed!r}")


@pytest.mark.long
@pytest.mark.installs("tests/pipelines/logs/install")
def test_each_line_reaches_the_index(run: Pipeline) -> None:
    run.highwater("topic", "create", "logs", "-p", 3)
    files = [LogFile(run.folder / shipper / name) for shipper in ("rsyslog", "syslog-ng") for name in ("web.log", "back office.log")]
    indexed = Index(run)
    shippers = [start_rsyslog(run), start_syslog_ng(run)]
    indexer = run.start("index", PYTHON, HERE / "index.py", "-b", run.address, "logs", "logs.db")
    alerts = run.start("alert", PYTHON, HERE / "alert.py", "logs.db", "error", "payment failed", "--command", "cat >> mailbox")

    def write(count: int = LINES_PER_WRITE) -> None:
        for file in files:
            file.write(count)

    def shippers_miss_broker() -> bool:
        # rsyslog notices only when it has a line to send. It may suspend its action before it hears that all brokers are down.
        write(1)
        return all(any(text in shipper.output() for text in ("are down", "Broker transport failure")) for shipper in shippers)

    def wait_for_index() -> None:
        run.wait_for("the last line of each file in the index", lambda: indexed.has_ends_of(files), seconds=120)

    wait_for_index()
    delays = [plant_error(run, file, alerts) for file in files[::2]]
    for rotation in range(1, ROTATIONS + 1):
        write()
        if rotation == 2:
            say("killing the broker")
            run.broker.kill()
        for file in files:
            file.rotate(rotation)
        write()
        if rotation == 2:
            run.wait_for("both shippers to miss the broker", shippers_miss_broker)
            run.broker.start()
        if rotation == 3:
            before = indexed.rows
            run.wait_for("the indexer to be busy", lambda: indexed.has_ends_of(files) or indexed.rows > before, interval=0.01)
            say("killing the indexer and the alert program")
            for process in indexer, alerts:
                process.kill()
                process.start()
        wait_for_index()
        say(f"rotation {rotation}: {indexed.rows} lines in the index")

    say("stopping the shippers while the files grow")
    for shipper in shippers:
        shipper.stop()
    write()
    for shipper in shippers:
        shipper.start()
    wait_for_index()
    delays += [plant_error(run, file, alerts) for file in files[1::2]]
    wait_for_index()

    for file in files:
        check_equal(f"lines of {file.path}", dict(enumerate(indexed.lines[str(file.path)])), dict(enumerate(file.lines)))
    records = sum(topics.stored_offsets(indexed.database).values())
    check(indexed.rows == records, f"the index has {indexed.rows} lines for {records} records")
    mailbox = (run.folder / "mailbox").read_text()
    check(mailbox == alerts.output() and mailbox.count("\n") == len(delays), f"expected {len(delays)} alerts, got:\n{mailbox}")
    pager = run.start("pager", *alerts.command, "--command", "cat >> pager")
    run.wait_for("the same alerts for a second command", lambda: pager.output() == mailbox)
    check_searches(run, files)
    check_page(HERE / "README.md", HERE / "rsyslog.conf", HERE / "syslog-ng.conf")
    written = sum(len(file.lines) for file in files)
    say(f"{written} lines in order, 0 missing, {records - written} repeated; {len(delays)} alerts, the slowest after {max(delays):.1f} s")
