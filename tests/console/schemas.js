// Subjects, and records that are decoded and encoded with them.

import assert from "node:assert/strict";
import { test } from "node:test";
import { button, change, fill, inspect, see, submit, visit, withPage } from "./support/browser.js";
import { produce } from "./support/shop.js";

const MONEY = { type: "record", name: "Money", fields: [{ name: "cents", type: "long" }] };
const invoice = (...more) => ({
  type: "record",
  name: "Invoice",
  doc: "<img src=x onerror=alert(1)>",
  fields: [{ name: "number", type: "long" }, { name: "total", type: "Money" }, ...more],
});
const link = (page, name) => page.getByRole("link", { name, exact: true });

export function testSchemas(node) {
  test("a subject is created, changed, used for records and deleted", async () => {
    await node.run("topic create invoices -p 1 -r 3");
    await withPage(node, "schemas", async (page) => {
      const create = async (Subject, schema, References = "") => {
        await visit(page, "schemas");
        await submit(page, "Create subject", { Subject, Schema: JSON.stringify(schema), References });
        await button(page, "Register").click();
        await see(page, "Avro, id");
      };
      await create("shop/<b>money</b>", MONEY);
      await create(":.other:invoices-value", "string");
      await create("invoices-key", "string");
      await create("invoices-value", invoice(), "Money=shop/<b>money</b>@1");
      await see(page, "onerror=alert(1)");
      await inspect(page, "subject");

      await link(page, "Test").click();
      await fill(page, { Schema: JSON.stringify(invoice({ name: "note", type: "string" })) });
      await button(page, "Test").click();
      await see(page.getByRole("alert"), "note");
      await inspect(page, "subject-test");
      await fill(page, { Schema: JSON.stringify(invoice({ name: "note", type: "string", default: "" })) });
      await button(page, "Test").click();
      await button(page, "Register").click();
      await link(page, "Compare").click();
      await see(page.locator("ins"), '"name": "note"');
      assert.equal(await page.locator("del").count(), 0);
      await inspect(page, "subject-compare");

      await link(page, "Settings").click();
      await fill(page, { Compatibility: "FULL" });
      await button(page, "Save").click();
      await see(page, "In force: FULL");
      await inspect(page, "subject-settings");
      await fill(page, { Compatibility: "As its context" });
      await button(page, "Save").click();
      await see(page, "In force: BACKWARD");

      await produce(node, "invoices", { value_base64: "AAAAJw8B" });
      await link(page, "invoices").click();
      await link(page.locator("main"), "Schemas").waitFor();
      const dialog = await submit(page, "Produce", { Key: "i-1", Value: '{"number":1}' });
      await see(dialog.getByRole("alert"), "total");
      await fill(dialog, { Value: '{"number":9007199254740993,"total":{"cents":1250}}' });
      await inspect(page, "produce-with-schema");
      await button(dialog, "Produce").click();
      await see(dialog, "at offset 1");
      await button(dialog, "Done").click();
      await page.getByRole("button", { name: /not decoded/ }).click();
      await see(page, "cannot decode the value");
      await page.getByRole("button", { name: /i-1.*9007199254740993/ }).click();
      await inspect(page, "decoded-records");
      await visit(page, "topics/invoices/messages?start=key&key=i-1");
      await see(page, "The newest record");
      await see(page.locator("pre"), "9007199254740993");
      await page.getByRole("link", { name: /^value: Avro/ }).click();
      await link(page, "shop/<b>money</b>, version 1").click();
      await see(page, "Referenced by");

      await visit(page, "schemas");
      await see(page, "3 subjects");
      await inspect(page, "subjects");
      await fill(page, { Context: ".other" });
      await see(page, "1 subject");
      await link(page, "invoices-value").click();
      const typed = { "Type “invoices-value” to confirm": "invoices-value" };
      await change(page, "Delete subject", typed);
      await change(page, "Delete subject permanently", typed);
      await see(page, "3 subjects");

      const json = Array.from({ length: 10_000 }, (_, number) => `many-${number}-value`);
      await page.route("**/subjects?*", (route) => route.fulfill({ json }));
      await page.reload();
      await see(page, "100 of 10,000 shown");
      await fill(page, { "Filter subjects": "y-9999" });
      await link(page, "many-9999-value").waitFor();
    });
  });
}
