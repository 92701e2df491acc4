// Chromium, and what must hold on every page: no script error, no violation of the content security policy, no request to
// another host, nothing that axe-core finds, and nothing wider than the screen.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import axe from "axe-core";
import { chromium } from "playwright-core";
import { IS_LONG, TARGET } from "./nodes.js";

/** How long a test waits for a condition, in ms. On a busy host, one click has taken 30 s. */
const DEADLINE = 120_000;
const WIDE = { width: 1280, height: 720 };
const NARROW = { width: 375, height: 740 };
const LOOKS = {
  "light-wide": ["light", WIDE],
  "dark-narrow": ["dark", NARROW],
  "dark-wide": ["dark", WIDE],
  "light-narrow": ["light", NARROW],
};

export const browser = await chromium.launch({
  executablePath: "/usr/bin/chromium",
  args: ["--no-sandbox", "--disable-gpu", "--disable-quic", "--disable-background-networking"],
});

async function serveFromDisk(route) {
  const name = new URL(route.request().url()).pathname.split("/").pop() || "index.html";
  const response = await route.fetch({ headers: { "if-none-match": "" } });
  const { "content-encoding": _, "content-length": __, ...headers } = response.headers();
  await route.fulfill({ headers, body: gunzipSync(readFileSync(`broker/web/console/dist/${name}.gz`)) });
}

/** Opens the console of a node at a place, and runs `use` with the page. */
export async function withPage(node, place, use, options = {}) {
  // The certificates are those of a CA that the test has created.
  const context = await browser.newContext({
    viewport: WIDE,
    timezoneId: "Europe/Berlin",
    ignoreHTTPSErrors: true,
    ...options,
  });
  context.setDefaultTimeout(DEADLINE);
  if (process.env.CONSOLE_FILES === "disk") await context.route(/\/console\/(\w+\.\w+)?$/, serveFromDisk);
  const page = await context.newPage();
  const complaints = [];
  page.on("pageerror", (error) => complaints.push(error.stack));
  page.on("dialog", (dialog) => complaints.push(`a script opened a dialog: ${dialog.message()}`));
  const isExpected = (url) => [node.origin, node.issuer ?? node.origin].some((origin) => url.includes(origin));
  page.on("request", (request) => isExpected(request.url()) || complaints.push(request.url()));
  // Chromium also logs each answer with an error status, which tests cause on purpose.
  const isComplaint = (line) => ["error", "warning"].includes(line.type()) && !line.text().startsWith("Failed to load");
  page.on("console", (line) => isComplaint(line) && complaints.push(line.text()));
  try {
    await page.goto(`${node.origin}/console/#/${place}`);
    await use(page);
    assert.deepEqual(complaints, []);
  } catch (error) {
    error.message += `\n${complaints.join("\n")}\nThe page showed:\n${(await page.innerText("body")).slice(0, 2000)}`;
    throw new Error(`${error.message}\n${error.stack.match(/at .*console.*/g)?.join("\n")}`);
  } finally {
    await context.close();
  }
}

/** Goes to a place, and waits until the console has drawn it. Until then, locators would find the rows of the last page. */
export const visit = (page, place) => page.evaluate(changeHash, `#/${place}`);

/** Runs in the browser. */
function changeHash(hash) {
  const before = location.href;
  location.hash = hash;
  if (location.href === before) return;
  // The console's listeners come first, and it draws before the next timer.
  return new Promise((resolve) => addEventListener("hashchange", () => setTimeout(resolve), { once: true }));
}

export const button = (within, name) => within.getByRole("button", { name, exact: true });
export const row = (within, text) => within.getByRole("row").filter({ hasText: text });
export const card = (page, name) => page.locator(".card", { has: page.getByRole("heading", { name, exact: true }) });
export const see = (within, text) => within.getByText(text).first().waitFor();

/** Makes the page ask for all its data at once. */
export const refresh = (page) => page.evaluate(() => document.dispatchEvent(new Event("visibilitychange")));

/** Waits until an element has the keyboard's focus. */
export const seeFocus = (element) => element.and(element.page().locator(":focus")).waitFor();

/** Fills in fields by their labels. */
export async function fill(within, values) {
  for (const [label, value] of Object.entries(values)) {
    const field = within.getByLabel(label, { exact: true });
    if (await field.evaluate((element) => element.tagName === "SELECT")) await field.selectOption({ label: value });
    else await field.fill(value);
  }
}

/** Opens a dialog by its button, fills it in, submits it, and returns it. */
export async function submit(page, opener, values = {}) {
  await button(page, opener).click();
  const dialog = page.getByRole("dialog");
  await fill(dialog, values);
  await dialog.locator("button[type=submit]:visible").click();
  return dialog;
}

/** Like `submit`, and waits until the dialog has closed. */
export async function change(page, opener, values) {
  await (await submit(page, opener, values)).waitFor({ state: "detached" });
}

/** Repeats a check until it no longer throws. */
export async function eventually(check) {
  const deadline = Date.now() + DEADLINE;
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}

/** Checks the page as it is, and saves screenshots. The short form takes one look, which depends on the name. */
export async function inspect(page, name) {
  const all = Object.entries(LOOKS);
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(axe.source);
  for (const [look, [colorScheme, viewport]] of IS_LONG ? all : [all[name.length % all.length]]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize(viewport);
    await page.locator(`html[data-theme=${colorScheme}]`).waitFor();
    const { violations } = await page.evaluate(() => axe.run({ resultTypes: ["violations"], preload: false }));
    await page.screenshot({ path: join(TARGET, `console/${name}-${look}.png`), caret: "initial" });
    const found = violations.flatMap(({ id, nodes }) =>
      nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`),
    );
    assert.deepEqual(found, [], `${name}, ${look}`);
    const overflow = () =>
      [...document.querySelectorAll("html, dialog")].some((one) => one.scrollWidth > one.clientWidth);
    assert.equal(await page.evaluate(overflow), false, `${name}, ${look}: the page is wider than the screen`);
  }
  await page.setViewportSize(WIDE);
}
