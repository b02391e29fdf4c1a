import assert from "node:assert/strict";
import { test } from "node:test";
import type { Config } from "../../../src/config/config.ts";
import { findServersToCheck } from "../../../src/daemon/start/open-cluster-dns-checks.ts";

const POD = { KUBERNETES_SERVICE_HOST: "10.96.0.1" };

function hostsFor(environment: NodeJS.ProcessEnv, forwardingCheck = {}, kubernetes = {}): readonly string[] {
  const config = {
    dns: { forwardingCheck: { mode: "on", servers: [], ...forwardingCheck } },
    kubernetes: { kubeconfig: "", context: "", ...kubernetes },
  } as unknown as Config;
  const resolvConf = () => "search svc.cluster.local\nnameserver 10.96.0.10\n";
  return findServersToCheck(config, environment, resolvConf).map(({ host }) => host);
}

test("findServersToCheck returns the servers of the pod, or those of the setting", () => {
  assert.deepEqual(hostsFor(POD), ["10.96.0.10"]);
  assert.deepEqual(hostsFor({}, { servers: ["[::1]:53"] }), ["::1"]);
});

test("findServersToCheck returns none outside a pod, for a demo that runs in a pod, and if the check is off", () => {
  assert.deepEqual(hostsFor({}), []);
  assert.deepEqual(hostsFor(POD, {}, { kubeconfig: "demo/kubeconfig" }), []);
  assert.deepEqual(hostsFor(POD, { mode: "off", servers: ["[::1]:53"] }), []);
});
