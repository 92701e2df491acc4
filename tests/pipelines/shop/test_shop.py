"""Shops in Chromium while the function, a node and the archiver are killed, and compares all totals with what the visitors did."""

import contextlib
import json
import os
import shlex
import shutil
import sys
import threading
from collections import Counter
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

import pytest
from playwright.sync_api import sync_playwright

from tests.harness.check import check, check_equal, check_page
from tests.harness.network import own_network
from tests.harness.pipeline import DUCKDB, INSTALLED, Pipeline, add_to_path, configured, say
from tests.harness.ports import free_port
from tests.harness.programs import ROOT
from tests.pipelines.shop.browser import SEARCHES, Event, LivePage, Site, Visitor

HERE = Path(__file__).resolve().parent
PAGE = ROOT / "docs/pipelines/shop.md"
SITE_PORT, FUNCTION_PORT = free_port(), free_port()
ORIGIN = f"http://127.0.0.1:{SITE_PORT}"
NOW = datetime.now(UTC).replace(microsecond=0)
# The last one is too old for the report.
CLOCKS = [NOW, NOW - timedelta(days=1), NOW - timedelta(days=30)]
NOT_EVENTS = [{"value": {"kind": "view"}}, {"key": "a", "value": [1]}, {"key": "b", "value": {"kind": "view", "text": "", "time": "noon"}}]
CHROMIUM_FLAGS = ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"]


def from_page(start: str) -> list[str]:
    """Returns the arguments of the page's command `highwater START…`."""
    page = configured(PAGE, {"127.0.0.1:8081": f"127.0.0.1:{FUNCTION_PORT}", "\\\n": ""})
    (line,) = (line for line in page.splitlines() if line.startswith(f"    highwater {start}"))
    return [word for word in shlex.split(line, comments=True)[1:] if word != "&"]


def post(url: str, body: bytes) -> None:
    urlopen(Request(url, body, {"Content-Type": "application/json"}), timeout=60).close()


class Shop:
    """All parts of the pipeline."""

    def __init__(self, run: Pipeline) -> None:
        assert run.cluster
        self.run, self.cluster = run, run.cluster
        self.nodes = [f"http://{node.http}" for node in self.cluster.brokers.values()]
        run.highwater(*from_page("topic create events"))
        run.highwater(*from_page("topic create tagged"))
        self.start_function()
        archive = from_page("archive")
        self.archiver = run.start("archiver", run.binary, *archive, "--json", "-b", run.address)

        self.site = self.start_site()
        self.live = LivePage(self.site)
        self.visitors = [Visitor(self.site, time) for time in CLOCKS]

    def start_function(self) -> None:
        secret = json.loads(self.run.highwater(*from_page("subscription create"), "--json"))["secret"]
        self.environment = dict(os.environ, WEBHOOK_SECRET=secret, NODES=",".join(self.nodes), PYTHONDONTWRITEBYTECODE="1")
        command = [INSTALLED / "functions/bin/python3", "-m", "functions_framework", "--source", HERE / "main.py", "--target", "tag"]
        self.function = self.run.start("function", *command, "--host", "127.0.0.1", "--port", FUNCTION_PORT, env=self.environment)

    def start_site(self) -> Site:
        folder = shutil.copytree(HERE / "site", self.run.folder / "site")
        (folder / "nodes.js").write_text(configured(folder / "nodes.js", {'["http://127.0.0.1:8080"]': json.dumps(self.nodes)}))
        server = self.run.start("site", sys.executable, "-um", "http.server", SITE_PORT, "--bind", "127.0.0.1", "--directory", folder)
        self.run.wait_for("the web server", lambda: "Serving" in server.output())

        playwright = self.run.cleanup.enter_context(sync_playwright())
        browser = playwright.chromium.launch(executable_path="/usr/bin/chromium", args=CHROMIUM_FLAGS)
        return Site(self.run.cleanup.enter_context(browser), ORIGIN)

    def visit(self) -> None:
        for visitor in self.visitors:
            visitor.visit()

    def settle(self) -> None:
        """Waits until each event has passed the function, and checks the live page."""
        self.run.wait_for("the pages to send their events", lambda: all(visitor.has_sent_all() for visitor in self.visitors), 120)
        self.run.wait_for("the live page", lambda: sum(self.live.counts().values()) >= self.site.events.total(), 120)
        check_equal("the live page", self.live.counts(), Counter(event.kind for event in self.site.events.elements()))

    def records(self, topic: str) -> int:
        return len(self.run.highwater("consume", topic, "--exit", "--output", "json").splitlines())

    def archived(self) -> int:
        """Returns the number of records in the table, as a reader other than `highwater sql` sees it."""
        return int(self.run.call("duckdb", "-csv", "-noheader", "-c", "SELECT count(*) FROM iceberg_scan('lake/tagged')"))

    def sql(self, script: str) -> list[dict[str, Any]]:
        output = self.run.highwater("sql", "tagged", "--archive", "lake/tagged", "--json", input=script)
        return [json.loads(line) for line in output.splitlines()]

    def lose_an_answer(self) -> None:
        self.visit()
        self.settle()
        self.visitors[0].lose_next_answer()
        self.visitors[0].view_front_page()
        self.settle()
        check(self.records("events") > self.site.events.total(), "the page did not repeat its request")
        say("dropped a node's answer to the page: the page sent its event again")

    def kill_function_after_write(self) -> None:
        """Leads the function's writes through a relay, which kills it as soon as the node has taken one."""
        node, function = self.nodes[0], self.function

        class Relay(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                post(node + self.path, self.rfile.read(int(self.headers["Content-Length"])))
                function.kill()

        function.kill()
        with HTTPServer(("127.0.0.1", 0), Relay) as relay:
            self.environment["NODES"] = f"http://127.0.0.1:{relay.server_port}"
            function.start()
            relaying = threading.Thread(target=relay.handle_request, daemon=True)
            relaying.start()
            self.visit()
            relaying.join(120)
        check(not function.process, "the function wrote nothing")

        self.environment["NODES"] = ",".join(self.nodes)
        function.start()
        self.settle()
        say("killed the function between its write and its answer: the node pushed these events again")

    def kill_node(self) -> None:
        """Kills the node that the pages and the function use. It comes back at the same HTTP address."""
        node = self.cluster.brokers[1]
        node.command[node.command.index("--http") + 1] = node.http
        self.visit()
        node.kill()
        self.visit()
        self.settle()
        self.cluster.start()
        self.run.highwater("cluster", "health", "--wait", 60)
        say("killed node 1: both pages, the function and the archiver went on with the others")

    def kill_archiver(self) -> None:
        self.run.wait_for("a commit", lambda: '"commit"' in self.archiver.output())
        self.visitors[0].visit()
        self.settle()
        self.archiver.kill()
        self.visit()
        self.settle()
        self.check_count()
        archived, records = self.archived(), self.records("tagged")
        check(0 < archived < records, f"the table has {archived} of {records} records, so the count did not need both parts")
        self.archiver.start()
        say(f"killed the archiver: the live count is exact, from {archived} records in the table and {records - archived} only in the topic")

    def send_odd_input(self) -> None:
        post(f"{self.nodes[0]}/v1/topics/events/records", json.dumps(NOT_EVENTS).encode())
        self.run.wait_for("the function to report odd records", lambda: self.function.output().count("not an event") >= len(NOT_EVENTS))
        for text in SEARCHES:
            self.visitors[0].search(text)
        self.visitors[0].view_front_page()
        self.settle()
        self.live.check_shows(list(SEARCHES))
        self.live.page.screenshot(path=INSTALLED / "shop-live.png")
        self.visitors[0].page.screenshot(path=INSTALLED / "shop-front.png")

    def check_count(self) -> None:
        counted = {row["kind"]: row["events"] for row in self.sql((HERE / "count.sql").read_text())}
        check_equal("the live count", counted, Counter(event.kind for event in self.site.events.elements() if event.time == NOW))

    def check_report(self) -> None:
        rows = self.sql((HERE / "report.sql").read_text())
        reported = Counter({(row["day"], row["tag"], kind): row[f"{kind}s"] for row in rows for kind in ("view", "click")})
        recent = (event for event in self.site.events.elements() if event.time != CLOCKS[-1])
        check_equal("the report", +reported, Counter((str(event.time.date()), event.tag, event.kind) for event in recent))

    def check_table(self) -> str:
        def is_complete() -> bool:
            lag = json.loads(self.run.highwater("subscription", "describe", "tag", "--json"))["lag"]
            return lag == 0 and self.archived() >= self.records("tagged")

        self.run.wait_for("the archiver to catch up", is_complete, 120, 1)
        events, sent, records = self.site.events.total(), self.records("events") - len(NOT_EVENTS), self.records("tagged")
        check(self.archived() == records, f"the table has {self.archived()} rows for {records} records")
        check(events < sent < records, f"not each step repeated an event: {events} events, {sent} records sent, {records} tagged")

        rows = self.sql("SELECT epoch(time) AS seconds, kind, tag, text FROM tagged_latest;")
        found = Counter(Event(datetime.fromtimestamp(row["seconds"], UTC), row["kind"], row["tag"], row["text"]) for row in rows)
        check_equal("the events in the table", found, self.site.events)
        return f"{events} events became {sent} records by the pages' retries and {records} by the function's, each of them once in the table"


@pytest.mark.long
@pytest.mark.installs("tests/pipelines/shop/install")
def test_all_totals_are_exact(binary: str, folder: Path, cleanup: contextlib.ExitStack) -> None:
    if os.geteuid() == 0:
        # Chromium aborts its requests whenever an interface comes or goes, and tests of network faults create some.
        cleanup.enter_context(own_network())
    add_to_path(DUCKDB)
    run = Pipeline(binary, folder, cleanup, "push.allow=127.0.0.1/32:*", f"http.cors.origins={ORIGIN}", nodes=3)
    check_page(PAGE, HERE / "report.sql", HERE / "count.sql")
    shop = Shop(run)
    shop.lose_an_answer()
    shop.kill_function_after_write()
    shop.kill_node()
    shop.kill_archiver()
    shop.send_odd_input()

    result = shop.check_table()
    shop.check_report()
    shop.check_count()
    shop.settle()
    print(run.highwater("sql", "tagged", "--archive", "lake/tagged", input=(HERE / "report.sql").read_text()), end="")
    say(f"{result}; the report, the live count and the live page are exact")
