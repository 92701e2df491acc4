// Takes the README's picture of the console again. After tests/console/run: node tests/console/screenshot.js

import { browser, see, withPage } from "./support/browser.js";
import { killAll, startCluster } from "./support/nodes.js";
import { openShop } from "./support/shop.js";

async function photograph(page) {
  await see(page, "order-599");
  await page.screenshot({ path: "docs/console.png" });
}

const [node] = await startCluster(3);
await openShop(node);
await withPage(node, "topics/orders", photograph, { viewport: { width: 1280, height: 560 } });
await browser.close();
killAll();
