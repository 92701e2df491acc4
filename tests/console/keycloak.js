// Single sign-on and mirrors with the tokens of a real Keycloak. `with-keycloak` runs this file.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { startBalancer } from "./support/balancer.js";
import { browser, button, eventually } from "./support/browser.js";
import * as company from "./support/company.js";
import { clusterCertificate, killAll, startNode, startSecureCluster, temporaryFolder } from "./support/nodes.js";

const { administer, count, ISSUER, KAFKA, SECRET } = company;
let site;

before(async () => {
  const tls = await clusterCertificate(company.HOST);
  const { origin, nodes } = await startBalancer(tls);
  company.startProxy();
  await company.startKeycloak(tls, origin);
  const settings = [
    "sasl.enabled.mechanisms=OAUTHBEARER,SCRAM-SHA-512",
    `sasl.oauthbearer.jwks.endpoint.url=${ISSUER}/protocol/openid-connect/certs`,
    `sasl.oauthbearer.expected.issuer=${ISSUER}`,
    "sasl.oauthbearer.expected.audience=highwater",
    `https.proxy=${company.PROXY_URL}`,
    `sso.url=${origin}`,
    "sso.client.id=highwater",
    "sso.groups.claim=groups",
  ];
  nodes.push(...(await startSecureCluster(tls, settings)));
  await nodes[0].run("cluster health --wait 120");
  await nodes[0].run("topic create pay -p 1 -r 1");
  await nodes[0].run("acl allow Group:sso:payments consume topic:pay");
  site = { origin, node: nodes[0], ca: join(tls, "ca.crt") };
});

after(async () => {
  killAll();
  await browser.close();
});

async function newPage() {
  const context = await browser.newContext({ ignoreHTTPSErrors: true, proxy: company.PROXY });
  context.setDefaultTimeout(120_000);
  return context.newPage();
}

async function logIn(page, name) {
  await page.locator("#username").fill(name);
  await page.locator("#password").fill(SECRET);
  await page.locator("#kc-login").click();
}

test("a session outlives three tokens, and ends after its user is deleted", async () => {
  const page = await newPage();
  const signOn = button(page, "Log in with single sign-on");
  await page.goto(`${site.origin}/console/#/topics`);
  await signOn.click();
  await logIn(page, "ann");
  await page.getByRole("link", { name: "pay", exact: true }).waitFor();
  await page.getByRole("link", { name: "ann", exact: true }).waitFor();

  const statuses = new Set();
  const read = () => page.evaluate(async () => (await fetch("/v1/topics/pay/partitions/0/records")).status);
  await eventually(async () => {
    statuses.add(await read());
    assert.ok((await count("REFRESH_TOKEN")) >= 3);
  });
  assert.deepEqual([...statuses, await read()], [200, 200]);

  const [ann] = await administer("GET", "/shop/users?username=ann");
  await administer("DELETE", `/shop/users/${ann.id}`);
  await signOn.waitFor();
  assert.equal(await read(), 401);
});

test("a command logs in through the proxy, at a client without the device flow", async () => {
  const trust = `--tls ${site.ca}`;
  const command = `login ${site.origin} ${trust} --provider-ca ${site.ca}`;
  await assert.rejects(site.node.run(command), /id\.test/);

  process.env.HTTPS_PROXY = company.PROXY_URL;
  const login = site.node.start(command);
  const exit = once(login, "exit");
  let address;
  for await (const line of createInterface(login.stderr)) {
    address = line.match(/^open (https:\S+)/)?.[1];
    if (address) break;
  }
  login.stderr.resume();
  const page = await newPage();
  await page.goto(address);
  await logIn(page, "bob");
  assert.deepEqual(await exit, [0, null]);

  const renewals = await count("REFRESH_TOKEN");
  await eventually(async () => {
    const own = JSON.parse(await site.node.run(`whoami --json ${trust}`));
    assert.deepEqual([own.name, own.groups], ["bob", ["Group:sso:payments"]]);
    assert.ok((await count("REFRESH_TOKEN")) > renewals);
  });
  assert.match(await site.node.run(`topics ${trust}`), /pay/);
  delete process.env.HTTPS_PROXY;
});

test("a mirror of Apache Kafka goes on while its tokens expire", async () => {
  await company.startKafka();
  const node = await startNode("mirror.allow=127.0.0.1:*");
  const atKafka = (command, input) => node.run(`${command} -b ${KAFKA.open}`, input);
  await atKafka("topic create orders -p 1 -r 1");
  const file = join(temporaryFolder("source"), "client.properties");
  const properties = [
    "security.protocol=SASL_PLAINTEXT",
    "sasl.mechanism=OAUTHBEARER",
    `sasl.oauthbearer.token.endpoint.url=${company.TOKEN_URL}`,
    `sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required clientId="mirror" clientSecret="${SECRET}";`,
  ];
  writeFileSync(file, properties.join("\n"));
  await node.run(`mirror create old --source ${KAFKA.withTokens} --source-config ${file}`);

  const end = Date.now() + 4 * company.TOKEN_SECONDS * 1000;
  let written = "";
  for (let number = 0; Date.now() < end; number++) {
    await atKafka("produce orders", `${number}\n`);
    written += `${number}\n`;
    await eventually(async () => assert.equal(await node.run("consume orders --exit --format %v\\n"), written));
  }
  assert.ok((await count("CLIENT_LOGIN")) >= 4);
  await node.run(`mirror verify old --source-config ${file}`);
});
