// Builds dist/, which the broker embeds. With --check, only compares dist/ with a fresh build.

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { basename } from "node:path";
import { build } from "esbuild";
// The output of Node's zlib differs between versions and processors.
import { gzipSync } from "fflate";

/** Limits for all files together, in bytes. */
const BUDGET = { plain: 300_000, gzip: 100_000 };

const licence = (name) => `/*! ${name}\n${readFileSync(`node_modules/${name}/LICENSE`, "utf8").trim()}\n*/`;
const { outputFiles } = await build({
  entryPoints: ["src/index.html", "src/icon.svg", "src/console.tsx", "src/console.css"],
  loader: { ".html": "copy", ".svg": "copy" },
  footer: { js: ["preact", "uplot"].map(licence).join("\n") },
  target: ["chrome120", "firefox120", "safari17.5"],
  format: "esm",
  bundle: true,
  minify: true,
  outdir: "dist",
  write: false,
});
const files = outputFiles.map(({ path, contents }) => ({
  name: `${basename(path)}.gz`,
  plain: contents,
  gzip: Buffer.from(gzipSync(contents, { level: 9, mtime: 0 })),
}));

function fail(message) {
  console.error(message);
  process.exit(1);
}

for (const [form, limit] of Object.entries(BUDGET)) {
  const bytes = files.reduce((sum, file) => sum + file[form].length, 0);
  if (bytes > limit) fail(`the console has ${bytes} bytes (${form}), but its limit is ${limit}`);
  console.log(`${form}: ${bytes} of ${limit} bytes`);
}
if (process.argv.includes("--check")) {
  const found = readdirSync("dist");
  const isCurrent = ({ name, gzip }) => found.includes(name) && gzip.equals(readFileSync(`dist/${name}`));
  if (found.length !== files.length || !files.every(isCurrent)) {
    fail("dist differs from a fresh build: run `npm run build` in broker/web/console and commit the result");
  }
} else {
  rmSync("dist", { recursive: true, force: true });
  mkdirSync("dist");
  for (const { name, gzip } of files) writeFileSync(`dist/${name}`, gzip);
}
