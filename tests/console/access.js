// Logins, users, ACLs and quotas.

import assert from "node:assert/strict";
import { test } from "node:test";
import { button, change, eventually, fill, inspect, row, see, submit, visit, withPage } from "./support/browser.js";
import { startProducer } from "./support/transaction.js";

async function logIn(page, User, Password) {
  await fill(page, { User, Password });
  await button(page, "Log in").click();
}

const ROUTES =
  "allowed health history nodes node top events topics groups transactions transaction users acls quotas limits".split(
    " ",
  );

/** Returns the pages of the menu, the tabs, and the buttons that change something. */
const offered = (page) =>
  page.locator("nav a, .heading button, .toolbar > .buttons button, td.buttons button").allInnerTexts();

export function testAccess(node) {
  test("an administrator logs in and sets up a user, who then gets only what the ACLs allow", async () => {
    const password = (await node.run("user create admin")).trim();
    await node.run("acl allow admin all cluster topic:* group:*");
    await node.run("topic create orders payments");
    await withPage(node, "access", async (page) => {
      await logIn(page, "admin", "wrong");
      await page.getByRole("alert").waitFor();
      await inspect(page, "login");
      await logIn(page, "admin", password);

      const name = "<b>shop</b>";
      await change(page, "Create user", { Name: name, Password: "first secret" });
      await see(await submit(page, "Create user", { Name: name, Password: "other" }), "exists already");
      await page.keyboard.press("Escape");
      await change(page, `Change password of ${name}`, { Password: "zweites Geheimnis ü" });
      await inspect(page, "users");

      await visit(page, "access/acls");
      await change(page, "Create ACL", { User: name, Name: "ord*", Operation: "read" });
      await change(page, "Create ACL", { User: name, Name: "ord*", Operation: "write" });
      await inspect(page, "acls");
      await change(page, `Delete ACL: allow ${name} write on topic ord*`);
      await see(await submit(page, "Check permissions", { User: name, Name: "orders" }), /^allowed read, describe$/);
      await inspect(page, "rights");
      await button(page, "Done").click();

      await visit(page, "access/quotas");
      await change(page, "Set quota", { User: name, Produce: "10MiB", Requests: "50" });
      await see(row(page, name), "10 MiB/s");
      await inspect(page, "quotas");
      await change(page, `Edit quota of user ${name}`, { Produce: "" });
      assert.deepEqual(Object.values(JSON.parse(await node.run("quota list --json")).limits), [50]);
      await change(page, `Delete quota of user ${name}`);
      await see(page, "There are no quotas.");

      await node.run("limit set pay partitions=4 disk=1GiB retention.ms=..1d");
      await visit(page, "topics");
      await see(row(page, "retention.ms"), "Outside: payments");
      await see(row(page, "disk"), "1GiB");
      await inspect(page, "limits");
      await node.run("limit delete pay");

      await visit(page, "events?filter=shop");
      await see(row(page, name), "principal User:admin");

      const api = `${node.origin}/console/api`;
      const forged = await page.request.delete(`${api}/topics`, { data: { topic: "orders" } });
      assert.equal(forged.status(), 403, "the cookie without the CSRF header changes nothing");
      await button(page, "Log out").click();
      await button(page, "Log in").waitFor();
      for (const route of ROUTES) {
        assert.equal((await page.request.get(`${api}/${route}`)).status(), 401, route);
      }

      await visit(page, "topics");
      await logIn(page, name, "zweites Geheimnis ü");
      await page.getByRole("link", { name: "orders" }).waitFor();
      assert.equal(await row(page, "payments").count(), 0);
      await page.getByRole("link", { name: "orders" }).click();
      await see(page, "No records were found.");
      assert.deepEqual(await offered(page), ["Overview", "Topics", "Schemas", "Messages", "Partitions"]);
      const { csrf } = await (await page.request.get(`${node.origin}/v1/session`)).json();
      const asUser = (data) => ({ data, headers: { "x-csrf-token": csrf } });
      const written = await page.request.post(`${node.origin}/v1/topics/orders/records`, asUser({ value: 1 }));
      assert.match(await written.text(), /shop<\/b> may not write to topic orders/);
      assert.equal((await page.request.delete(`${api}/records`, asUser({ topic: "orders" }))).status(), 403);
      assert.equal((await page.request.delete(`${api}/transaction`, asUser({ id: "any" }))).status(), 403);
      assert.equal((await page.request.get(`${api}/node?id=1`)).status(), 403);
      await visit(page, "access/users");
      await see(page.getByRole("alert"), `${name} may not see the cluster`);
      await visit(page, "");
      await see(page, "· Highwater");
      assert.equal(await page.locator(".notice").count(), 0);
      await inspect(page, "few-rights");

      await node.run(["user", "delete", name, "--yes"]);
      await visit(page, "topics");
      await logIn(page, "admin", password);
      await visit(page, "access/users");
      await change(page, "Create user", { Name: "intern", Password: "third secret" });
      await change(page, "Delete user intern", { "Type “intern” to confirm": "intern" });
      assert.doesNotMatch(await node.run("user list"), /intern/);
    });
  });

  test("a user gets only the pages, tabs and buttons that the ACLs allow", async () => {
    const password = (await node.run("user create watcher")).trim();
    await node.run("topic create stock");
    await node.run("group reset counting -t stock --to 0 --yes");
    await startProducer(node, "restock", "stock", [0]);
    await node.run("acl allow watcher describe cluster topic:stock group:counting transactional-id:re*");
    await withPage(node, "topics", async (page) => {
      const login = `registrar:${(await node.run("user create registrar")).trim()}`;
      await node.run("acl allow registrar write topic:*");
      for (const subject of ["stock-value", "orders-value"]) {
        const options = { data: { schema: '"long"' }, headers: { authorization: `Basic ${btoa(login)}` } };
        assert.equal((await page.request.post(`${node.origin}/subjects/${subject}/versions`, options)).status(), 200);
      }
      await logIn(page, "watcher", password);
      const menu = "Overview Topics Schemas Groups Subscriptions Transactions Top Nodes Events Access".split(" ");
      const check = async (place, text, expected) => {
        await visit(page, place);
        await see(page.locator("main"), text);
        await eventually(async () => assert.deepEqual(await offered(page), [...menu, ...expected], place));
      };
      await check("topics", "stock", []);
      await check("topics/stock", "High watermark", ["Partitions", "Schemas", "Groups", "Clients"]);
      await inspect(page, "watcher-topic");
      await check("groups/counting", "Committed offset", []);
      await check("schemas", "stock-value", ["Defaults"]);
      assert.equal(await row(page, "orders-value").count(), 0);
      await check("schemas/stock-value", "Avro, id", ["Versions", "Test", "Settings"]);
      await visit(page, "schemas/stock-value/settings");
      await see(page, "Compatibility: BACKWARD");
      await inspect(page, "watcher-subject");
      await check("subscriptions", "There are no subscriptions", []);
      await check("transactions/restock", "partition 0", []);
      await inspect(page, "watcher-transaction");
      await check("nodes", "Partitions led", []);
      await check("nodes/1", "Clients of listener", []);
      assert.equal(await page.getByRole("heading", { name: "Settings" }).count(), 0);
      await inspect(page, "watcher-node");
      await check("access", "Mechanisms", ["Users", "ACLs"]);
      await check("access/acls", "Permission", ["Users", "ACLs", "Check permissions"]);

      await node.run("acl allow watcher all topic:stock group:counting transactional-id:restock");
      await node.run("acl deny watcher write topic:stock");
      const tabs = ["Messages", "Partitions", "Schemas", "Settings", "Groups", "Clients"];
      await check("topics/stock", "No records", ["Empty", "Delete", ...tabs]);
      await check("groups/counting", "Committed offset", ["Delete", "Reset offsets"]);
      await check("transactions/restock", "partition 0", ["Abort"]);
    });
  });
}
