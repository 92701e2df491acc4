"""Uses the shop's two pages in Chromium, and notes each view and click apart from what the pages send."""

import random
from collections import Counter
from datetime import datetime
from typing import NamedTuple

from playwright.sync_api import Browser, Page, Route

from tests.harness.check import check

# Products and searches, with the tags that they must get.
PRODUCTS = {
    "Wool boots": "shoes",
    "Beach sandals": "shoes",
    "Linen shirt": "clothes",
    "Sailor's scarf": "clothes",
    "Café cup": "kitchen",
    "Gift card": "other",
}
SEARCHES = {"BOOTS": "shoes", "Größe 42": "other", "<img src=x onerror=alert(1)> cup": "kitchen", "'); DROP VIEW tagged; --": "other"}
CLICKS_PER_VISIT = 5


class Event(NamedTuple):
    time: datetime
    kind: str
    tag: str
    text: str


class Site:
    """The pages in one browser. `events` counts what the visitors have done."""

    def __init__(self, browser: Browser, origin: str) -> None:
        self.browser, self.origin = browser, origin
        self.random = random.Random(1)
        self.events: Counter[Event] = Counter()
        self.complaints: list[str] = []

    def open(self) -> Page:
        """Returns a page with a storage of its own."""
        page = self.browser.new_page(viewport={"width": 1000, "height": 640})
        page.set_default_timeout(120_000)
        page.on("pageerror", lambda error: self.complaints.append(str(error)))
        page.on("dialog", lambda dialog: self.complaints.append(f"a script opened a dialog: {dialog.message}"))
        return page


class Visitor:
    """A browser whose clock stands still."""

    def __init__(self, site: Site, time: datetime) -> None:
        self.site, self.time, self.page = site, time, site.open()
        self.page.clock.set_fixed_time(time)

    def visit(self) -> None:
        """Searches, goes to the front page, and clicks. The first page is left before it has sent its event."""
        self.view_front_page()
        self.search(self.site.random.choice(list(SEARCHES)))
        self.view_front_page()
        for name in self.site.random.choices(list(PRODUCTS), k=CLICKS_PER_VISIT):
            self.page.get_by_role("listitem").filter(has_text=name).get_by_role("button").click()
            self.site.events[Event(self.time, "click", PRODUCTS[name], name)] += 1

    def view_front_page(self) -> None:
        self.page.goto(self.site.origin)
        self.site.events[Event(self.time, "view", "other", "")] += 1

    def search(self, text: str) -> None:
        self.page.get_by_label("Search for").fill(text)
        self.page.keyboard.press("Enter")
        self.page.get_by_role("heading", name=f"results for “{text}”").wait_for()
        self.site.events[Event(self.time, "view", SEARCHES[text], text)] += 1

    def lose_next_answer(self) -> None:
        """Lets a request reach its node, and gives the page a network error in place of the answer."""

        def lose(route: Route) -> None:
            route.fetch()
            route.abort()

        self.page.route("**/v1/topics/events/records", lose, times=1)

    def has_sent_all(self) -> bool:
        return bool(self.page.evaluate("localStorage.length === 0"))


class LivePage:
    def __init__(self, site: Site) -> None:
        self.site, self.page = site, site.open()
        self.page.goto(f"{site.origin}/live.html")
        self.page.get_by_role("status").filter(has_text="live").wait_for()

    def counts(self) -> dict[str, int]:
        return {kind: int(self.page.inner_text(f"#{kind}")) for kind in ("view", "click")}

    def check_shows(self, texts: list[str]) -> None:
        shown = self.page.locator("td:last-child").all_text_contents()
        check(set(texts) <= set(shown), f"the live page shows {shown}, which lacks some of {texts}")
        check(not self.site.complaints, f"a page has failed: {self.site.complaints}")
