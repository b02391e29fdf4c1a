/** Runs the commands of the manual as they are written. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ConfigMap, Service } from "../../../src/setup/object-types.ts";
import { eventually } from "../../support/eventually.ts";
import { runInShell } from "../documents.ts";
import { CORE, COREDNS, COREFILE, useEmptyClusters } from "./empty-clusters.ts";
import { plainInstallation } from "./manual.ts";

const { west, folder } = await useEmptyClusters();
const run = (commands: string) =>
  runInShell(folder, "kubectl", `export KUBECONFIG=${process.env.KUBECONFIG}\n${commands}`);

test("plain manifests and openssl lead to a service that the other cluster resolves", async () => {
  await run(plainInstallation());
  await eventually("west resolves the service", () => west.resolves("orders.shop"));
  const address = (await west.api.get<Service>(`${CORE}/services/causeway-dns`))?.spec.clusterIP;
  const corefile = (await west.api.get<ConfigMap>(COREDNS))?.data?.Corefile ?? "";
  assert.ok(corefile.startsWith(COREFILE) && corefile.includes(`forward . ${address} {`), corefile);
});
