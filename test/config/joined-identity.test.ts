import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import { readConfig } from "../../src/config/read-config.ts";
import { isClusterId } from "../../src/model/names.ts";

const folder = mkdtempSync(join(tmpdir(), "causeway-joined-"));
after(() => rmSync(folder, { recursive: true }));
const authority = await createAuthority("CA");

for (const { file, certificate, runsAs } of [
  { file: "clusterId: 1.10", certificate: ["default", "1.1"], runsAs: ["default", "1.1"] },
  { file: "clusterId: 1.10", certificate: ["default", "1.10"], runsAs: ["default", "1.10"] },
  { file: 'clusterId: "1.10"', certificate: ["default", "1.1"], runsAs: ["default", "1.10"] },
  { file: "clusterId: 010\nclusterset: 020", certificate: ["20", "10"], runsAs: ["20", "10"] },
  { file: "clusterId: 1.10", certificate: undefined, runsAs: ["default", "1.10"] },
] as const) {
  const named = certificate === undefined ? "no certificate" : `a certificate for ${certificate.join("/")}`;
  test(`${file.replace("\n", ", ")} with ${named} is cluster ${runsAs.join("/")}`, async () => {
    const certificateFile = join(folder, "tls.crt");
    rmSync(certificateFile, { force: true });
    if (certificate !== undefined) {
      const [clusterset, cluster] = certificate;
      assert(isClusterId(cluster));
      const issued = await authority.issueCluster({ trustDomain: "causeway.dev", clusterset, cluster });
      writeFileSync(certificateFile, issued.certificatePem);
    }
    const config = join(folder, "daemon.yaml");
    writeFileSync(
      config,
      `${file}\ntls: {certificateFile: ${certificateFile}, keyFile: /key}\ntrust: [{caFile: /ca, clusters: ["*"]}]\n`,
    );
    const command = readConfig(["--config", config], {});
    assert(command.kind === "run");
    assert.deepEqual([command.config.clusterset, command.config.clusterId], runsAs);
  });
}
