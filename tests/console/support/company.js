// The servers of a company, on fixed ports of a network namespace: a proxy, Keycloak, and Apache Kafka with Keycloak's tokens.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { eventually } from "./browser.js";
import { background, temporaryFolder } from "./nodes.js";

/** Only the proxy resolves it. */
export const HOST = "id.test";
export const ISSUER = `https://${HOST}:8443/realms/shop`;
export const PROXY = { server: "http://127.0.0.1:3128", username: "ann", password: "hush" };
export const PROXY_URL = "http://ann:hush@127.0.0.1:3128";
export const TOKEN_SECONDS = 10;
export const SECRET = "secret-of-the-test";
/** For administration, and for programs that use no proxy. */
const DIRECT = "http://127.0.0.1:8180";
export const TOKEN_URL = `${DIRECT}/realms/shop/protocol/openid-connect/token`;
export const KAFKA = { withTokens: "127.0.0.1:9192", open: "127.0.0.1:9193" };

/** Returns a function that returns the output so far. */
function start(program, words, environment) {
  const child = background(words, environment, program);
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (text) => {
      output += text;
    });
  }
  return () => output;
}

export const startProxy = () => start("tests/bucket/proxy", [HOST]);

async function administratorToken() {
  const login = { grant_type: "password", client_id: "admin-cli", username: "admin", password: SECRET };
  const url = `${DIRECT}/realms/master/protocol/openid-connect/token`;
  const answer = await fetch(url, { method: "POST", body: new URLSearchParams(login) });
  assert.equal(answer.status, 200);
  return (await answer.json()).access_token;
}

/** Sends a request to Keycloak's API for realms. */
export async function administer(method, path, body) {
  const headers = { authorization: `Bearer ${await administratorToken()}`, "content-type": "application/json" };
  const answer = await fetch(`${DIRECT}/admin/realms${path}`, { method, headers, body: JSON.stringify(body) });
  const text = await answer.text();
  assert.ok(answer.ok, text);
  return text && JSON.parse(text);
}

const mapper = (name, config) => ({ name, protocol: "openid-connect", protocolMapper: name, config });
const person = (username) => ({
  username,
  enabled: true,
  email: `${username}@shop.example`,
  firstName: username,
  lastName: "Example",
  groups: ["payments"],
  credentials: [{ type: "password", value: SECRET }],
});

export async function startKeycloak(tls, consoleOrigin) {
  const script = join(process.env.INSTALLED, "keycloak/bin/kc.sh");
  // Java would outlive the killed script, and its open pipes would keep the tests from ending.
  const ownProcesses = ["--pid", "--kill-child", "--mount-proc"];
  const output = start("unshare", [...ownProcesses, script, "start", "--optimized"], {
    JAVA_OPTS_APPEND: "-XX:TieredStopAtLevel=1",
    KC_BOOTSTRAP_ADMIN_USERNAME: "admin",
    KC_BOOTSTRAP_ADMIN_PASSWORD: SECRET,
    KC_CACHE: "local",
    KC_DB_URL: "jdbc:h2:mem:keycloak;DB_CLOSE_DELAY=-1;NON_KEYWORDS=VALUE",
    KC_HOSTNAME: new URL(ISSUER).origin,
    KC_HTTP_ENABLED: "true",
    KC_HTTP_HOST: "127.0.0.1",
    KC_HTTP_PORT: new URL(DIRECT).port,
    KC_HTTPS_CERTIFICATE_FILE: join(tls, "tls.crt"),
    KC_HTTPS_CERTIFICATE_KEY_FILE: join(tls, "tls.key"),
  });
  await eventually(() => assert.match(output(), /Listening on/));

  const groups = mapper("oidc-group-membership-mapper", {
    "claim.name": "groups",
    "full.path": "false",
    "id.token.claim": "true",
  });
  const audience = mapper("oidc-audience-mapper", {
    "included.custom.audience": "kafka",
    "access.token.claim": "true",
  });
  await administer("POST", "", {
    realm: "shop",
    enabled: true,
    accessTokenLifespan: TOKEN_SECONDS,
    revokeRefreshToken: true,
    eventsEnabled: true,
    enabledEventTypes: ["REFRESH_TOKEN", "CLIENT_LOGIN"],
    groups: [{ name: "payments" }],
    users: ["ann", "bob"].map(person),
    clients: [
      {
        clientId: "highwater",
        publicClient: true,
        redirectUris: [`${consoleOrigin}/console/sso/callback`, "http://localhost:8250/callback"],
        protocolMappers: [groups],
      },
      { clientId: "mirror", secret: SECRET, serviceAccountsEnabled: true, protocolMappers: [audience] },
    ],
  });
}

/** Returns how often Keycloak has seen an event. */
export const count = async (type) => (await administer("GET", `/shop/events?type=${type}`)).length;

/** It closes a connection whose token has expired. */
export function startKafka() {
  const folder = temporaryFolder("kafka");
  const keys = `${DIRECT}/realms/shop/protocol/openid-connect/certs`;
  const security = "org.apache.kafka.common.security.oauthbearer";
  const settings = {
    "process.roles": "broker,controller",
    "node.id": 1,
    "log.dirs": join(folder, "data"),
    "controller.quorum.voters": "1@127.0.0.1:9194",
    listeners: `TOKENS://${KAFKA.withTokens},OPEN://${KAFKA.open},CONTROLLER://127.0.0.1:9194`,
    "listener.security.protocol.map": "TOKENS:SASL_PLAINTEXT,OPEN:PLAINTEXT,CONTROLLER:PLAINTEXT",
    "controller.listener.names": "CONTROLLER",
    "inter.broker.listener.name": "OPEN",
    "offsets.topic.replication.factor": 1,
    "connections.max.reauth.ms": 3_600_000,
    "sasl.enabled.mechanisms": "OAUTHBEARER",
    "sasl.oauthbearer.jwks.endpoint.url": keys,
    "sasl.oauthbearer.expected.issuer": ISSUER,
    "sasl.oauthbearer.expected.audience": "kafka",
    "sasl.oauthbearer.clock.skew.seconds": 0,
    "listener.name.tokens.oauthbearer.sasl.jaas.config": `${security}.OAuthBearerLoginModule required;`,
    "listener.name.tokens.oauthbearer.sasl.server.callback.handler.class": `${security}.OAuthBearerValidatorCallbackHandler`,
  };
  const file = join(folder, "server.properties");
  const lines = Object.entries(settings).map(([name, value]) => `${name}=${value}\n`);
  writeFileSync(file, lines.join(""));
  const java = [
    "-XX:TieredStopAtLevel=1",
    "-Xmx400m",
    `-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=${keys}`,
    "-cp",
    join(process.env.INSTALLED, "kafka-4.4/*"),
  ];
  const format = ["kafka.tools.StorageTool", "format", "-t", "Hh1ghwaterRehearsalAAA", "-c", file];
  execFileSync("java", [...java, ...format], { stdio: "pipe" });
  const output = start("java", [...java, "kafka.Kafka", file]);
  return eventually(() => assert.match(output(), /Kafka Server started/));
}
