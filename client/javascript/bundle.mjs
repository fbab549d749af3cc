// Before `npm pack`: copies the server's source and the license from the repository into the package. It needs no Python.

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

// Two checkouts may have the same version, so the content names the server in the cache.
const digest = createHash("sha256");
for (const path of readdirSync(TARGET, { recursive: true }).sort()) {
  if (statSync(join(TARGET, path)).isFile()) digest.update(path).update(readFileSync(join(TARGET, path)));
}
const manifest = JSON.parse(readFileSync("package.json", "utf8"));
writeFileSync(join(TARGET, "id"), `${manifest.version}-${digest.digest("hex").slice(0, 12)}`);
