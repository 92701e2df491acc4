// Mirrors: the list, and the page of one while it copies, is paused and is promoted.

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect, row, see, visit, withPage } from "./support/browser.js";
import { startNode } from "./support/nodes.js";

export function testMirrors() {
  test("a mirror shows its topics, its state, and what it does not copy", async () => {
    const [source, node] = await Promise.all([startNode(), startNode("mirror.allow=127.0.0.1:*")]);
    await source.run("produce orders --create", "a\nb\nc\n");
    await source.run("user create billing");
    await withPage(node, "mirrors", async (page) => {
      await see(page, "There are no mirrors.");
      assert.equal(await page.getByRole("link", { name: "Mirrors" }).count(), 0);
      await node.run(`mirror create old --source ${source.kafka}`);
      await node.run("mirror status old --wait 60s");
      await page.reload();
      await see(row(page, "old"), "copying");
      await page.getByRole("link", { name: "Mirrors" }).waitFor();
      await inspect(page, "mirrors");

      await page.getByRole("link", { name: "old", exact: true }).click();
      await see(row(page, "orders"), "copying");
      await visit(page, "mirrors/old/findings");
      await row(page, "billing").waitFor();
      await inspect(page, "mirror-findings");
      await node.run("mirror pause old");
      await visit(page, "mirrors/old");
      await see(page, "highwater mirror resume old");
      await inspect(page, "mirror");
      await visit(page, "mirrors/old/settings");
      await row(page, source.kafka).waitFor();

      await node.run("mirror promote old --force --yes");
      await visit(page, "mirrors/old/partitions");
      await see(row(page, "orders"), "promoted");
      assert.match(await row(page, "orders").innerText(), /^orders\s+0\s+3\s/);
      await inspect(page, "mirror-partitions");
    });
  });
}
