/** East is the centre of the teams west and north. Each test continues with the state of the one before. */
import assert from "node:assert/strict";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { createAuthority } from "../../src/certificates/authority.ts";
import type { RunningCluster } from "../../src/demo/demo.ts";
import { DEMO_HOST } from "../../src/demo/ports.ts";
import { fields, text } from "../../src/text/json.ts";
import { eventually } from "../support/eventually.ts";
import { startDemoOnFreePorts } from "../support/start-demo.ts";
import { exportService, status, verdictOf } from "./demo-clusters.ts";

const FIRST_PORT_BASE = 20_300;
const MEMBERS = "clustersetmembers.causeway.dev";

const parts = new AsyncDisposableStack();
after(() => parts.disposeAsync());
const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-star-`)).path;
const caFile = `${folder}/north-ca.crt`;
const wrongCa = (await createAuthority("wrong")).certificatePem;
writeFileSync(caFile, wrongCa);
const demo = parts.use(
  await startDemoOnFreePorts(FIRST_PORT_BASE, {
    folder: `${folder}/demo`,
    isSeparate: true,
    settings: {
      gossip: { hubs: ["east"] },
      trust: [{ caFile, clusters: ["north"] }],
      // Without `listen`, the zone is off.
      outside: { namespaces: ["billing"] },
    },
  }),
);
const [east, west, north] = demo.clusters as [RunningCluster, RunningCluster, RunningCluster];

function caOf({ id, api }: RunningCluster): string {
  return text(fields(fields(api.storage.get(MEMBERS, { name: id })).status).trustBundle);
}

function accept(here: RunningCluster, member: RunningCluster, spec: object): void {
  const object = {
    apiVersion: "causeway.dev/v1alpha1",
    kind: "ClusterSetMember",
    metadata: { name: member.id },
    spec: { trustBundle: caOf(member), ...spec },
  };
  here.api.storage.create(MEMBERS, object);
}

async function untilReported(cluster: RunningCluster, code: string): Promise<void> {
  await eventually(async () => assert.partialDeepStrictEqual((await status(cluster)).problems, [{ code }]));
}

test("each team reports the other one as information", async () => {
  await eventually("all CAs are published", () => demo.clusters.every((each) => caOf(each) !== ""));
  for (const team of [west, north]) {
    accept(east, team, { grants: { namespaces: ["shop"] } });
    accept(team, east, { addresses: [`${DEMO_HOST}:${east.ports.gossip}`] });
  }
  for (const team of [west, north]) await untilReported(team, "OtherTeams");
});

test("a namespace of outside.namespaces counts as unused while the zone is off", async () => {
  const { storage } = north.api;
  storage.create("namespaces", { apiVersion: "v1", kind: "Namespace", metadata: { name: "billing" } });
  const metadata = { namespace: "billing", name: "api" };
  const service = { apiVersion: "v1", kind: "Service", metadata, spec: { ports: [{ port: 80 }] } };
  storage.create("services", service);
  exportService(north, "api", "billing");
  await untilReported(east, "UnusedNamespaceNotGranted");
});

test("a team warns of another team whose ClusterSetMember has the wrong CA", async () => {
  accept(north, west, { trustBundle: wrongCa });
  await untilReported(north, "CertificateUnknown");
});

test("a team accepts another team without a restart when a file of trusted CAs gets its CA", async () => {
  writeFileSync(caFile, caOf(north));
  await eventually("west knows north", async () => (await verdictOf(west, "north")) !== undefined);
});
