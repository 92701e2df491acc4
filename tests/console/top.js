// The busiest clients of the cluster and of a topic.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertFits } from "./layout.js";
import { card, eventually, inspect, row, see, seeFocus, withPage } from "./support/browser.js";

const TOPIC = "warehouse.stock-movements.v2";
const WRITER = `<img src=x onerror=alert(1)>${"x".repeat(100)}`;

export function testTop(node) {
  test("Top names busy and rejected clients, and a topic's page its writers and readers", async () => {
    await node.run(`topic create ${TOPIC} -p 1 -r 3 -c max.message.bytes=2000`);
    await node.run(["produce", TOPIC, "-X", `client.id=${WRITER}`], "a\nb\n");
    await node.run(`consume ${TOPIC} -n 2 -X client.id=auditor`);
    await assert.rejects(node.run(`produce ${TOPIC} -X client.id=bulky -X compression.type=none`, "x".repeat(3000)));
    await withPage(node, "groups", async (page) => {
      await row(page, "billing").waitFor();
      await page.keyboard.type("gp");
      await row(card(page, "Topics"), TOPIC).waitFor();
      await page.keyboard.type(`/ ${TOPIC} \n`);
      await eventually(async () => assert.equal(await card(page, "Topics").getByRole("link").count(), 1));
      await seeFocus(page.getByLabel("Topic", { exact: true }));
      await see(row(card(page, "Problems"), "bulky"), "MESSAGE_TOO_LARGE");
      await row(card(page, "Partitions"), TOPIC).waitFor();
      await assertFits(page, "top");
      await inspect(page, "top");

      const writer = row(card(page, "Clients"), WRITER);
      await writer.getByRole("link", { name: "ANONYMOUS" }).press("Enter");
      await card(page, "Partitions").waitFor({ state: "detached" });
      assert.equal(await page.getByLabel("User", { exact: true }).inputValue(), "ANONYMOUS");

      await writer.getByRole("link", { name: TOPIC }).click();
      await row(card(page, "Writers"), WRITER).waitFor();
      assert.deepEqual(await card(page, "Readers").locator("strong").allTextContents(), ["auditor"]);
      assert.equal(await row(card(page, "Writers"), "auditor").count(), 0);
      await assertFits(page, "topic-clients");
    });
    await node.run(`topic delete ${TOPIC} --yes`);
  });
}
