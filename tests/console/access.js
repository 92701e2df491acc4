// Logins, users, ACLs and quotas.

import assert from "node:assert/strict";
import { test } from "node:test";
import { button, change, fill, inspect, row, see, submit, visit, withPage } from "./support/browser.js";

async function logIn(page, User, Password) {
  await fill(page, { User, Password });
  await button(page, "Log in").click();
}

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
      await see(await submit(page, "Check rights", { User: name, Name: "orders" }), /^allowed read, describe$/);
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

      await visit(page, "events?filter=shop");
      await see(row(page, name), "principal User:admin");

      const api = `${node.origin}/console/api`;
      const forged = await page.request.delete(`${api}/topics`, { data: { topic: "orders" } });
      assert.equal(forged.status(), 403, "the cookie without the CSRF header changes nothing");
      await button(page, "Log out").click();
      await button(page, "Log in").waitFor();
      for (const route of ["health", "history", "nodes", "events", "topics", "groups", "users", "acls", "quotas"]) {
        assert.equal((await page.request.get(`${api}/${route}`)).status(), 401, route);
      }

      await visit(page, "topics");
      await logIn(page, name, "zweites Geheimnis ü");
      await page.getByRole("link", { name: "orders" }).waitFor();
      assert.equal(await row(page, "payments").count(), 0);
      await page.getByRole("link", { name: "orders" }).click();
      await see(page, "No records were found.");
      await see(await submit(page, "Produce", { Value: "x" }), `${name} may not write to topic orders`);
      await visit(page, "access/users");
      await see(page.getByRole("alert"), `${name} may not see the cluster`);
      await visit(page, "");
      await see(page, "Health was not checked in full");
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
}
