// Finding and showing records.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { assertFits } from "./layout.js";
import { button, eventually, fill, inspect, see, seeFocus, submit, visit, withPage } from "./support/browser.js";
import { IS_LONG } from "./support/nodes.js";
import { FIRST_ORDER, produce } from "./support/shop.js";

const HOSTILE = `"><img src=x onerror=alert(1)><script>alert(2)</script>&amp;`;

const records = (page) => page.getByRole("listitem");
const range = (first, count, step) => Array.from({ length: count }, (_, index) => first + index * step);

/** Waits until the list has exactly the orders with these numbers. */
function seeOrders(page, expected) {
  const numberOf = (text) => Number(/order-(\d+)/.exec(text)?.[1]);
  return eventually(async () => assert.deepEqual((await records(page).allTextContents()).map(numberOf), expected));
}

/** Returns the time of an order in the browser's zone. */
const timeOfOrder = (order) => new Date(FIRST_ORDER + order * 1000).toLocaleString("sv", { timeZone: "Europe/Berlin" });
/** The same as a field takes it, which leaves out zero seconds. */
const fieldTime = (order) => timeOfOrder(order).replace(" ", "T").replace(/:00$/, "");

async function search(page, values) {
  await fill(page, values);
  await button(page, "Search").click();
}

async function download(page, link) {
  const [file] = await Promise.all([page.waitForEvent("download"), link.click()]);
  return readFileSync(await file.path(), "utf8");
}

/** Returns the processor time in ms that the page's main thread spends during `action`. Other processes do not change it. */
async function busyTime(page, action) {
  const session = await page.context().newCDPSession(page);
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const read = async () =>
    Object.fromEntries((await session.send("Performance.getMetrics")).metrics.map((one) => [one.name, one.value]));
  const before = await read();
  await action();
  const after = await read();
  await session.send("HeapProfiler.collectGarbage");
  return { ms: (after.TaskDuration - before.TaskDuration) * 1000, heap: (await read()).JSHeapUsedSize };
}

export function testMessages(node) {
  test("records are found by offset, time and partition, and the address holds the query", () =>
    withPage(node, "topics/orders", async (page) => {
      await seeOrders(page, range(599, 50, -1));
      await button(page, "Find more").click();
      await seeOrders(page, range(599, 100, -1));
      await fill(page, { Show: "Oldest" });
      await seeOrders(page, range(0, 50, 1));
      await search(page, { Show: "From an offset", Offset: " 198 " });
      await seeOrders(page, range(594, 6, 1));
      await fill(page, { Partition: "2" });
      await seeOrders(page, [596, 599]);
      await search(page, { Show: "From a time", Time: fieldTime(589) });
      await seeOrders(page, [590, 593, 596, 599]);
      await page.reload();
      await seeOrders(page, [590, 593, 596, 599]);
      await page.goBack();
      await seeOrders(page, [596, 599]);
      assert.equal(await page.getByLabel("Offset", { exact: true }).inputValue(), "198");
    }));

  test("records are filtered by text, key, header and field, and exported", () =>
    withPage(node, "topics/orders/messages?start=oldest", async (page) => {
      await search(page, { Contains: 'order-42"' });
      await seeOrders(page, [42]);
      await page.getByText("More filters").click();
      await search(page, { Contains: "", "Key is": "customer-4" });
      await seeOrders(page, range(4, 15, 41));
      await search(page, { "Key is": "", "Has header": "source=phone" });
      await seeOrders(page, [0, 200, 400]);
      await search(page, { "Has header": "", "JSON field": "price" });
      await see(page.getByRole("alert"), "price");
      await search(page, { "JSON field": "price > 400" });
      await seeOrders(page, range(7, 6, 100));
      const exported = (await download(page, button(page, "Export"))).trim().split("\n");
      assert.deepEqual(
        exported.map((line) => JSON.parse(line).value.order),
        range(7, 6, 100).map((one) => `order-${one}`),
      );
      await records(page).nth(1).getByRole("button").click();
      await inspect(page, "messages");

      await button(page, "Add a field").click();
      await button(page, "Add a field").click();
      await search(page, { "JSON field": "price > 400", "JSON field 3": "price < 700" });
      await seeOrders(
        page,
        range(7, 6, 100).filter((one) => (one * 37) % 400 < 300),
      );
      await button(page, "Add a header").click();
      await search(page, { "Has header": "source", "Has header 2": "source=phone", "JSON field": "price > 100" });
      await seeOrders(page, [200]);
      await page.reload();
      await seeOrders(page, [200]);
      assert.equal(await page.getByLabel("JSON field 2").inputValue(), "price < 700");
      await inspect(page, "conditions");
    }));

  test("times have their zone, a search ends at a time, and spaces around a pasted id do not count", () =>
    withPage(node, "topics/orders", async (page) => {
      await seeOrders(page, range(599, 50, -1));
      assert.match(await page.locator("time").first().innerText(), new RegExp(`^${timeOfOrder(599)}.000 UTC\\+[12]$`));
      await see(page.locator(".field-until"), "Europe/Berlin");
      await search(page, { Until: fieldTime(70) });
      await seeOrders(page, range(69, 50, -1));

      await search(page, { Show: "From a time", Time: fieldTime(5) });
      await seeOrders(page, range(5, 50, 1));
      await inspect(page, "time-range");
      await button(page, "Find more").click();
      await seeOrders(page, range(5, 65, 1));
      await button(page, "Export").waitFor();
      assert.equal(await button(page, "Find more").count(), 0);

      await search(page, { Contains: " order-6 " });
      await seeOrders(page, [6, ...range(60, 10, 1)]);
      await page.getByText("More filters").click();
      await search(page, { Contains: "", "Key is": "customer-9 " });
      await seeOrders(page, [9, 50]);
    }));

  test("a key's newest record, its history and its deletion are found, also for a binary key", async () => {
    await node.run("topic create accounts -p 3 -r 3");
    await produce(node, "accounts", [
      { key: HOSTILE, value: "order-1" },
      { key: HOSTILE, value: "order-2" },
      { key: "closed", value: "order-3" },
      { key: "closed" },
    ]);
    await withPage(node, "topics/accounts", async (page) => {
      await fill(page, { Show: "Find by key" });
      await search(page, { Key: ` ${HOSTILE} ` });
      await see(page.locator("pre"), "order-2");
      await seeOrders(page, [2]);
      await page.getByLabel("History").press("Space");
      await seeOrders(page, [2, 1]);
      await seeFocus(page.getByLabel("History"));
      await search(page, { Key: "closed" });
      await see(page, /^Deleted$/);
      await see(page, "deleted by a tombstone");
      await assertFits(page, "lookup");
      await inspect(page, "lookup");
      await search(page, { Key: "absent" });
      await see(page, "the key was never written");

      await produce(node, "accounts", [{ key_base64: "/wAB", value: "order-4" }]);
      await search(page, { Key: "/wAB" });
      await see(page, "The topic has binary keys");
      await page.getByLabel("Base64").check();
      await seeOrders(page, [4]);

      await page.route("**/lookup?*", async (route) => {
        const lookup = await (await route.fetch()).json();
        await route.fulfill({ json: { ...lookup, complete: false, limit_reached: true } });
      });
      await page.reload();
      await see(page, "the key may have a newer record");
      await see(page, "There may be older records");
    });
    await node.run("topic delete accounts --yes");
  });

  test("while a topic is written, Export, Back and a reload have the records that were on the screen", async () => {
    const write = (first, count) =>
      produce(
        node,
        "ledger",
        range(first, count, 1).map((one) => ({
          partition: one % 2,
          timestamp: FIRST_ORDER + one * 1000,
          value: { order: `order-${one}` },
        })),
      );
    const exportOrders = async (page) => {
      const lines = (await download(page, button(page, "Export"))).trim().split("\n");
      return lines.map((line) => Number(JSON.parse(line).value.order.slice("order-".length)));
    };
    await node.run("topic create ledger -p 2 -r 3");
    await write(0, 120);
    await withPage(node, "topics/ledger", async (page) => {
      await button(page, "Find more").press("Enter");
      const shown = range(119, 100, -1);
      await seeOrders(page, shown);
      await seeFocus(records(page).nth(49).getByRole("button"));
      await write(120, 30);
      assert.deepEqual(await exportOrders(page), shown);

      await records(page).nth(80).getByRole("button").click();
      const seeView = async () => {
        await seeOrders(page, shown);
        await see(records(page).nth(80), "partition 1, offset 19");
        await see(page, "Press Search for current ones");
      };
      await page.reload();
      await seeView();
      await page.getByRole("link", { name: "Partitions" }).click();
      await see(page, "High watermark");
      await page.goBack();
      await seeView();
      assert.doesNotMatch(await page.evaluate(() => JSON.stringify(history.state)), /order-/);
      await button(page, "Find more").click();
      await seeOrders(page, range(119, 120, -1));

      await node.run("topic trim ledger --offset 5 --yes");
      assert.deepEqual(await exportOrders(page), range(119, 110, -1));
      await see(page.getByRole("alert"), "The export lacks 10 records");
      await page.reload();
      await see(page, "without 10 records that the topic has deleted");
      await button(page, "Search").click();
      await seeOrders(page, range(149, 50, -1));

      await fill(page, { Show: "Live" });
      await see(page, "Waiting for records");
      const dialog = await submit(page, "Produce", { Value: "order-150" });
      await see(dialog, "Written to partition");
      await seeFocus(button(dialog, "Produce"));
      await button(dialog, "Done").press("Enter");
      await seeFocus(button(page, "Produce"));
      await records(page).getByRole("button").click();
      await page.reload();
      await see(page.locator("pre"), "order-150");
      await button(page, "Continue").press("Enter");
      await seeFocus(button(page, "Pause"));
    });
    await node.run("topic delete ledger --yes");
  });

  test("numbers stay exact, what records hold stays text, and a large value is folded", async () => {
    const large = JSON.stringify(range(0, 100_000, 1).map((line) => ({ line, text: "twenty-eight letters of text" })));
    await node.run("topic create odd -p 1 -r 3 -c max.message.bytes=8MiB");
    await node.run("produce odd --input raw -X max.request.size=8000000", large);
    await produce(node, "odd", [
      { value_text: '{"id":12345678901234567890,"price":0.10000000000000000001,"text":"a, \\"b\\": [c]"}' },
      { key: HOSTILE, value_text: HOSTILE, headers: [[HOSTILE, HOSTILE]] },
      { key_base64: "/wAB", value_base64: "gP8AQQ==" },
      { key: "deleted" },
      { key: "", value: 1 },
      { key: "a\u202eb", value: 2 },
    ]);
    await withPage(node, "topics/odd/messages?start=oldest", async (page) => {
      const open = async (index) => {
        await records(page).nth(index).getByRole("button").click();
        return records(page).nth(index);
      };
      const exact =
        '{\n  "id": 12345678901234567890,\n  "price": 0.10000000000000000001,\n  "text": "a, \\"b\\": [c]"\n}';
      assert.equal(await (await open(1)).locator("pre").textContent(), exact);
      const hostile = await (await open(2)).locator("dd code, pre").allTextContents();
      assert.deepEqual(hostile, [HOSTILE, `${HOSTILE}: ${HOSTILE}`, HOSTILE]);
      assert.match(await (await open(3)).innerText(), /ff 00 01.*000000 +80 ff 00 41 +\.\.\.A/s);
      await see(await open(4), "tombstone");
      await see(records(page).nth(6), "a\\u{202e}b");
      assert.equal(await records(page).nth(1).locator(".record-key").innerText(), "–");
      assert.equal(await records(page).nth(5).locator(".record-key").innerText(), "empty");
      await inspect(page, "odd-records");

      const { ms } = await busyTime(page, async () => {
        await see(await open(0), "The first 4 KiB of 5 MiB");
        await button(page, "Show 256 KiB").click();
        await see(page, "The first 256 KiB");
      });
      assert.ok(ms < 2000, `the page was busy for ${ms} ms`);
      assert.ok((await download(page, records(page).first().getByRole("link", { name: "Download" }))) === large);

      await visit(page, `topics/odd/messages?text=${encodeURIComponent(HOSTILE)}`);
      await see(page, "1 record ·");
      assert.equal(await page.getByLabel("Contains").inputValue(), HOSTILE);
      assert.equal(await page.locator("main :is(img, script)").count(), 0);
    });
  });

  // Seven zero bytes and a star are valid UTF-8, so the key 42 of Kafka's LongSerializer was shown as boxes.
  test("binary keys, values and headers are shown as numbers or in hex, also if they are valid UTF-8", async () => {
    const base64 = (hex) => Buffer.from(hex, "hex").toString("base64");
    await node.run("topic create binary -p 1 -r 3");
    await produce(node, "binary", [
      {
        key_base64: base64("000000000000002a"),
        value_base64: base64("0000000000000007"),
        headers: [["try\0", "\0\0\0\n"]],
      },
      { key_base64: base64("fffffffe"), value_base64: base64("000000000106416e6e") },
      { key: "tab\tü", value_text: "\u001b[31mred\r\nline" },
    ]);
    await withPage(node, "topics/binary/messages?start=oldest&stored=1", async (page) => {
      await records(page).nth(2).waitFor();
      assert.deepEqual(await page.locator("ol .record-key").allTextContents(), ["int6442", "int32-2", "tab\tü"]);
      const values = ["int647", "hex00 00 00 00 01 06 41 6e 6e", "\\x1b[31mred\r\nline"];
      assert.deepEqual(await page.locator("ol .record-value").allTextContents(), values);
      await records(page).first().getByRole("button").click();
      assert.deepEqual(await records(page).first().locator("dd code").allTextContents(), [
        "00 00 00 00 00 00 00 2a (42 as int64)",
        "try\\x00: 00 00 00 0a (10 as int32)",
      ]);
      await see(page, /^000000 +00 00 00 00 00 00 00 07/);
      await inspect(page, "binary");
      await button(page, "Text").click();
      assert.doesNotMatch(await page.locator("main").textContent(), /(?![\t\r\n])\p{Cc}/u);
    });
  });

  test("a live tail of 5,000 records a second leaves the page idle most of the time, with little memory", async (context) => {
    await node.run("topic create clicks -p 3 -r 3");
    await withPage(node, "topics/clicks/messages?start=live", async (page) => {
      await see(page, "Waiting for records");
      const started = Date.now();
      let count = 0;
      const { ms, heap } = await busyTime(page, async () => {
        await node.run(
          `bench produce --topic clicks --rate 5000 --for ${IS_LONG ? 20 : 1}s --record-size 200 --batch-size 8k`,
        );
        const { topics } = await (await fetch(`${node.origin}/console/api/topics`)).json();
        count = topics.find(({ name }) => name === "clicks").records;
        await see(page, `${(count - 100).toLocaleString("en")} dropped from view`);
      });
      const elapsed = Date.now() - started;
      context.diagnostic(`${count} records: busy for ${Math.round(ms)} of ${elapsed} ms, heap ${heap >> 20} MiB`);
      assert.equal(await records(page).count(), 100);
      assert.ok(ms < elapsed / 2 && heap < 30 << 20);
      await button(page, "Pause").click();
      await produce(node, "clicks", [{ value_text: "written during the pause" }]);
      await button(page, "Continue").click();
      await see(page, "written during the pause");
    });
  });

  const skip = !IS_LONG && "it needs minutes; tests/long runs it";
  test("a search of a million records stops within a second, and continues", { skip }, async (context) => {
    await node.run("topic create million -p 4 -r 3");
    await node.run("produce million", `{"hay":"${"x".repeat(90)}"}\n`.repeat(1_000_000));
    await produce(node, "million", [{ value_text: '{"needle":1}' }]);
    await withPage(node, "topics/million/messages?start=oldest&where=needle%3D1", async (page) => {
      await see(page, "of 1,000,001 scanned");
      const [ended, started] = [page.waitForEvent("requestfailed"), Date.now()];
      await button(page, "Stop").dispatchEvent("click");
      await Promise.all([ended, button(page, "Find more").waitFor()]);
      const elapsed = Date.now() - started;
      context.diagnostic(`stopped after ${elapsed} ms`);
      assert.ok(elapsed < 1000);
      await button(page, "Find more").click();
      // This reads 100 MB, which takes minutes on a busy host.
      await records(page).getByText("needle").first().waitFor({ timeout: 300_000 });
    });
  });
}
