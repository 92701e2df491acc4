// The list of backups and of deleted topics.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import { inspect, row, see, withPage } from "./support/browser.js";
import { startNode } from "./support/nodes.js";

export function testBackups() {
  test("the backups show this cluster and its deleted topics", async () => {
    const bucket = mkdtempSync(`${tmpdir()}/bucket-`);
    process.on("exit", () => rmSync(bucket, { recursive: true, force: true }));
    const node = await startNode(`remote.bucket=file://${bucket}`, "remote.backup.ms=60000");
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
}
