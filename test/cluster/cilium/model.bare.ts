/** Compares the simulation's model of Cilium with the real one, on EndpointSlices that the test writes. Causeway is not installed. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { JsonObject } from "../../../src/text/json.ts";
import {
  type CiliumBackend,
  chooseAsCilium,
  type Frontend,
  healthStatusOfCilium,
  listCiliumBackends,
  listCiliumUdpFlowKeepers,
} from "../../sim/failover/judge/cilium.ts";
import { createNamespace, until } from "../failures/staged/pods.ts";
import { east, west } from "../kubelet/shop.ts";
import type { KubeObject } from "../support/api-client.ts";
import { resourcePath } from "../support/test-cluster.ts";
import { Traffic } from "../support/traffic.ts";
import { Client, LOST, PACE, readHealth, Server, UDP_PORTS, untilAnswers } from "./pods.ts";

const NAMESPACE = "model";
const CONDITIONS = {
  ready: { ready: true, serving: true, terminating: false },
  reserve: { ready: false, serving: true, terminating: true },
  ended: { ready: false, serving: false, terminating: true },
  unready: { ready: false, serving: false, terminating: false },
} as const;
type Condition = keyof typeof CONDITIONS;
const ALL_CONDITIONS = Object.keys(CONDITIONS) as readonly Condition[];
const WEB = { name: "web", protocol: "TCP", port: 42 } as const;

interface Port {
  readonly name: string;
  readonly protocol: string;
  readonly port: number;
}

interface StoredService extends KubeObject {
  readonly spec: {
    readonly clusterIP: string;
    readonly ports: readonly { readonly nodePort?: number }[];
    readonly healthCheckNodePort?: number;
  };
}

let client: Client;
/** The addresses of the servers on the first and the second node. */
let first: string;
let second: string;
/** By name, in the order of their last writes, in which Cilium reads them. */
const slices = new Map<string, JsonObject>();

before(async () => {
  await createNamespace(east, NAMESPACE);
  const startServer = async (at: number) =>
    (await Server.start(east, NAMESPACE, east.facts.nodes[at]!)).address;
  [client, first, second] = await Promise.all([
    Client.start(east, NAMESPACE),
    startServer(0),
    startServer(1),
  ]);
});

async function createService(name: string, spec: object): Promise<StoredService["spec"]> {
  const service = { metadata: { name }, spec };
  return ((await east.create(resourcePath("services", NAMESPACE), service)) as StoredService).spec;
}

function endpoint(address: string, condition: Condition, nodeName?: string): JsonObject {
  return { addresses: [address], conditions: CONDITIONS[condition], ...(nodeName && { nodeName }) };
}

async function writeSlice(service: string, port: Port, endpoints: readonly JsonObject[]): Promise<void> {
  const name = `${service}-${port.name}`;
  const metadata = { name, namespace: NAMESPACE, labels: { "kubernetes.io/service-name": service } };
  const slice = { metadata, addressType: "IPv4", ports: [{ ...port }], endpoints };
  if (slices.delete(name)) await east.api.merge(resourcePath("endpointslices", NAMESPACE, name), slice);
  else await east.create(resourcePath("endpointslices", NAMESPACE), slice);
  slices.set(name, slice);
}

/** Waits until Cilium has read all slices. Before that, a port without a backend would prove nothing. */
async function untilRead(): Promise<void> {
  const name = `last-${slices.size}`;
  const { clusterIP } = await createService(name, { ports: [WEB] });
  await writeSlice(name, WEB, [endpoint(first, "ready")]);
  using traffic = client.send({ [name]: `tcp=${clusterIP}` });
  await untilAnswers(traffic, { [name]: [first] });
}

function backendsOf(service: string): readonly CiliumBackend[] {
  return listCiliumBackends([...slices.values()], `${NAMESPACE}/${service}`);
}

/** The results that the model predicts for new connections. */
function predict(service: string, frontend: Partial<Frontend> = {}): readonly string[] {
  const web = { portName: WEB.name, protocol: WEB.protocol, family: "IPv4" } as const;
  const chosen = chooseAsCilium(backendsOf(service), { ...web, ...frontend });
  return chosen.length === 0 ? [LOST] : chosen.map(({ address }) => address);
}

test("the model chooses the same backends as Cilium for each pair of conditions", async () => {
  const targets: Record<string, string> = {};
  const expected: Record<string, readonly string[]> = {};
  for (const [at, one] of ALL_CONDITIONS.entries()) {
    for (const other of ALL_CONDITIONS.slice(at)) {
      const name = `${one}-and-${other}`;
      targets[name] = `tcp=${(await createService(name, { ports: [WEB] })).clusterIP}`;
      await writeSlice(name, WEB, [endpoint(first, one), endpoint(second, other)]);
      expected[name] = predict(name);
    }
  }
  await untilRead();
  using traffic = client.send(targets);
  await untilAnswers(traffic, expected);
});

test("of two slices with the same address and target port, only the one that was written last counts", async () => {
  const other = { ...WEB, name: "other" };
  const { clusterIP } = await createService("shared", { ports: [WEB, { ...other, port: 43 }] });
  using traffic = client.send({ web: `tcp=${clusterIP}:42`, other: `tcp=${clusterIP}:43` });
  const writes = [
    [WEB, "ready"],
    [other, "ready"],
    [WEB, "reserve"],
  ] as const;
  for (const [port, condition] of writes) {
    await writeSlice("shared", port, [endpoint(first, condition)]);
    await untilAnswers(traffic, { web: predict("shared"), other: predict("shared", { portName: "other" }) });
  }
});

test("with externalTrafficPolicy: Local, an endpoint without nodeName is local on every node", async () => {
  const node = east.facts.nodes[0]!.name;
  const address = new URL(east.facts.internalApiUrl).hostname;
  const cases = {
    "no-name": endpoint(second, "ready"),
    "no-name-reserve": endpoint(second, "reserve"),
    "this-node": endpoint(first, "ready", node),
    "unknown-node": endpoint(second, "ready", "unknown"),
  };
  const targets: Record<string, string> = {};
  const expected: Record<string, readonly string[]> = {};
  const healthPorts = new Map<string, number>();
  for (const [name, listed] of Object.entries(cases)) {
    const spec = await createService(name, {
      type: "LoadBalancer",
      externalTrafficPolicy: "Local",
      ports: [WEB],
    });
    await writeSlice(name, WEB, [listed]);
    targets[name] = `tcp=${address}:${spec.ports[0]!.nodePort}`;
    expected[name] = predict(name, { localTo: node });
    healthPorts.set(name, spec.healthCheckNodePort!);
  }
  await untilRead();
  using outside = new Traffic(west, targets, 0, PACE);
  await untilAnswers(outside, expected);
  for (const [name, port] of healthPorts) {
    const status = healthStatusOfCilium(backendsOf(name), node);
    await until(`the health port of ${name}`, async () =>
      assert.equal(await readHealth(east.facts.nodes[0]!, port), status),
    );
  }
});

test("a connected UDP socket stays on a removed backend while another Service has it in use", async () => {
  const cases = [...ALL_CONDITIONS, undefined].map((condition, at) => ({
    name: `flow-${condition ?? "alone"}`,
    port: { name: "udp", protocol: "UDP", port: UDP_PORTS[at]! },
    condition,
  }));
  const targets: Record<string, string> = {};
  for (const { name, port, condition } of cases) {
    targets[name] = `connected=${(await createService(name, { ports: [{ ...port, port: 42 }] })).clusterIP}`;
    await writeSlice(name, port, [endpoint(first, "ready")]);
    if (condition === undefined) continue;
    await createService(`${name}-other`, { ports: [port] });
    await writeSlice(`${name}-other`, port, [endpoint(first, condition)]);
  }
  // A socket that connects before Cilium knows the Service never reaches a backend.
  await untilRead();
  using traffic = client.send(targets);
  await untilAnswers(traffic, Object.fromEntries(cases.map(({ name }) => [name, [first]])));

  for (const { name, port } of cases) await writeSlice(name, port, [endpoint(second, "ready")]);
  await untilRead();
  const keepers = listCiliumUdpFlowKeepers([...slices.values()], "socket");
  const isKept = ({ port }: Port) => keepers.some((each) => each.address === first && each.port === port);
  await untilAnswers(
    traffic,
    Object.fromEntries(cases.map(({ name, port }) => [name, [isKept(port) ? first : second]])),
  );
});
