// Share groups, push subscriptions, and their dead letters.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { test } from "node:test";
import { button, change, eventually, fill, inspect, row, see, submit, visit, withPage } from "./support/browser.js";
import { IS_LONG } from "./support/nodes.js";
import { produce } from "./support/shop.js";

const figure = (page, name) => page.locator(".figures div").filter({ hasText: name }).locator("dd");
const seeFigure = (page, name, text) =>
  eventually(async () => assert.equal(await figure(page, name).innerText(), text));
const tab = (page, name) => page.getByRole("link", { name, exact: true }).click();

async function work(node, verb, body) {
  const request = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(`${node.origin}/v1/queues/thumbnails/${verb}`, request);
  assert.equal(response.status, 200);
  return response.json();
}

async function receive(node) {
  return (await work(node, "receive", { topics: ["photos"], max: 10, wait_ms: 20_000, lock_ms: 600_000 })).records;
}

/** Submits a dialog that ends with a report, and closes it once that has this text. */
async function sendAgain(page, opener, report) {
  const dialog = await submit(page, opener);
  await see(dialog, report);
  await button(dialog, "Done").click();
}

export function testQueues(node) {
  test("a share group gets dead letters, which show their reason and are sent again", async () => {
    await node.run("topic create photos -p 1");
    await produce(
      node,
      "photos",
      ["cat", "<img src=x>", "dog"].map((key) => ({ key, value: { file: `${key}.png` } })),
    );
    const [cat, odd, dog] = await receive(node);
    await work(node, "settle", { done: [dog.receipt] });
    await withPage(node, "groups", async (page) => {
      await see(row(page, "thumbnails"), "share group");
      await tab(page, "thumbnails");
      await seeFigure(page, "Lag in records", "2");
      if (IS_LONG) await inspect(page, "share-group");

      await tab(page, "Dead letters");
      await see(page, "The group has no dead-letter topic");
      await change(page, "Add a dead-letter topic", { Topic: "dlq.photos" });
      await see(page, "In topic");
      await see(page, "No dead letters wait");
      await tab(page, "Settings");
      await change(page, "Edit share.record.lock.duration.ms", { Value: "45s" });
      await see(row(page, "share.record.lock.duration.ms"), "45000");
      const reject = [cat, odd].map(({ receipt, key }) => ({ receipt, reason: `cannot decode ${key}` }));
      await work(node, "settle", { reject });

      await tab(page, "Dead letters");
      await see(page, "cannot decode <img src=x>");
      await inspect(page, "letters");
      await button(page, "Show letter 0:0").click();
      await see(page.getByRole("dialog"), "cat.png");
      if (IS_LONG) await inspect(page, "letter");
      await button(page, "Close").click();
      await sendAgain(page, "Send again: letter 0:0", "1 record sent again");
      const again = await receive(node);
      assert.deepEqual(
        again.map(({ key, attempt }) => [key, attempt]),
        [["cat", 1]],
      );
      await work(node, "settle", { done: [again[0].receipt] });
      await sendAgain(page, "Send all again", "2 records sent again");
      await see(page, "No dead letters wait");

      await tab(page, "Progress");
      await seeFigure(page, "Lag in records", "2");
      const dialog = await submit(page, "Reset offsets");
      await fill(dialog, { "Type “thumbnails” to confirm": "thumbnails" });
      await button(dialog, "Reset").click();
      await seeFigure(page, "Lag in records", "3");
      await change(page, "Delete", { "Type “thumbnails” to confirm": "thumbnails" });
      assert.doesNotMatch(await node.run("group list"), /thumbnails\s/);
    });
  });

  test("a subscription is created, shows its errors, and is paused, replayed and deleted", async (context) => {
    const endpoint = { status: 503, keys: [] };
    const server = createServer(async (request, response) => {
      const { records } = await json(request);
      if (endpoint.status === 200) endpoint.keys.push(...records.map(({ key }) => key));
      response.writeHead(endpoint.status).end();
    }).listen(0, "127.0.0.1");
    context.after(() => server.close().closeAllConnections());
    await once(server, "listening");
    await node.run("topic create receipts -p 1");
    await produce(node, "receipts", [{ key: "first" }, { key: "second" }]);

    await withPage(node, "subscriptions", async (page) => {
      const dialog = await submit(page, "Create subscription", {
        Name: "mailer",
        Topics: "receipts",
        URL: `http://127.0.0.1:${server.address().port}/mail`,
        "Start at": "Oldest record",
        "Topic for dead letters": "receipts.failed",
        "Further settings": "retry.min_ms=50\nretry.max_ms=200\nlanes=0",
      });
      await see(dialog.getByRole("alert"), "lanes=0");
      await inspect(page, "create-subscription");
      await fill(dialog, { "Further settings": "retry.min_ms=50\nretry.max_ms=200ms\nheaders.X-Key=hidden" });
      await button(dialog, "Create").click();
      const secret = await dialog.getByText(/^whsec_/).innerText();
      if (IS_LONG) await inspect(page, "secret");
      await button(dialog, "Done").click();

      await seeFigure(page, "State", "backing off");
      await see(row(page, "receipts"), "503");
      await inspect(page, "subscription");
      await visit(page, "");
      await see(page, "subscription mailer is backing off");
      assert.equal(await page.getByRole("heading", { name: "Healthy" }).count(), 0);
      await inspect(page, "overview-failing");
      await visit(page, "subscriptions/mailer");
      endpoint.status = 200;
      await seeFigure(page, "Lag in records", "0");
      await change(page, "Pause");
      await seeFigure(page, "State", "paused");
      await submit(page, "Replay");
      await see(row(dialog, "receipts-0"), "repeats 2");
      await fill(dialog, { "Type “mailer” to confirm": "mailer" });
      await button(dialog, "Replay").click();
      await seeFigure(page, "Lag in records", "2");
      await change(page, "Resume");
      await eventually(() => assert.deepEqual(endpoint.keys.toSorted(), ["first", "first", "second", "second"]));

      await tab(page, "Dead letters");
      await see(page, "receipts.failed");
      await tab(page, "Settings");
      await change(page, "Edit timeout_ms", { Value: "1min" });
      await see(row(page, "timeout_ms"), "60000");
      await submit(page, "Replace secret");
      assert.notEqual(await dialog.getByText(/^whsec_/).innerText(), secret);
      await button(dialog, "Done").click();
      if (IS_LONG) await inspect(page, "subscription-settings");
      const answer = await fetch(`${node.origin}/console/api/subscription?name=mailer`);
      assert.doesNotMatch(await answer.text(), /whsec_|hidden/);

      await visit(page, "subscriptions");
      await see(row(page, "mailer"), "delivering");
      if (IS_LONG) await inspect(page, "subscriptions");
      await tab(page, "mailer");
      await change(page, "Delete", { "Type “mailer” to confirm": "mailer" });
      await see(page, "There are no subscriptions yet");
    });
  });
}
