// The overview, operations on nodes, and the console of a cluster that has lost a node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { assertFits } from "./layout.js";
import { button, card, change, eventually, fill, inspect, row, see, visit, withPage } from "./support/browser.js";
import { IS_LONG } from "./support/nodes.js";

export function testNodes(nodes) {
  const [first, second, third] = nodes;
  test("the overview has the health, the bucket and the last hour", () =>
    withPage(first, "", async (page) => {
      await page.getByRole("heading", { name: "Healthy" }).waitFor();
      await see(page, "4 of 4");
      await row(page, "warehouse").waitFor();
      await eventually(async () => {
        // Behind a load balancer, the charts showed whichever node answered.
        const history = async ({ origin }) => (await (await fetch(`${origin}/console/api/history`)).json()).samples;
        const [samples, ...others] = await Promise.all(nodes.map(history));
        assert.ok(samples.some(({ records, bytes_in, produce_ms }) => records > 0 && bytes_in > 0 && produce_ms > 0));
        for (const other of others) assert.deepEqual(other, samples);
      });
      assert.match(await page.getByRole("figure").filter({ hasText: "Free disk space" }).innerText(), /\d [GMT]iB/);

      await first.run("topic create history -p 2 -c remote.storage.enable=true -c local.retention.ms=1");
      await first.run("produce history -p 1", "a\nb\nc\n");
      await see(page, "file:///");
      await see(page.locator(".figures", { hasText: "Tiered records" }), /^[1-9]\d* B$/);
      await inspect(page, "overview");
      await visit(page, "topics/history/partitions");
      await see(page, /[1-9]\d* B in the bucket/);
      await see(page, "First offset on disk");
      await inspect(page, "tiered-topic");
      await first.run("topic delete history --yes");
    }));

  test("each node has a page with its addresses and its own settings", () =>
    withPage(first, "nodes", async (page) => {
      await see(row(page, "Node 2"), second.kafka);
      await page.getByRole("link", { name: "Node 2" }).click();
      await see(row(page, "Clients of listener PLAINTEXT"), second.kafka);
      await see(row(page, /^advertised.listeners/), second.kafka);
      await inspect(page, "node");
      await visit(page, "nodes/9");
      await see(page.getByRole("alert"), "The cluster has no node 9.");
    }));

  test("nodes show how full their disks are, and warn only of a disk that needs space", () =>
    withPage(first, "nodes/2", async (page) => {
      await see(row(card(page, "Disks"), "Data"), /^\d+% of [\d.]+ [GT]iB$/);
      await assertFits(page, "disks");

      const answer = await (await fetch(`${first.origin}/console/api/nodes`)).json();
      const [filling, tiered, older] = answer.nodes;
      const disk = { ...filling.disks[0], total_bytes: 100 * 2 ** 30, time_to_full_ms: null, needs_space: false };
      filling.disks = [
        { ...disk, used_percent: 92, time_to_full_ms: 3 * 3_600_000, needs_space: true },
        { ...disk, used_percent: 5, is_journal: true, path: "/journal" },
      ];
      tiered.disks = [{ ...disk, used_percent: 97 }];
      Object.assign(older, { disks: [], disk_bytes: 4096, free_bytes: 1024 });
      await page.route("**/api/nodes", (route) => route.fulfill({ json: answer }));
      await visit(page, "nodes");
      await see(row(page, "Node 1").locator(".badge.warning"), "full in 3 h");
      assert.match(await row(page, "Node 1").innerText(), /92% of 100 GiB.*Journal\s+5% of 100 GiB/s);
      await see(row(page, "Node 2"), "97% of 100 GiB");
      assert.equal(await row(page, "Node 2").locator(".warning").count(), 0);
      await see(row(page, "Node 3"), "75% of 4 KiB");
      await assertFits(page, "nodes");
    }));

  // Only the node that took a request has its author, so this runs before a node is removed.
  test("events name the client that made a change", () =>
    withPage(first, "events", async (page) => {
      await fill(page, { "Filter events": "topic:orders" });
      await see(row(page, "topic:orders"), "highwater-cli");
      await fill(page, { "Filter events": "node 2" });
      await see(row(page, "node is ready"), second.kafka);
      assert.equal(await row(page, "node is ready").count(), 1);
    }));

  test("a node is drained, undrained and removed, each after a preview", () =>
    withPage(first, "nodes", async (page) => {
      await button(page, "Remove node 1").click();
      await see(page, "Node 1 serves this page");
      await button(page, "Close").click();
      await button(page, "Drain node 2").click();
      await see(page, /Node 2 leads \d+ partitions/);
      await button(page, "Drain").click();
      await eventually(async () => assert.match(await row(page, "Node 2").innerText(), /drained\s+0\s/));
      await inspect(page, "nodes");
      await change(page, "Undrain node 2");
      await button(page, "Drain node 2").waitFor();

      await button(page, "Remove node 4").click();
      const dialog = page.getByRole("dialog");
      await see(dialog, /\d+ moves, .* to copy/);
      await inspect(page, "remove-node");
      await fill(dialog, { "Type “node 4” to confirm": "node 4" });
      await button(dialog, "Remove").click();
      // Only the long form has so many records that moves last until the page shows them.
      if (IS_LONG) await see(page, /\d+ moves?, .* left/).then(() => inspect(page, "moves"));
      await row(page, "Node 4").waitFor({ state: "detached" });
      await change(page, "Balance");
      await see(page, "No partition is moving.");

      await visit(page, "events");
      await row(page, "node removed").first().waitFor();
      await inspect(page, "events");
      // Node 4 has left, so only the fields of other nodes' events name it.
      await fill(page, { "Filter events": "node 4 " });
      await eventually(async () => assert.equal(await row(page, "topics created").count(), 0));
      await row(page, "node removed").first().waitFor();
    }));

  test("without a node, pages have a banner and what the others know", () =>
    withPage(first, "topics", async (page) => {
      if (IS_LONG) {
        second.signal("SIGSTOP");
        await see(page, "The cluster is not healthy: node 2 is down");
        await visit(page, "groups");
        await row(page, "billing").waitFor();
        second.signal("SIGCONT");
        await page.getByText("The cluster is not healthy").waitFor({ state: "detached" });
      }
      third.signal("SIGKILL");
      await visit(page, "topics");
      await page.reload();
      await see(page, "The cluster is not healthy: node 3 is down");
      await row(page, "orders").waitFor();
      await inspect(page, "node-down");
      await visit(page, "");
      await page.getByRole("heading", { name: "node 3 is down" }).waitFor();
      await inspect(page, "unhealthy");
      await visit(page, "topics/orders");
      await eventually(async () => {
        await button(page, "Search").click();
        await page.getByText("order-599").waitFor({ timeout: 2000 });
      });
      await visit(page, "topics/orders/partitions");
      await see(page, "node 3 is not in sync");
      await visit(page, "groups/warehouse");
      await see(page, "The lag history may be incomplete");
      await visit(page, "nodes");
      await see(row(page, "Node 3"), "silent");

      first.signal("SIGKILL");
      await see(page.getByRole("alert"), "does not answer");
      assert.equal(await row(page, "Node 3").count(), 1, "the last answer stays");
      const colour = (element) => element.evaluate((one) => getComputedStyle(one).color);
      const muted = await colour(row(page, "Node 1").locator("small"));
      assert.equal(await colour(row(page, "Node 1").getByText("alive")), muted, "it is no longer green");
    }));
}
