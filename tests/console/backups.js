// The list of backups and of deleted topics, their restore, and the overview of a node that has died.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { button, eventually, fill, inspect, refresh, row, see, submit, visit, withPage } from "./support/browser.js";
import { startNode } from "./support/nodes.js";

export function testBackups() {
  let node;
  test("the backups show this cluster and its deleted topics", async () => {
    const bucket = mkdtempSync(`${tmpdir()}/bucket-`);
    process.on("exit", () => rmSync(bucket, { recursive: true, force: true }));
    node = await startNode(`remote.bucket=file://${bucket}`, "remote.backup.ms=60000");
    await node.run("produce orders --create", "a\n");
    await node.run("backup now");
    await node.run("topic delete orders --yes");
    await withPage(node, "backups", async (page) => {
      await see(page, "this cluster");
      await row(page, "orders").waitFor();
      await page.getByRole("link", { name: "Backups" }).waitFor();
      await inspect(page, "backups");
    });
  });

  test("a deletion says that a backup can undo it, and the console restores the topic", async () => {
    await node.run("produce invoices --create", "first invoice\n");
    await withPage(node, "topics/invoices/settings", async (page) => {
      const dialog = await submit(page, "Edit retention.ms", { Value: "3" });
      await see(dialog, "A backup can undo this");
      assert.doesNotMatch(await dialog.innerText(), /cannot be undone/);
      await button(dialog, "Close").click();

      await button(page, "Delete").click();
      await see(dialog, /A backup can undo this.*highwater restore --topic invoices/);
      await fill(dialog, { "Type “invoices” to confirm": "invoices" });
      await button(dialog, "Delete").click();
      await button(page, "Restore invoices").click();
      await see(dialog, "The backup has all records");
      await inspect(page, "restore");
      assert.doesNotMatch(await node.run("topics"), /invoices/);
      await button(dialog, "Restore").click();
      await see(page, "The restore has begun");
      await eventually(async () => {
        const response = await fetch(`${node.origin}/v1/topics/invoices/partitions/0/records`);
        assert.match(await response.text(), /first invoice/);
      });

      await visit(page, "backups");
      await button(page, "Restore orders").waitFor();
    });
  });

  test("the overview of a node that has died no longer says that the cluster is healthy", () =>
    withPage(node, "", async (page) => {
      await page.getByRole("heading", { name: "Healthy" }).waitFor();
      await see(page, "1 of 1");
      node.signal("SIGKILL");
      await refresh(page);
      await page.getByRole("heading", { name: "Health is unknown" }).waitFor();
      assert.doesNotMatch(await page.innerText("main"), /Healthy|1 of 1/);
      await inspect(page, "health-unknown");
    }));
}
