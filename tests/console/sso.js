// Single sign-on at a real provider, with each request at another node.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, beforeEach, test } from "node:test";
import { startBalancer } from "./support/balancer.js";
import { button, eventually, fill, inspect, row, see, withPage } from "./support/browser.js";
import { clusterCertificate, IS_LONG, startSecureCluster } from "./support/nodes.js";
import { CLIENT_SECRET, startProvider } from "./support/provider.js";

const SIGN_ON = "Log in with single sign-on";
const READ = "/v1/topics/pay/partitions/0/records";
/** As many as Entra ID sends. They fit neither into a cookie nor into the hello between nodes. */
const OTHER_GROUPS = Array.from({ length: 199 }, () => randomUUID());

async function startSite() {
  const tls = await clusterCertificate();
  const { origin, nodes } = await startBalancer(tls);
  const provider = await startProvider(tls, `${origin}/console/sso/callback`);
  const secretFile = join(tls, "client-secret");
  writeFileSync(secretFile, `${CLIENT_SECRET}\r\n`);
  const settings = [
    "sasl.enabled.mechanisms=OAUTHBEARER,SCRAM-SHA-512",
    `sasl.oauthbearer.jwks.endpoint.url=${provider.issuer}/jwks`,
    `sasl.oauthbearer.expected.issuer=${provider.issuer}`,
    "sasl.oauthbearer.expected.audience=commands",
    `sso.url=${origin}`,
    "sso.client.id=console",
    `sso.client.secret.file=${secretFile}`,
    "sso.device.client.id=commands",
    "sso.groups.claim=groups",
  ];
  nodes.push(...(await startSecureCluster(tls, settings)));
  await nodes[0].run("cluster health --wait 120");
  await nodes[0].run("topic create pay -p 1 -r 1");
  await nodes[0].run("acl allow Group:sso:payments consume topic:pay");
  return { origin, issuer: provider.issuer, nodes, provider, ca: join(tls, "ca.crt") };
}

async function enterName(page) {
  await fill(page, { Name: "ann" });
  await button(page, "Continue").click();
}

export function testSingleSignOn() {
  let site;
  before(async () => {
    site = await startSite();
  });
  beforeEach(() =>
    Object.assign(site.provider, { groups: ["payments", ...OTHER_GROUPS], seconds: 3600, wrongClaims: null }),
  );
  after(() => site.nodes.map((node) => node.signal("SIGKILL")));

  const cookieOf = async (page) =>
    (await page.context().cookies(site.origin)).map(({ name, value }) => `${name}=${value}`).join("; ");

  async function allNodesAnswer(page, cookie, status) {
    for (const { origin } of site.nodes) {
      const answer = await page.request.get(origin + READ, { headers: { cookie } });
      assert.equal(answer.status(), status, await answer.text());
    }
  }

  test("single sign-on gives the rights of a group on every node, until a logout or an expiry", () =>
    withPage(site, "topics", async (page) => {
      await button(page, SIGN_ON).waitFor();
      await inspect(page, "sso");
      await button(page, SIGN_ON).click();
      await enterName(page);
      await page.getByRole("link", { name: "pay", exact: true }).waitFor();
      const cookie = await cookieOf(page);
      await allNodesAnswer(page, cookie, 200);

      await page.getByRole("link", { name: "ann", exact: true }).click();
      await row(page, "topic pay").first().waitFor();
      await inspect(page, "account");

      await button(page, "Log out").click();
      await button(page, SIGN_ON).waitFor();
      await allNodesAnswer(page, cookie, 401);

      site.provider.groups = [];
      await button(page, SIGN_ON).click();
      await button(page, "Log out").waitFor();
      await allNodesAnswer(page, await cookieOf(page), 403);

      const returnOfProvider = async () => {
        const next = async (url) => (await page.request.get(url, { maxRedirects: 0 })).headers().location;
        return new URL(await next(await next(`${site.origin}/console/sso/login`)));
      };
      const finish = (url) => page.request.get(url.href, { maxRedirects: 0 });
      site.provider.seconds = 2;
      const used = await returnOfProvider();
      // The browser drops the cookie in time, so the test keeps a copy.
      const [brief] = (await finish(used)).headers()["set-cookie"].split(";");
      await eventually(() => allNodesAnswer(page, brief, 401));
      await page.reload();
      await button(page, SIGN_ON).waitFor();

      const isRefused = async (url, reason) => {
        const answer = await finish(url);
        assert.match(`${answer.status()} ${await answer.text()}`, reason);
        assert.equal(answer.headers()["set-cookie"], undefined);
      };
      await isRefused(used, /^401 .*has begun no login/);
      for (const [name, reason] of Object.entries({
        state: /^401 .*state is not/,
        iss: /^401 .*not from the issuer/,
        code: /^401 .*invalid_grant/,
      })) {
        const url = await returnOfProvider();
        url.searchParams.set(name, "other");
        await isRefused(url, reason);
      }
      for (const claim of ["nonce", "iss", "aud", "azp"]) {
        site.provider.wrongClaims = { [claim]: "commands" };
        await isRefused(await returnOfProvider(), new RegExp(`^401 .*${claim} of the token`));
      }
      for (const to of [site.issuer, site.issuer.replace("https:", ""), "/v1/session"]) {
        await isRefused(new URL(`${site.origin}/console/sso/login?to=${to}`), /^400 .*no page of the console/);
      }
    }));

  // Two of three requests through a load balancer got 401.
  test("a login with a password holds on every node", () =>
    withPage(site, "", async (page) => {
      const data = { user: "bob", password: (await site.nodes[0].run("user create bob")).trim() };
      await site.nodes[0].run("acl allow bob consume topic:pay");
      await page.request.post(`${site.nodes[0].origin}/v1/session`, { data });
      await allNodesAnswer(page, await cookieOf(page), 200);
    }));

  test("single sign-on by the device flow holds for later commands", () =>
    withPage(site, "", async (page) => {
      const [node] = site.nodes;
      const run = (command) => node.run(`${command} --tls ${site.ca}`);
      site.provider.seconds = 4;
      const login = node.start(`login ${site.origin}/console/ --tls ${site.ca}`);
      const exit = once(login, "exit");
      const [line] = await once(createInterface(login.stderr), "line");
      assert.match(line, /^open https:/);
      await page.goto(line.split(" ")[1]);
      await button(page, "Confirm").click();
      await enterName(page);
      await see(page, "The device is logged in.");
      assert.deepEqual(await exit, [0, null]);
      assert.match(await run("topics"), /pay/);

      // The provider ends a login whose refresh token is used twice.
      Object.assign(site.provider, { groups: [], seconds: 3600 });
      const together = () => Promise.all(Array.from({ length: IS_LONG ? 8 : 2 }, () => run("topics")));
      await eventually(async () => assert.doesNotMatch((await together()).join(), /pay/));
      assert.match(await node.run("topics"), /pay/, "the administrator's certificate stays a login of its own");

      assert.equal(site.provider.revocations, 0);
      await run("logout");
      assert.equal(site.provider.revocations, 1);
      await assert.rejects(run("logout"), /there is no login/);
    }));
}
