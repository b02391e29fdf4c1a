import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { configureDns, verifyDns, warningLines } from "../../../src/cli/install/configure-dns.ts";
import { policyStep } from "../../../src/cli/install/policy-hints.ts";
import { waitForDaemon } from "../../../src/cli/install/wait-for-daemon.ts";
import { buildStatus } from "../../../src/http/status/status.ts";
import type { ZoneForwarding } from "../../../src/model/network/zone-forwarding.ts";
import { NETWORK_POLICIES_FILE, readManifests } from "../../../src/setup/deploy-files.ts";
import { facts } from "../../http/facts.ts";
import { causeway } from "../../support/run-command.ts";
import { FORBIDDEN } from "../common/fake-api.ts";
import { podWith } from "../common/fake-cluster.ts";
import { expectStep } from "./expect-step.ts";
import { MemoryCluster, OF_HELM } from "./memory-cluster.ts";

const APPLY = "causeway manifests --only network-policies | kubectl --context east apply -f -";
const LIST = "kubectl --context east get networkpolicies --all-namespaces";
const NO_API = "! These pods cannot reach the API server…";
const FORWARD = "forward clusterset.local 192.0.2.53";
const NO_REPLY = "no reply from 192.0.2.10:53: timeout";

function putPod(east: MemoryCluster, name: string, container: string, ready: boolean): void {
  const labels = { "app.kubernetes.io/name": name };
  east.put(`Pod/${name}-1`, { ...podWith({ ready }, container), metadata: { labels } });
}

function setApiError(east: MemoryCluster, lastError: string): void {
  const api = { ...facts().api, available: false, lastError };
  east.responses.set("/status", buildStatus(facts({ api })));
}

/** A cluster with a ready daemon, whose queries through the cluster's DNS fail. */
function withFailingDns(t: TestContext, failure: Partial<ZoneForwarding>, plugin = FORWARD): MemoryCluster {
  const east = new MemoryCluster(t);
  putPod(east, "causeway", "causeway", true);
  east.put("Service/causeway-dns", { spec: { clusterIP: "192.0.2.53" } });
  east.put("ConfigMap/coredns", {
    metadata: { namespace: "kube-system" },
    data: { Corefile: `.:53 {\n kubernetes cluster.local\n reload\n ${plugin}\n}\n` },
  });
  const forwarding = { zone: "clusterset.local", state: "broken", servers: [], reason: "" } as const;
  const dns = { ...facts().dns, forwarding: [{ ...forwarding, ...failure }] };
  east.responses.set("/status", buildStatus(facts({ dns })));
  return east;
}

async function check(...flags: readonly string[]): Promise<string> {
  return (await causeway("check", "--context=east", ...flags)).stdout;
}

/** The different commands that `check --only dns` suggests. */
async function dnsSteps(...flags: readonly string[]): Promise<readonly string[]> {
  const output = await check("--only=dns", ...flags);
  assert.match(output, /✗ ClusterDnsNotForwarding/);
  return [...new Set(output.replaceAll("src/cli/", "").match(/(?<=(repair|next): +)\S.*/g))];
}

test("install says once, while it waits, that a NetworkPolicy may keep the certificate controller from the API server", async (t) => {
  const east = new MemoryCluster(t);
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);

  east.put("Deployment/causeway", { spec: { replicas: 2 } });
  east.put("NetworkPolicy/default-deny");
  putPod(east, "causeway-certificate", "certificate", true);
  east.log = '{"error":"no response","msg":"Kubernetes API does not answer"}\n{"msg":"cannot manage"}\n';
  const pass15Seconds = () => {
    nowMs += 15_000;
  };
  east.whileWaiting = [
    pass15Seconds,
    pass15Seconds,
    () => east.put("Deployment/causeway", { status: east.rollout }),
  ];
  await expectStep(
    waitForDaemon,
    NO_API,
    "causeway-certificate-1: no response",
    "! A NetworkPolicy may block … add to yours (default-deny):",
    APPLY,
    "✓ the daemon is ready",
  );
});

test("install names NetworkPolicies for a daemon without a response from the API server, but not after HTTP 500", async (t) => {
  const east = new MemoryCluster(t);
  east.put("Deployment/causeway", { spec: { replicas: 2 } });

  putPod(east, "causeway", "causeway", false);
  setApiError(east, "connection refused");
  const end = ["✗ The daemon is not ready…", "…"];
  await expectStep(waitForDaemon, NO_API, "causeway-1: connection refused", "! A Net… yours:", APPLY, ...end);
  setApiError(east, "HTTP 500 from a test request");
  await expectStep(waitForDaemon, ...end);
});

test("check names NetworkPolicies if a ready daemon has lost the API server", async (t) => {
  const east = new MemoryCluster(t);
  putPod(east, "causeway", "causeway", true);
  setApiError(east, "connection refused");
  assert.match(
    await check("--only=daemon"),
    /! ApiAccess: .*\n +causeway-1: connection refused\n +A NetworkP/,
  );
});

test("install names NetworkPolicies if the cluster's DNS gets no answer from the daemon", async (t) => {
  withFailingDns(t, { reason: NO_REPLY });
  await expectStep(
    async (session, daemon) =>
      verifyDns(session, daemon, await configureDns(session, daemon, {}, false), false),
    "…",
    "! A NetworkPolicy may block the queries…",
    APPLY,
    "! No query …",
    "causeway check --only dns --wait --context east",
  );
});

for (const reason of [NO_REPLY, "192.0.2.10:53 answers SERVFAIL"])
  test(`check suggests Causeway's policies if the Corefile is right, until they exist: ${reason}`, async (t) => {
    const east = withFailingDns(t, { reason });
    assert.deepEqual(await dnsSteps(), [APPLY]);
    for (const policy of readManifests(NETWORK_POLICIES_FILE)) east.apply(policy);
    assert.deepEqual(await dnsSteps(), [LIST]);
  });

test("install and check suggest no command that replaces a policy with the same name", async (t) => {
  const east = withFailingDns(t, { reason: NO_REPLY });
  east.put("NetworkPolicy/causeway");
  const create = APPLY.replace("apply", "create");
  assert.deepEqual(await dnsSteps(), [create]);
  await expectStep(
    async (session, daemon) =>
      session.output.progress(...warningLines([await policyStep(session, daemon, "Blocked")])),
    "! Blocked. … add to yours (causeway). Policy causeway already exists, and stays as it is:",
    create,
  );
});

test("check suggests the chart's value to a Helm release, so that its limits on the sources stay", async (t) => {
  const east = withFailingDns(t, { reason: NO_REPLY });
  east.put("Deployment/causeway", OF_HELM);
  east.put("NetworkPolicy/causeway");
  assert.deepEqual(await dnsSteps(), [
    "helm --kube-context east -n causeway-system upgrade mcs CHART --reuse-values --set networkPolicy.allPods=true",
  ]);
});

test("check suggests --fix dns if the Corefile lacks the zone", async (t) => {
  withFailingDns(t, { reason: NO_REPLY }, "");
  assert.deepEqual(await dnsSteps(), ["causeway check --fix dns --context east"]);
});

for (const failure of [
  { reason: "192.0.2.10:53 returns the answers of another server" },
  { reason: NO_REPLY, lacksDnsPod: true },
] as const)
  test(`check suggests neither policies nor --fix dns for another cause: ${JSON.stringify(failure)}`, async (t) => {
    withFailingDns(t, failure);
    assert.deepEqual(await dnsSteps(), [
      "kubectl --context east -n causeway-system describe service causeway-dns",
    ]);
  });

test("check advises no apply, which would replace a narrower policy, if it cannot list the policies", async (t) => {
  const east = new MemoryCluster(t);
  putPod(east, "causeway", "causeway", true);
  setApiError(east, "connection refused");
  east.put("NetworkPolicy/causeway");
  for (const reply of ["timeout", FORBIDDEN]) {
    east.refusals.set("/networkpolicies", reply);
    const { stdout, stderr } = await causeway("check", "--context=east", "--only=daemon");
    assert.match(stdout, /repair: .* create -f -/);
    assert.match(stderr, /list networkpolicies/);
  }
});
