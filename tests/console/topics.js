// Creating, changing and deleting topics.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import {
  button,
  change,
  eventually,
  fill,
  inspect,
  refresh,
  row,
  see,
  seeFocus,
  submit,
  visit,
  withPage,
} from "./support/browser.js";
import { produce } from "./support/shop.js";

export function testTopics(node) {
  test("a topic is created, gets a record that appears live, is changed and is deleted by its name", () =>
    withPage(node, "topics", async (page) => {
      await see(row(page, "orders"), "600");
      assert.match(await row(page, "orders").innerText(), /\bdelete\s+30 d\b/);
      await inspect(page, "topics");
      const dialog = await submit(page, "Create topic", { Name: "orders" });
      await see(dialog.getByRole("alert"), "already exists");
      await inspect(page, "create-topic");
      await fill(dialog, { Name: " refunds ", Partitions: "2", Settings: "retention.ms = 2d\r\n" });
      await button(dialog, "Create").click();

      await fill(page, { Show: "Live" });
      await see(page, "Waiting for records");
      await submit(page, "Produce", { Key: "r-1", Partition: "1", Value: '{"amount": 12.50}', Headers: "trace=a=b" });
      await see(dialog, "Written to partition 1 at offset 0.");
      await inspect(page, "produce");
      await button(dialog, "Done").click();
      await page.getByRole("listitem").getByText('{"amount": 12.50}').click();
      await see(page, "trace: a=b");

      await fill(page, { Show: "Oldest" });
      await see(page, "1 record ·");
      await change(page, "Empty", { "Type “refunds” to confirm": "refunds" });
      await see(page, "No records were found.");
      assert.match(await node.run("topic offsets refunds"), /refunds +1 +1 +1/);

      await page.getByRole("link", { name: "Partitions" }).click();
      await produce(node, "refunds", [{ key: "r-2", value: "a" }]);
      await submit(page, "Add partitions", { "Partitions in all": "4", "Type “refunds” to confirm": "refunds" });
      await see(dialog, "refunds has records with keys");
      await button(dialog, "Add anyway").click();
      await dialog.waitFor({ state: "detached" });
      await node.run("topic trim refunds --offset end --yes");
      await eventually(async () => assert.equal(await page.locator("tbody tr").count(), 4));
      assert.match(await page.locator("tbody .badge").first().innerText(), /^node \d/);
      await inspect(page, "partitions");

      await page.getByRole("link", { name: "Settings" }).click();
      await see(row(page, "172800000"), "2 d");
      await inspect(page, "settings");
      await submit(page, "Edit retention.bytes", { Value: "<img src=x onerror=alert(1)>" });
      await see(dialog.getByRole("alert"), "<img src=x onerror=alert(1)>");
      await button(dialog, "Cancel").click();
      const confirmation = { "Type “refunds” to confirm": "refunds" };
      await produce(node, "refunds", [{ value: "a" }, { value: "b" }]);
      await submit(page, "Edit retention.ms", { Value: "7" });
      await see(dialog, "This deletes up to 2 of 2 records in refunds");
      await see(dialog, "7 ms: older records are deleted");
      await inspect(page, "lower-retention");
      assert.match(await node.run("topic describe refunds"), /172800000/);
      await button(dialog, "Close").click();
      await submit(page, "Edit cleanup.policy", { Value: "compact" });
      await see(dialog, "all records but the newest of each key are deleted");
      await button(dialog, "Close").click();
      await change(page, "Edit retention.ms", { Value: "3d" });
      await submit(page, "Edit retention.bytes", { Value: "10GiB" });
      await see(dialog, "10 GiB: the oldest records");
      await fill(dialog, confirmation);
      await button(dialog, "Save").click();
      await dialog.waitFor({ state: "detached" });
      await change(page, "Reset retention.ms", confirmation);
      await eventually(async () => {
        const described = await node.run("topic describe refunds");
        assert.match(described, /10737418240/);
        assert.doesNotMatch(described, /259200000/);
      });

      await button(page, "Delete").click();
      await fill(dialog, { "Type “refunds” to confirm": "refund" });
      assert.ok(await button(dialog, "Delete").isDisabled());
      await fill(dialog, { "Type “refunds” to confirm": "refunds" });
      await button(dialog, "Delete").click();
      await row(page, "orders").waitFor();
      await eventually(async () => assert.doesNotMatch(await node.run("topics"), /refunds/));
      await visit(page, "topics/refunds");
      await see(page.getByRole("alert"), "topic refunds does not exist");
    }));

  test("a new topic has a retention, a tiny one needs a confirmation, and errors are in words", async () => {
    await withPage(node, "topics", async (page) => {
      const dialog = await submit(page, "Create topic", { Name: "brief", Settings: "retention.ms=3" });
      await see(dialog, "retention.ms is 3 ms: older records are deleted");
      await seeFocus(dialog.getByLabel("Type “brief” to confirm"));
      assert.ok(await button(dialog, "Create").isDisabled());
      await button(dialog, "Back").click();
      await fill(dialog, { Retention: "3d" });
      await button(dialog, "Create").click();
      await see(dialog.getByRole("alert"), "Both Retention and Settings");
      await fill(dialog, { Settings: "max.message.bytes=100" });
      await button(dialog, "Create").click();
      await page.getByRole("heading", { name: "brief" }).waitFor();
      assert.match(await node.run("topic describe brief"), /259200000/);

      await submit(page, "Produce", { Value: randomBytes(300).toString("base64") });
      await see(dialog.getByRole("alert"), "producing to brief-0: the record batch has");
      const json = { message: "producing to brief-0: NOT_LEADER_OR_FOLLOWER (6)" };
      await page.route("**/brief/records", (route) => route.fulfill({ status: 503, json }));
      await button(dialog, "Produce").click();
      await see(dialog.getByRole("alert"), "producing to brief-0: the partition has no leader now. Try again");
    });
    await node.run("topic delete brief --yes");
  });

  test("Back and a reload keep the sorting of a list", () =>
    withPage(node, "topics", async (page) => {
      const seeSorted = async () => {
        await page.locator("th[aria-sort=descending]", { hasText: "Topic" }).waitFor();
        assert.deepEqual(await page.locator("tbody .name").allInnerTexts(), [
          "payments",
          "orders",
          "inventory.changes",
        ]);
      };
      await button(page, "Topic").click();
      await button(page, "Topic").click();
      await fill(page, { "Filter topics": "s" });
      await seeSorted();
      await page.reload();
      await seeSorted();
      await page.getByRole("link", { name: "orders" }).click();
      await page.getByRole("heading", { name: "orders" }).waitFor();
      await page.goBack();
      await seeSorted();
    }));

  test("a compacted topic says why it cannot be emptied", () =>
    withPage(node, "topics/inventory.changes", async (page) => {
      const dialog = await submit(page, "Empty", { "Type “inventory.changes” to confirm": "inventory.changes" });
      await see(dialog.getByRole("alert"), "a compacted topic keeps its records");
      await inspect(page, "empty-topic");
    }));

  test("throughput is what all nodes have written between two answers", async () => {
    await node.run("topic create busy -p 4 -r 1");
    await withPage(node, "nodes", async (page) => {
      // For the page, ten seconds pass between the first answer and all later ones.
      let isWritten = false;
      await page.route("**/api/topics", async (route) => {
        const time = isWritten ? 20_000 : 10_000;
        await route.fulfill({ json: { ...(await (await route.fetch()).json()), time } });
      });
      await visit(page, "");
      await see(page.locator(".figures"), /^and \d+ internal/);
      await produce(
        node,
        "busy",
        Array.from({ length: 200 }, (_, index) => ({ partition: index % 4, value_text: "x".repeat(1000) })),
      );
      isWritten = true;
      await refresh(page);
      await row(page, "busy").waitFor();
      assert.match(await row(page, "busy").innerText(), /\s20\s+[\d.]+ (Ki)?B\/s/);
      assert.match(await page.locator("figcaption", { hasText: "Records written" }).innerText(), /\s20$/);
      await inspect(page, "throughput");
      await page.unrouteAll({ behavior: "ignoreErrors" });
    });
    await node.run("topic delete busy --yes");
  });
}
