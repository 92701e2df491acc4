// The console's files, and what surrounds every page.

import assert from "node:assert/strict";
import { test } from "node:test";
import { button, row, see, visit, withPage } from "./support/browser.js";

export function testFiles(node) {
  test("files are compressed for those who ask, have a strict policy, and are sent once", async () => {
    const address = `${node.origin}/console/console.js`;
    const [gzip, plain] = await Promise.all(
      ["gzip", "identity"].map((encoding) => fetch(address, { headers: { "accept-encoding": encoding } })),
    );
    assert.deepEqual([gzip.headers.get("content-encoding"), plain.headers.get("content-encoding")], ["gzip", null]);
    assert.equal(await gzip.text(), await plain.text());
    assert.equal((await fetch(address, { headers: { "if-none-match": gzip.headers.get("etag") } })).status, 304);
    const start = await fetch(node.origin);
    assert.equal(start.url, `${node.origin}/console/`);
    assert.match(start.headers.get("content-security-policy"), /^default-src 'none'; script-src 'self';/);
  });

  test("keys lead to pages and their filter, and a reload keeps filter and colours", () =>
    withPage(node, "", async (page) => {
      await button(page, "Switch to dark colours").click();
      // The overview has rows with "orders", too, and stays for a moment after the keys.
      await row(page, "billing").waitFor();
      await page.keyboard.type("gt");
      await page.getByRole("heading", { name: "Topics", level: 1 }).waitFor();
      await row(page, "orders").waitFor();
      await page.keyboard.type("/ PAYM");
      await row(page, "orders").waitFor({ state: "detached" });
      await page.reload();
      await row(page, "payments").waitFor();
      assert.equal(await row(page, "orders").count(), 0);
      assert.equal(await page.getAttribute("html", "data-theme"), "dark");
      await visit(page, "topics/%E0%A4%A");
      await page.getByRole("alert").waitFor();
    }));

  test("with http.open=read, a caller behind a proxy sees everything and changes nothing", () => {
    const headers = { "x-forwarded-for": "192.0.2.1" };
    const use = async (page) => {
      await see(page, "order-599");
      await see(page, "Read only");
      assert.equal(await page.getByRole("button", { name: /^(Produce|Delete)$/ }).count(), 0);
      const answer = await page.request.delete(`${node.origin}/console/api/topics`, { data: { topic: "orders" } });
      assert.equal(answer.status(), 403);
    };
    return withPage(node, "topics/orders", use, { extraHTTPHeaders: headers });
  });
}
