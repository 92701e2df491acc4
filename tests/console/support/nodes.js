// Real nodes for the browser, and the command line to prepare and check them.

import { execFile, spawn } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { promisify } from "node:util";

export const TARGET = resolve(process.env.CARGO_TARGET_DIR ?? "target");
export const IS_LONG = process.env.TEST_SIZE === "long";

const BINARY = process.env.BINARY ?? join(TARGET, "debug/highwater");
const FEW_COORDINATORS = "transaction.state.log.num.partitions=2";
/** Their addresses differ from those of `startCluster`. */
const SECURE_IDS = [11, 12, 13];
const folder = mkdtempSync(join(tmpdir(), "highwater-console-"));
const running = new Set();

process.on("exit", () => {
  killAll();
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

export function killAll() {
  for (const child of running) child.kill("SIGKILL");
}

export const temporaryFolder = (name) => mkdtempSync(join(folder, `${name}-`));

/** Starts a program that ends with the tests. */
export function background(words, environment, program = BINARY) {
  const child = spawn(program, words, { env: { ...process.env, ...environment } });
  running.add(child);
  child.on("exit", () => running.delete(child));
  return child;
}

async function run(words, environment, input) {
  const result = promisify(execFile)(BINARY, words, { env: { ...process.env, ...environment }, maxBuffer: 1 << 26 });
  result.child.stdin.end(input);
  return (await result).stdout;
}

/** A command is a list of words, or a text whose words have no spaces. */
const wordsOf = (command) => (typeof command === "string" ? command.split(" ") : command);

async function serve(flags, environment = {}) {
  const dir = mkdtempSync(join(folder, "node-"));
  const child = background([
    "serve",
    "--json",
    "--dir",
    dir,
    "--kafka",
    "127.0.0.1:0",
    "--http",
    "127.0.0.1:0",
    // Other programs fill the disk of the tests.
    "-D",
    "disk.warning.percent=100",
    "-D",
    "disk.warning.ms=0",
    ...flags,
  ]);
  let log = "";
  child.stderr.on("data", (text) => {
    log += text;
  });
  const { value: line } = await createInterface(child.stdout)[Symbol.asyncIterator]().next();
  if (!line) throw new Error(`the node did not start:\n${log}`);
  const { kafka, http } = JSON.parse(line);
  const client = { HIGHWATER_BOOTSTRAP: kafka, ...environment };
  return {
    origin: `${environment.HIGHWATER_TLS ? "https" : "http"}://${http}`,
    kafka,
    /** The directory with the administrator's certificate. */
    tls: environment.HIGHWATER_TLS,
    signal: (name) => child.kill(name),
    /** Runs a command of the command line, and returns its output. */
    run: (command, input) => run(wordsOf(command), client, input),
    /** Starts a command that runs until it is killed. */
    start(command) {
      const started = background(wordsOf(command), client);
      started.stdout.resume();
      started.stderr.resume();
      return started;
    },
  };
}

/**
 * Returns a node's address for its peers. The process id makes the host unique, as in tests/src/loopback.rs. A free port of
 * 127.0.0.1 would not do: another listener can get it before the node starts.
 */
function peerAddress(id) {
  const high = (process.pid >> 8) & 0xff;
  const low = process.pid & 0xff;
  return `127.${high | 0x80}.${low}.${id}:9093`;
}

/** Starts nodes without logins. Callers behind a proxy may only read. A process can have one cluster at a time. */
export function startCluster(count) {
  const ids = Array.from({ length: count }, (_, index) => index + 1);
  const nodes = ids.map((id) => `${id}=${peerAddress(id)}`).join(",");
  const settings = [
    "http.open=read",
    "push.allow=127.0.0.1:*",
    "group.initial.rebalance.delay.ms=0",
    "offsets.topic.num.partitions=4",
    "log.retention.check.interval.ms=1000",
    `remote.bucket=file://${mkdtempSync(join(folder, "bucket-"))}`,
    FEW_COORDINATORS,
  ];
  const flags = ["--nodes", nodes, ...settings.flatMap((setting) => ["-D", setting])];
  return Promise.all(ids.map((id) => serve([...flags, "--id", `${id}`])));
}

/** Starts one node without logins, with settings in the form NAME=VALUE. */
export function startNode(...settings) {
  return serve(["offsets.topic.num.partitions=1", ...settings].flatMap((setting) => ["-D", setting]));
}

/** Starts one node with TLS, logins and ACLs. Its commands run as the administrator. */
export async function startSecureNode() {
  const certificates = join(folder, "tls");
  await run(["certificates", certificates, "--nodes", "localhost", "--host", "127.0.0.1"]);
  const tls = join(certificates, "localhost");
  return serve(["--tls", tls, "-D", FEW_COORDINATORS], { HIGHWATER_TLS: tls });
}

/** Returns a directory with the certificate of a node, for localhost, the hosts of `startSecureCluster`, and these. */
export async function clusterCertificate(...names) {
  const certificates = join(folder, "cluster-tls");
  const hosts = ["127.0.0.1", ...names, ...SECURE_IDS.map((id) => peerAddress(id).split(":")[0])];
  await run(["certificates", certificates, "--nodes", "localhost", ...hosts.flatMap((host) => ["--host", host])]);
  return join(certificates, "localhost");
}

/** Starts three nodes with TLS, logins and ACLs. */
export function startSecureCluster(tls, settings) {
  const nodes = SECURE_IDS.map((id) => `${id}=${peerAddress(id)}`).join(",");
  const flags = ["--tls", tls, "--nodes", nodes, ...settings.flatMap((setting) => ["-D", setting])];
  const environment = { HIGHWATER_TLS: tls, XDG_CONFIG_HOME: folder };
  return Promise.all(SECURE_IDS.map((id) => serve([...flags, "--id", `${id}`], environment)));
}
