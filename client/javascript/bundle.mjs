// Before `npm pack`: copies the server's source and the license from the repository into the package. It needs no Python.

import { execSync } from "node:child_process";
import { createHash } from "node:crypto";
import { copyFileSync, cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";

const ROOT = "../..";
const TARGET = "dist/python";
const SOURCES = ["actors", "client", "runtime", "tools"].map((folder) => `${folder}/trinamo`);

rmSync(TARGET, { recursive: true, force: true });
for (const path of [...SOURCES, "pyproject.toml", "README.md", "LICENSE"]) {
  const filter = (each) => basename(each) !== "__pycache__";
  cpSync(join(ROOT, path), join(TARGET, path), { recursive: true, dereference: true, filter });
}
copyFileSync(join(ROOT, "LICENSE"), "LICENSE");

// Jest cannot load an ES module, and a handler's ES bundle cannot `require` Lambda's SDK. So the helper has both forms.
cpSync("src/transact.mjs", "dist/source/transact.js");
execSync("tsc --ignoreConfig --allowJs --noCheck --module nodenext --outDir dist dist/source/transact.js");
rmSync("dist/source", { recursive: true });
copyFileSync("dist/transact.d.mts", "dist/transact.d.ts");

// Two checkouts may have the same version, so the content names the server in the cache.
const digest = createHash("sha256");
for (const path of readdirSync(TARGET, { recursive: true }).sort()) {
  if (statSync(join(TARGET, path)).isFile()) digest.update(path).update(readFileSync(join(TARGET, path)));
}
const manifest = JSON.parse(readFileSync("package.json", "utf8"));
writeFileSync(join(TARGET, "id"), `${manifest.version}-${digest.digest("hex").slice(0, 12)}`);
