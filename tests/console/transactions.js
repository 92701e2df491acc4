// Transactions: the list, the page of one, and its abort.

import assert from "node:assert/strict";
import { test } from "node:test";
import { button, change, eventually, fill, inspect, row, see, visit, withPage } from "./support/browser.js";
import { startProducer } from "./support/transaction.js";

export function testTransactions(node) {
  test("an open transaction comes first in the list, and is aborted by its id", async () => {
    const id = "shop/1?<img src=x onerror=alert(1)>";
    await startProducer(node, "archive");
    await startProducer(node, id, "payments", [0, 2]);
    await withPage(node, "transactions", async (page) => {
      await see(row(page, "archive"), "idle");
      assert.match(await page.locator("tbody tr").first().innerText(), /^shop.*payments\s+\d.*node \d\s+open/s);
      await inspect(page, "transactions");
      await fill(page, { "Filter by id or topic": "payments" });
      await row(page, "archive").waitFor({ state: "detached" });

      await page.getByRole("link", { name: id }).click();
      await see(row(page, "payments"), "partitions 0, 2");
      assert.equal(await page.locator("h1").textContent(), id);
      await inspect(page, "transaction");
      await change(page, "Abort", { [`Type “${id}” to confirm`]: id });
      await see(page, "No transaction is open.");
      assert.equal(await button(page, "Abort").count(), 0);
      await eventually(async () => assert.doesNotMatch(await node.run("txn list --state open"), /shop/));
      const again = await page.request.delete(`${node.origin}/console/api/transaction`, { data: { id } });
      assert.match((await again.json()).message, /nothing was changed/);

      await visit(page, "transactions/nope");
      await see(page.getByRole("alert"), "transactional id nope does not exist");
    });
  });
}
