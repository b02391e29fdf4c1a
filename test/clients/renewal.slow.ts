import assert from "node:assert/strict";
import { appendFileSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createAuthority } from "../../src/certificates/authority.ts";
import { credentialFiles } from "../../src/demo/credentials.ts";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { GRPC_LIMITS } from "../../src/grpc/grpc-limits.ts";
import { crashAndRestart, openDemoClusters, status } from "../daemon/demo-clusters.ts";
import { eventually } from "../support/eventually.ts";

const LIFETIME_MS = 90_000;
const MONTH_MS = 30 * 86_400_000;

const filesOf = ({ configFile }: RunningCluster) => credentialFiles(dirname(configFile));

test("peers report a renewed certificate, and no daemon cuts a link when the old one expires", async () => {
  await using clusters = await openDemoClusters();
  const [all, north] = [clusters.demo.clusters, clusters.of("north")];
  const authority = await createAuthority("Renewals");
  for (const cluster of all) appendFileSync(filesOf(cluster).ca, `\n${authority.certificatePem}`);
  const issue = async (notAfterMs: number) => {
    const names = { trustDomain: "causeway.dev", clusterset: "demo", cluster: north.id };
    const { certificatePem, keyPem } = await authority.issueCluster({ ...names, notAfterMs });
    writeFileSync(filesOf(north).key, keyPem);
    writeFileSync(filesOf(north).certificate, certificatePem);
  };
  const readPeers = async () => (await Promise.all(all.map(status))).flatMap(({ peers }) => peers);
  const untilReported = (notAfterMs: number) =>
    eventually(async () => {
      const peers = await readPeers();
      assert.deepEqual(
        peers.map(({ verdict }) => verdict),
        Array(6).fill("connected"),
      );
      for (const { cluster, certificateNotAfter } of peers)
        if (cluster === north.id) assert.equal(Date.parse(certificateNotAfter ?? ""), notAfterMs);
    });

  const expiryMs = new Date().setMilliseconds(0) + LIFETIME_MS;
  await issue(expiryMs);
  await crashAndRestart(north); // Its sessions must open with this certificate.
  await untilReported(expiryMs);
  await issue(expiryMs + MONTH_MS);
  await untilReported(expiryMs + MONTH_MS);
  await sleep(expiryMs + 2 * GRPC_LIMITS.pollMs - Date.now());
  await untilReported(expiryMs + MONTH_MS);
  assert.deepEqual(
    (await readPeers()).filter(({ refused }) => "CertificateExpired" in refused),
    [],
  );
});
