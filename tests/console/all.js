// Runs all tests of the console, with one browser. Later tests of the cluster remove and kill its nodes.

import { after, describe } from "node:test";
import { testAccess } from "./access.js";
import { testBackups } from "./backups.js";
import { testFiles } from "./files.js";
import { testGroups } from "./groups.js";
import { testLayout } from "./layout.js";
import { testMessages } from "./messages.js";
import { testMirrors } from "./mirrors.js";
import { testNodes } from "./nodes.js";
import { testQueues } from "./queues.js";
import { testSchemas } from "./schemas.js";
import { testSingleSignOn } from "./sso.js";
import { browser } from "./support/browser.js";
import { killAll, startCluster, startSecureNode } from "./support/nodes.js";
import { openShop } from "./support/shop.js";
import { testTop } from "./top.js";
import { testTopics } from "./topics.js";
import { testTransactions } from "./transactions.js";

const [cluster, secure] = await Promise.all([startCluster(4), startSecureNode()]);
await openShop(cluster[0]);

describe("the console", { concurrency: true }, () => {
  after(() => browser.close().then(killAll));
  describe("of a node with logins", { concurrency: false }, () => testAccess(secure));
  describe("of a node with a mirror", testMirrors);
  describe("of a node with backups", { concurrency: false }, testBackups);
  describe("of a cluster with single sign-on", { concurrency: false }, testSingleSignOn);
  describe("of a cluster", { concurrency: false }, () => {
    testFiles(cluster[0]);
    testTopics(cluster[0]);
    testLayout(cluster[0]);
    testMessages(cluster[0]);
    testSchemas(cluster[0]);
    testGroups(cluster[0]);
    testQueues(cluster[0]);
    testTransactions(cluster[0]);
    testTop(cluster[0]);
    testNodes(cluster);
  });
});
