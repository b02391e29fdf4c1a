import assert from "node:assert/strict";
import { createAuthority } from "../../../src/certificates/authority.ts";
import { createNamespace, startPods, until } from "../failures/staged/pods.ts";
import { HTTP_PORT } from "../failures/staged/workload.ts";
import type { ApiFacts } from "../harness/facts.ts";
import { resourcePath, type TestCluster } from "../support/test-cluster.ts";

export const METRIC = "connections_per_second";
const [GROUP, VERSION] = ["custom.metrics.k8s.io", "v1beta2"];
/** The name of the adapter's namespace and Service. */
const NAME = "metrics";
const PORT = 443;

export interface AdapterOptions {
  readonly api: ApiFacts;
  readonly cert: string;
  readonly key: string;
  readonly port: number;
  readonly groupVersion: string;
  readonly metric: string;
  /** The HTTP port at which each pod responds with its value. */
  readonly podPort: number;
}

/** Makes the API server offer the load of each pod of a `Workload` as {@link METRIC}. */
export async function installAdapter(cluster: TestCluster): Promise<void> {
  const { api, internalApiUrl, nodes } = cluster.facts;
  const authority = await createAuthority("Metrics");
  const { certificatePem, keyPem } = await authority.issueServer({ hosts: [`${NAME}.${NAME}.svc`] });
  const options: AdapterOptions = {
    api: { ...api, url: internalApiUrl },
    cert: certificatePem,
    key: keyPem,
    port: PORT,
    groupVersion: `${GROUP}/${VERSION}`,
    metric: METRIC,
    podPort: HTTP_PORT,
  };
  const command = [process.execPath, `${import.meta.dirname}/adapter-process.ts`];
  const env = [{ name: "ADAPTER", value: JSON.stringify(options) }];
  await createNamespace(cluster, NAME);
  await startPods(cluster, NAME, NAME, [nodes[0]!], {
    containers: [{ name: NAME, image: NAME, command, env }],
  });
  await cluster.create(resourcePath("services", NAME), {
    metadata: { name: NAME },
    spec: { selector: { app: NAME }, ports: [{ port: PORT }] },
  });
  await cluster.create("/apis/apiregistration.k8s.io/v1/apiservices", {
    metadata: { name: `${VERSION}.${GROUP}` },
    spec: {
      group: GROUP,
      version: VERSION,
      service: { namespace: NAME, name: NAME },
      caBundle: btoa(authority.certificatePem),
      groupPriorityMinimum: 100,
      versionPriority: 100,
    },
  });
  await until(`the metrics API of ${cluster.id}`, async () =>
    assert.ok(await cluster.api.find(`/apis/${options.groupVersion}`)),
  );
}
