// Windows between a phone and a desktop.

import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { eventually, see, visit, withPage } from "./support/browser.js";
import { TARGET } from "./support/nodes.js";

const LONG_NAME = "warehouse.stock-reservations.v2";
/** At 1,000 px, the side bar appears and takes some of the room. */
const WIDTHS = [720, 768, 960, 1000, 1100];
/** Places with tables or records, and a text that each shows once it has loaded. */
const PLACES = {
  topics: LONG_NAME,
  "topics/orders": "order-599",
  "topics/orders/partitions": "High watermark",
  groups: "warehouse",
  "groups/warehouse": "inventory.changes",
  nodes: "Node 4",
};

/** Runs in the browser. Returns the names that take several lines, and the elements whose content does not fit. */
function faults() {
  const broken = [...document.querySelectorAll(".name")].filter((name) => name.getClientRects().length > 1);
  const boxes = [...document.querySelectorAll("html, .card, th, td, time")];
  const overflowing = boxes.filter((box) => box.scrollWidth > box.clientWidth + 1);
  return [...broken, ...overflowing].map((element) => `${element.tagName}: ${element.textContent.slice(0, 40)}`);
}

/** Waits until the page has no faults. A chart follows the size of its window only in the next frame. */
const seeNoFaults = (page, what) => eventually(async () => assert.deepEqual(await page.evaluate(faults), [], what));

/** Checks the page as it is at the widths of a tablet and of half a screen, and saves screenshots. */
export async function assertFits(page, name) {
  const before = page.viewportSize();
  for (const width of [768, 960]) {
    await page.setViewportSize({ width, height: 720 });
    await page.screenshot({ path: join(TARGET, `console/${name}-${width}.png`), fullPage: true, caret: "initial" });
    await seeNoFaults(page, `${name} at ${width} px`);
  }
  await page.setViewportSize(before);
}

export function testLayout(node) {
  test("in a window of 720 to 1,100 px, names stay on one line and nothing overflows", async () => {
    await node.run(`topic create ${LONG_NAME} -p 1 -r 3 -c retention.bytes=10GiB -c cleanup.policy=compact,delete`);
    await withPage(node, "", async (page) => {
      for (const [place, text] of Object.entries(PLACES)) {
        await visit(page, place);
        await see(page.locator("main"), text);
        for (const width of WIDTHS) {
          await page.setViewportSize({ width, height: 720 });
          if (place === "topics" && [768, 960].includes(width)) {
            await page.screenshot({ path: join(TARGET, `console/topics-${width}.png`) });
          }
          await seeNoFaults(page, `${place} at ${width} px`);
        }
      }
    });
    await node.run(`topic delete ${LONG_NAME} --yes`);
  });
}
