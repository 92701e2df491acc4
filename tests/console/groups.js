// Consumer groups: lag, members, rebalances, reset and deletion.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertFits } from "./layout.js";
import {
  button,
  card,
  change,
  eventually,
  fill,
  inspect,
  refresh,
  row,
  see,
  submit,
  visit,
  withPage,
} from "./support/browser.js";
import { FIRST_ORDER, ORDERS, produce } from "./support/shop.js";

const figure = (page, name) => page.locator(".figures div").filter({ hasText: name }).locator("dd");
const seeLag = (page, lag) =>
  eventually(async () => assert.equal(await figure(page, "Lag in records").innerText(), lag));

const minutesSince = (order) => (Date.now() - FIRST_ORDER - order * 1000) / 60_000;

/**
 * The age is that of the newest record in the order's batch, which may be the last order. The page rounds to a minute or a tenth of an
 * hour, and may have asked up to a minute ago.
 */
function assertAgeOfOrder(order, amount, unit) {
  const shownMinutes = unit === "h" ? amount * 60 : amount;
  const rounding = unit === "h" ? 3 : 0.5;
  const least = minutesSince(ORDERS - 1) - rounding - 1;
  const most = minutesSince(order) + rounding;
  assert.ok(least <= shownMinutes && shownMinutes <= most, `${amount} ${unit} is not ${least} to ${most} minutes`);
}

/** Nodes measure every 30 s, and the page asks as often. */
const HISTORY_WAIT_MS = 90_000;

export function testGroups(node) {
  test("a group's page gets the lag from before it was opened", () =>
    withPage(node, "groups", async (page) => {
      const hasLag = async (response) =>
        response.url().includes("lag-history") && (await response.json()).samples.at(-1)?.records === 150;
      const history = page.waitForResponse(hasLag, { timeout: HISTORY_WAIT_MS });
      await page.getByRole("link", { name: "billing" }).click();
      const { samples } = await (await history).json();
      assert.ok(samples.at(-1).ms > 0 && samples.at(-1).time < Date.now(), JSON.stringify(samples));
    }));

  test("a group's lag is shown in records and time, moves, and is reset after a preview", () =>
    withPage(node, "groups", async (page) => {
      const shown = /150\s+([\d.]+) (min|h)\s+0\s+empty/.exec(await row(page, "billing").innerText());
      assert.ok(shown, "the row has the lag in records and in time");
      assertAgeOfOrder(450, Number(shown[1]), shown[2]);
      await inspect(page, "groups");
      await page.getByRole("link", { name: "billing" }).click();
      await seeLag(page, "150");

      const dialog = await submit(page, "Reset offsets", {
        Partitions: "0, 2",
        "Reset to": "An offset",
        Offset: "100",
      });
      await see(row(dialog, "orders-2"), "repeats 50");
      await inspect(page, "reset");
      assert.match(await node.run("group lag billing"), /150 records behind/);
      await fill(dialog, { "Type “billing” to confirm": "billing" });
      await button(dialog, "Reset").click();
      await seeLag(page, "250");

      const consumer = node.start("consume orders -g billing -X auto.commit.interval.ms=100");
      await seeLag(page, "0");
      await see(page, "orders: partitions 0, 1, 2");
      await inspect(page, "group");
      await submit(page, "Reset offsets");
      await fill(dialog, { "Type “billing” to confirm": "billing" });
      await button(dialog, "Reset").click();
      await see(dialog.getByRole("alert"), "the group has members");
      await button(dialog, "Close").click();
      await submit(page, "Delete", { "Type “billing” to confirm": "billing" });
      await see(dialog.getByRole("alert"), "deleting group billing: the group has members");
      consumer.kill();
    }));

  test("the preview of a reset has totals, and begins with the partitions that skip records", async () => {
    await node.run("topic create wide -p 8 -r 1");
    await produce(
      node,
      "wide",
      Array.from({ length: 80 }, (_, index) => ({ partition: index % 8, value: index })),
    );
    await node.run("group reset late -t wide -p 0-5 --to 8 --yes");
    await node.run("group reset late -t wide -p 7 --to 1 --yes");
    await withPage(node, "groups/late", async (page) => {
      const dialog = await submit(page, "Reset offsets", { "Reset to": "An offset", Offset: "5" });
      await see(dialog, "Skips 4 records in 1 partition");
      await see(dialog, "Sets the first offset in 1 partition");
      await see(dialog, "Repeats 18 records in 6 partitions");
      assert.match(await dialog.locator("tbody").innerText(), /^wide-7\s.*skips 4 records\s+wide-6\s/s);
    });
    await node.run("group delete late --yes");
    await node.run("topic delete wide --yes");
  });

  test("the lag history stays when its node is lost, and the page says what it lacks", () =>
    withPage(node, "groups", async (page) => {
      let history = { samples: [{ time: Date.now() - 600_000, records: 7, ms: 1000 }], missing: [] };
      const begin = new Date(history.samples[0].time).toLocaleString("sv", { timeZone: "Europe/Berlin" });
      await page.route("**/api/lag-history?*", (route) => route.fulfill({ json: history }));
      await visit(page, "groups/warehouse");
      await see(page, `The lag history begins at ${begin}`);
      history = { samples: [], missing: ["no answer in time for the charts of node 2"] };
      await refresh(page);
      await see(page, /The lag history may be incomplete.*node 2/);
      await see(page, `The lag history begins at ${begin}`);
    }));

  test("partitions without a commit are listed, and a list that has failed does not read as empty", async () => {
    await node.run("group reset audit -t orders -p 1 --to 190 --yes");
    await withPage(node, "groups", async (page) => {
      // By their names, audit with a lag of 10 would come before warehouse with 12.
      await row(page, "audit").waitFor();
      assert.deepEqual(await page.locator("tbody .name").allInnerTexts(), ["warehouse", "audit", "billing"]);
      await visit(page, "groups/audit");
      await see(page, "The lag leaves out 2 partitions");
      assert.equal(await row(page, "orders").count(), 3);
      await page.route("**/api/groups", (route) => route.fulfill({ json: { groups: [], missing: ["no answer"] } }));
      await visit(page, "groups");
      await see(page, "the list may be incomplete");
      await visit(page, "");
      await see(figure(page, "Groups"), "the list is incomplete");
    });
  });

  test("the group of an archive is marked, and says what its lag means", async () => {
    const name = "highwater-archive.orders.0123abcd";
    await node.run(`group reset ${name} -t orders --to -1 --yes`);
    await withPage(node, "topics/orders/groups", async (page) => {
      assert.equal(await row(page, name).locator(".badge.accent").innerText(), "archive");
      await page.getByRole("link", { name }).click();
      await seeLag(page, "3");
      await see(page, "its lag is what the table lacks");
    });
    await node.run(`group delete ${name} --yes`);
  });

  test("a group's page lists its rebalances, and names the member that keeps causing them", async () => {
    const client = "<b>`flaky`</b>";
    const joinAndLeave = () => node.run(`consume orders -g restless -n 1 -X client.id=${client}`);
    await joinAndLeave();
    await withPage(node, "groups/restless", async (page) => {
      const rebalances = card(page, "Rebalances");
      await see(rebalances, /History since .* UTC\+[12]\. A new coordinator/);
      assert.equal(await page.getByText("keeps causing").count(), 0);
      await joinAndLeave();
      await joinAndLeave();
      await refresh(page);
      await see(page.getByRole("status"), `client ${client} on 127.0.0.1 keeps causing rebalances: 3 times`);
      await see(rebalances.locator("tbody tr").first(), `left ${client} on 127.0.0.1`);
      await see(rebalances.locator("tbody tr").last(), "joined");
      await assertFits(page, "rebalances");
    });
    await node.run("group delete restless --yes");
  });

  test("any text can be the name of a group", async () => {
    const names = ["..", `a/b?c#d&e=%2F+ <img src=x onerror=alert(1)> "ü"`];
    for (const name of names) await node.run(["group", "reset", name, "-t", "orders", "--to", "-1", "--yes"]);
    await withPage(node, "topics/orders/groups", async (page) => {
      for (const name of names) {
        await page.getByRole("link", { name, exact: true }).click();
        await seeLag(page, "3");
        assert.equal(await page.locator("h1").textContent(), name);
        await change(page, "Delete", { [`Type “${name}” to confirm`]: name });
        await visit(page, "topics/orders/groups");
      }
    });
    assert.doesNotMatch(await node.run("group list"), /\.\.|img/);
  });
}
