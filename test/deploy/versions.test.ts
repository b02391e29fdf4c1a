import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import {
  CILIUM_REQUIREMENTS,
  KUBERNETES_REQUIREMENTS,
} from "../../src/kubernetes/client/platform-versions.ts";

/** Rows of the table "Versions" in deploy/manual/topics/platforms.md: component and version. */
function documentedVersions(): ReadonlySet<string> {
  const page = readFileSync(new URL("../../deploy/manual/topics/platforms.md", import.meta.url), "utf8");
  const [, section = ""] = /^## Versions\n(.*)/ms.exec(page) ?? [];
  const versions = new Set<string>();
  let component = "";
  for (const [, name = "", version = ""] of section.matchAll(/^\| ([\w ]*?) ?\| ([\d.]+) \|/gm)) {
    component = name === "" ? component : name;
    versions.add(`${component} ${version}`);
  }
  return versions;
}

test("deploy/manual/topics/platforms.md lists every version that the daemon checks at start", () => {
  const documented = documentedVersions();
  for (const { minor } of KUBERNETES_REQUIREMENTS) assert.ok(documented.has(`Kubernetes 1.${minor}`));
  for (const { minor } of CILIUM_REQUIREMENTS) assert.ok(documented.has(`Cilium 1.${minor}`));
});
