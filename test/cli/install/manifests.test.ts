import assert from "node:assert/strict";
import { existsSync, mkdtempDisposableSync, readFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { test } from "node:test";
import type { KubeObject } from "../../../src/setup/object-types.ts";
import { expectCommand } from "../common/expect-command.ts";

test("manifests prints the admission policy only on request, also as JSON", async () => {
  assert.doesNotMatch(
    await expectCommand("manifests --only=daemon -n mcs", 0, /namespace: "mcs"/),
    /kind: (Validating|CustomResource)/,
  );
  const { items } = JSON.parse(await expectCommand("manifests --only=daemon --admission-policy -o json", 0));
  assert.partialDeepStrictEqual(items, [{ kind: "Deployment" }, { kind: "ValidatingAdmissionPolicy" }]);
  await expectCommand("manifests --only=all", 2, /--only must be one of crds, daemon/);
});

test("manifests prints the NetworkPolicies only on request, for the daemon's namespace", async () => {
  for (const flags of ["", " --only=daemon"])
    assert.doesNotMatch(await expectCommand(`manifests${flags}`, 0), /kind: NetworkPolicy/);
  const { items } = JSON.parse(await expectCommand("manifests --only=network-policies -n mcs -o json", 0));
  assert.deepEqual(
    (items as KubeObject[]).map(({ kind, metadata }) => `${kind} ${metadata.namespace}/${metadata.name}`),
    ["NetworkPolicy mcs/causeway", "NetworkPolicy mcs/causeway-egress"],
  );
});

test("manifests writes all files to a new or empty folder, and refuses options that it would ignore", async () => {
  using folder = mkdtempDisposableSync(`${tmpdir()}/causeway-manifests-`);
  for (const flag of ["--only=crds", "--namespace=mcs", "--admission-policy"])
    await expectCommand(`manifests ${flag} ${folder.path}`, 2, new RegExp(flag.split("=")[0]!));
  await expectCommand(`manifests ${folder.path} ${folder.path}`, 2, /Expected one folder/);
  for (const path of [folder.path, `${folder.path}/new`]) {
    assert.equal(await expectCommand(`manifests --image=causeway:1 ${path}`, 0), "");
    assert.match(readFileSync(`${path}/daemon.yaml`, "utf8"), /image: causeway:1/);
    assert.ok(existsSync(`${path}/manual/guide/install.md`));
  }
  await expectCommand(`manifests ${folder.path}`, 2, /Cannot write the manifests .* not empty/);
});
