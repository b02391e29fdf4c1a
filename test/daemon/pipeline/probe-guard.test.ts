import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { guardProbes } from "../../../src/daemon/pipeline/probe-guard.ts";
import { startApiServer } from "../../../src/embedded-kubernetes/api/server.ts";
import type { Probe } from "../../../src/health/probes/probe-endpoint.ts";
import { connectKubernetes, type KubeClient } from "../../../src/kubernetes/client/client.ts";
import { systemClock } from "../../../src/runtime/clock.ts";
import { silentLog } from "../../support/silent-log.ts";

/** Returns a function whose result is true if the guard let a probe pass. No packet is sent. */
function guarded(client: Pick<KubeClient, "request">): () => Promise<boolean | undefined> {
  const probe = guardProbes(async () => true, client, silentLog);
  return () => probe({} as Probe, new AbortController().signal);
}

test("guardProbes sends no probe with the embedded API server", async () => {
  const authority = await createAuthority("test");
  const { certificatePem: cert, keyPem: key } = await authority.issueServer({ hosts: ["127.0.0.1"] });
  const tls = { cert, key, ca: authority.certificatePem };
  await using server = await startApiServer({ port: 0, tls, token: "admin", serviceCidrs: ["10.96.0.0/16"] });
  using folder = mkdtempDisposableSync(join(tmpdir(), "probe-guard-"));
  const kubeconfig = join(folder.path, "kubeconfig");
  writeFileSync(kubeconfig, JSON.stringify(server.kubeconfig("test")));
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog });
  assert.equal(await guarded(client)(), undefined);
});

test("guardProbes sends probes once another API server has reported its version", async () => {
  const bodies = [{ kind: "Status" }, { gitVersion: "v1.34.3" }];
  const request = async () => ({ body: bodies.shift() ?? assert.fail("the version is known") });
  const probe = guarded({ request } as unknown as KubeClient);
  assert.deepEqual([await probe(), await probe(), await probe()], [undefined, true, true]);
});
