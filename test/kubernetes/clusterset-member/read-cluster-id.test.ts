import assert from "node:assert/strict";
import { test } from "node:test";
import { pino } from "pino";
import type { KubeClient } from "../../../src/kubernetes/client/client.ts";
import { CLUSTER_ID_PROPERTY } from "../../../src/kubernetes/clusterset-member/cluster-property-controller.ts";
import {
  clusterIdWarnings,
  readClusterId,
} from "../../../src/kubernetes/clusterset-member/read-cluster-id.ts";
import { DaemonError } from "../../../src/model/errors.ts";
import { EAST } from "../../resolve/builders.ts";
import { VirtualClock } from "../../support/virtual-clock.ts";
import { CRDS, World } from "../world.ts";

type Answer = { readonly status: number; readonly body?: unknown } | Error;

const PROPERTIES = "clusterproperties.about.k8s.io";
const V1BETA1 = "/apis/about.k8s.io/v1beta1/clusterproperties/cluster.clusterset.k8s.io";
const V1ALPHA1 = "/apis/about.k8s.io/v1alpha1/clusterproperties/cluster.clusterset.k8s.io";

/**
 * Calls readClusterId with a client that returns the given responses of each path in order. The client repeats the last response,
 * and returns 404 for other paths.
 */
function readFrom(
  answers: Readonly<Record<string, readonly Answer[]>>,
  signal = new AbortController().signal,
) {
  const asked: string[] = [];
  const clock = new VirtualClock();
  const client: Pick<KubeClient, "request"> = {
    async request({ path }) {
      const of = answers[path] ?? [{ status: 404 }];
      const answer = of[Math.min(asked.filter((other) => other === path).length, of.length - 1)];
      asked.push(path);
      if (answer === undefined || answer instanceof Error) throw answer;
      return { status: answer.status, body: answer.body };
    },
  };
  const reading = readClusterId({
    client: client as KubeClient,
    clock,
    log: pino({ level: "silent" }),
    signal,
  });
  return { reading, clock, asked };
}

function property(value: string): Answer {
  return { status: 200, body: { spec: { value } } };
}

test("readClusterId reads the ClusterProperty in the newest available version", async () => {
  assert.equal(await readFrom({ [V1BETA1]: [property("east")] }).reading, "east");
  assert.equal(await readFrom({ [V1ALPHA1]: [property("c1.reg2")] }).reading, "c1.reg2");
});

test("readClusterId retries until the API server responds", async () => {
  const away = new DaemonError("API_UNAVAILABLE", "connection refused");
  const { reading, clock, asked } = readFrom({
    [V1BETA1]: [away, { status: 403 }, { status: 500 }, property("east")],
  });
  await clock.advance(3_000);
  assert.equal(await reading, "east");
  assert.equal(asked.length, 4);
});

test("readClusterId explains how to set a missing id (KEP-2149, Feature Enablement)", async () => {
  await assert.rejects(readFrom({}).reading, {
    code: "CONFIG_INVALID",
    message: /--cluster-id.*CAUSEWAY_CLUSTER_ID.*clusterId.*cluster\.clusterset\.k8s\.io.*deploy\/crds/s,
  });
});

test("readClusterId refuses an invalid value", async () => {
  for (const value of ["a.b.c", "East", "", "x".repeat(64)]) {
    await assert.rejects(
      readFrom({ [V1BETA1]: [property(value)] }).reading,
      { code: "CONFIG_INVALID" },
      value,
    );
  }
});

test("readClusterId returns undefined when aborted", async () => {
  const stop = new AbortController();
  const { reading, clock } = readFrom({ [V1BETA1]: [{ status: 503 }] }, stop.signal);
  await clock.advance(10_000);
  stop.abort();
  assert.equal(await reading, undefined);
});

test("clusterIdWarnings warns only if the ClusterProperty no longer has the id in use", async () => {
  await using world = await World.start((api) => api.put(CRDS, { metadata: { name: PROPERTIES } }));
  const warningsWith = async (value: string | undefined) => {
    if (value === undefined) world.api.remove(PROPERTIES, CLUSTER_ID_PROPERTY);
    else world.api.put(PROPERTIES, { metadata: { name: CLUSTER_ID_PROPERTY }, spec: { value } });
    await world.settle();
    return clusterIdWarnings(EAST, world.kubernetes.local).map(
      ({ reason, message }) => `${reason}: ${message}`,
    );
  };
  assert.deepEqual(await warningsWith("east"), []);
  assert.match(
    (await warningsWith("west")).join(),
    /^ClusterIdChanged: .* has the value "west", .* restore the value "east"$/,
  );
  assert.match((await warningsWith(undefined)).join(), /^ClusterIdChanged: The ClusterProperty is missing/);
});
