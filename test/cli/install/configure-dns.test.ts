import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { configureDns, verifyDns, viewOf, warningLines } from "../../../src/cli/install/configure-dns.ts";
import type { StatusDocument } from "../../../src/http/status/status-text.ts";
import { expectStep } from "./expect-step.ts";
import { MemoryCluster } from "./memory-cluster.ts";

const CHANGED = "- ConfigMap kube-system/coredns changed";
const CHECK = "causeway check --only dns --wait --context east";
const WAIT = "the cluster's DNS to load its configuration (150 s)";

/** @param states one for each zone */
function statusWith(...states: readonly string[]): object {
  const forwarding = states.map((state, at) => ({
    zone: `z${at}`,
    state,
    servers: ["192.0.2.10:53", "192.0.2.11:53"],
    reason: state === "broken" ? "NXDOMAIN" : "",
  }));
  return { dns: { zones: [], forwarding } };
}

function withCoreDns(t: TestContext, plugin = "reload"): MemoryCluster {
  const east = new MemoryCluster(t);
  east.put("Service/causeway-dns", { spec: { clusterIP: "192.0.2.53" } });
  east.put("ConfigMap/coredns", {
    metadata: { namespace: "kube-system" },
    data: { Corefile: `.:53 {\n kubernetes cluster.local\n ${plugin}\n}\n` },
  });
  return east;
}

function expectDns(...lines: readonly string[]): Promise<void> {
  return expectStep(
    async (session, daemon) =>
      verifyDns(session, daemon, await configureDns(session, daemon, {}, false), false),
    ...lines,
  );
}

test("verifyDns waits until all zones are forwarded, also while the daemon does not answer", async (t) => {
  const east = withCoreDns(t);
  east.responses.set("/status", statusWith("verified", "broken"));
  east.whileWaiting = [
    () => east.responses.clear(),
    () => east.responses.set("/status", statusWith("verified", "verified")),
  ];
  await expectDns(
    CHANGED,
    "✓ … forwards z0, z1: a query through 192.0.2.10:53, 192.0.2.11:53 reached the daemon",
  );
  assert.deepEqual(east.waits, [WAIT, WAIT]);
});

test("verifyDns names the likely cause of failed queries, and a command that tests them", async (t) => {
  const east = withCoreDns(t);
  await expectDns(CHANGED, "! No query … yet. To test it:", "causeway verify --context east");
  east.responses.set("/status", statusWith("verified", "broken"));
  await expectDns("! Pods query 192.0.2.10…", "! No query … yet (NXDOMAIN). To test it:", CHECK);
});

test("verifyDns prints a step for the user once, and then waits only for the first result", async (t) => {
  const east = withCoreDns(t, "errors");
  east.responses.set("/status", statusWith("broken"));
  const failure = ["! Pods query …", "! No query …", CHECK];
  await expectDns(CHANGED, "! …reload…", ...failure);
  east.objects.delete("ConfigMap/coredns");
  east.responses.set("/status", statusWith("pending"));
  east.whileWaiting = [() => east.responses.set("/status", statusWith("broken"))];
  await expectDns("! The DNS server of this cluster is unknown…", ...failure);
  assert.deepEqual(east.waits, [WAIT]);
});

test("viewOf has the zones of a daemon that does not check them", () => {
  assert.deepEqual(viewOf({ dns: { zones: ["a"] } } as unknown as StatusDocument), {
    resolver: undefined,
    zones: ["a"],
  });
});

test("warningLines keeps the text that the user must copy as it is", () => {
  assert.deepEqual(warningLines(["Add:\n  a\n"]), ["! Add:", { verbatim: "      a" }]);
});
