import assert from "node:assert/strict";
import { test } from "node:test";
import { demoClusters } from "../../../src/demo/clusters.ts";
import { KubeProxy } from "../../../src/demo/requests/kube-proxy.ts";
import { ENDPOINT_SLICES, SERVICES } from "../../../src/embedded-kubernetes/api/kinds/resources.ts";
import type { ServiceSpec, SliceEndpoint } from "../../../src/embedded-kubernetes/api/kinds/service-types.ts";
import { startEmbedded } from "../../embedded-kubernetes/api/suite.ts";

const NODE = demoClusters(0)[0]!.nodes[0]!;
const UNREADY = { conditions: { ready: false } };
const TERMINATING = { conditions: { ready: false, serving: true, terminating: true } };
const hintFor = (name: string) => ({ hints: { forZones: [{ name }] } });

/** The last entry has the numbers of the endpoints that three connections reach. */
const CASES: readonly (readonly [string, ServiceSpec, readonly Partial<SliceEndpoint>[], string])[] = [
  ["lets the ready endpoints take turns", {}, [{}, UNREADY, TERMINATING, {}], "141"],
  ["uses terminating endpoints if none is ready", {}, [UNREADY, TERMINATING], "222"],
  ["follows zone hints", {}, [hintFor("other"), hintFor(NODE.zone)], "222"],
  ["ignores hints if an endpoint has none", {}, [{}, hintFor(NODE.zone)], "121"],
  ["follows session affinity", { sessionAffinity: "ClientIP" }, [{}, {}], "111"],
  ["follows internalTrafficPolicy", { internalTrafficPolicy: "Local" }, [{}, { nodeName: NODE.name }], "222"],
];

for (const [behaviour, spec, endpoints, expected] of CASES)
  test(`KubeProxy.choose ${behaviour}`, async () => {
    await using api = await startEmbedded();
    const metadata = { namespace: "default", name: "cart", labels: { "kubernetes.io/service-name": "cart" } };
    const ports = [{ port: 80 }];
    const service = api.storage.create(SERVICES, { metadata, spec: { ...spec, ports } });
    api.storage.create(ENDPOINT_SLICES, {
      metadata,
      addressType: "IPv4",
      ports,
      endpoints: endpoints.map((each, at) => ({ addresses: [`10.10.0.${at + 1}`], ...each })),
    });
    const proxy = new KubeProxy(api.storage, NODE);
    assert.equal(Array.from({ length: 3 }, () => proxy.choose(service, 80)?.at(-1)).join(""), expected);
  });
