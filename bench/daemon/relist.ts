import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { fileURLToPath } from "node:url";
import type { DiscoveryV1Api as DiscoveryApi, V1EndpointSliceList } from "@kubernetes/client-node";
import { pino } from "pino";
import { createAuthority } from "../../src/certificates/authority.ts";
import { connectKubernetes } from "../../src/kubernetes/client/client.ts";
import { Informer } from "../../src/kubernetes/informer/informer.ts";
import { decodeEndpointSlice } from "../../src/kubernetes/objects/decode.ts";
import { createStringInterner } from "../../src/kubernetes/objects/interners.ts";
import { ENDPOINT_SLICES } from "../../src/kubernetes/objects/resources.ts";
import { systemClock } from "../../src/runtime/clock.ts";

/**
 * Measures how an informer lists 20,000 EndpointSlices of 10 endpoints, and lists them again, compared with the informer of
 * `@kubernetes/client-node`: `node bench/daemon/relist.ts [slices]`. The server and each client are separate processes, and use
 * TLS on loopback. A 1 ms timer finds the longest time for which the event loop is blocked. This time is reported both as real
 * time and as CPU time of the main thread, which does not depend on other processes.
 */

interface Measured {
  readonly what: string;
  readonly ms: number;
  readonly blockCpuMs: number;
  readonly blockMs: number;
  readonly peakRssMb: number;
  readonly heapMb: number;
}

const PAGE = 500;
const LISTED = "/apis/discovery.k8s.io/v1/endpointslices";

async function main(): Promise<void> {
  const [role = "all", argument = ""] = process.argv.slice(2);
  if (role === "server") await serve(Number(argument));
  else if (role === "causeway") await measureOurs(argument);
  else if (role === "informer" || role === "paged") await measureInformer(argument, role === "paged");
  else await runAll(Number(role) || 20_000);
}

async function runAll(slices: number): Promise<void> {
  const directory = await mkdtemp(join(tmpdir(), "bench-relist-"));
  const server = start("server", String(slices));
  try {
    const [{ config, listMb }] = (await once(server, "message")) as [{ config: string; listMb: number }];
    const kubeconfig = join(directory, "kubeconfig");
    await writeFile(kubeconfig, config);
    console.log(`${slices} slices of 10 endpoints, ${listMb.toFixed(0)} MB of JSON; ${process.version}`);
    console.log(row("", ["s", "block CPU ms", "block ms", "peak RSS MB", "heap kept MB"]));
    for (const role of ["causeway", "informer", "paged"]) {
      const client = start(role, kubeconfig);
      client.on("message", (measured: Measured) => print(measured));
      await once(client, "exit");
    }
  } finally {
    server.kill();
    await rm(directory, { recursive: true });
  }
}

function start(role: string, argument: string): ChildProcess {
  return fork(fileURLToPath(import.meta.url), [role, argument], { execArgv: ["--expose-gc"] });
}

function print({ what, ms, blockCpuMs, blockMs, peakRssMb, heapMb }: Measured): void {
  const numbers = [blockCpuMs, blockMs, peakRssMb, heapMb].map((number) => number.toFixed(0));
  console.log(row(what, [(ms / 1_000).toFixed(2), ...numbers]));
}

function row(what: string, columns: readonly string[]): string {
  return what.padEnd(22) + columns.map((column) => column.padStart(14)).join("");
}

/** Starts a measurement. The returned function ends it. */
function measure(what: string): (heapBefore: number) => void {
  const startedMs = performance.now();
  const delay = monitorEventLoopDelay({ resolution: 1 });
  delay.enable();
  let blockCpuMs = 0;
  let lastCpuMs = cpuMs();
  const ticking = setInterval(() => {
    const nowMs = cpuMs();
    blockCpuMs = Math.max(blockCpuMs, nowMs - lastCpuMs);
    lastCpuMs = nowMs;
  }, 1);
  return (heapBefore) => {
    const ms = performance.now() - startedMs;
    clearInterval(ticking);
    delay.disable();
    const peakRssMb = process.resourceUsage().maxRSS / 1_024;
    const heapMb = (heapUsed() - heapBefore) / 1e6;
    const blockMs = delay.max / 1e6;
    process.send?.({ what, ms, blockCpuMs, blockMs, peakRssMb, heapMb } satisfies Measured);
  };
}

/** CPU time of this thread. */
function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1_000;
}

function heapUsed(): number {
  globalThis.gc?.();
  return process.memoryUsage().heapUsed;
}

async function measureOurs(kubeconfig: string): Promise<void> {
  const log = pino({ level: "silent" });
  await using client = await connectKubernetes({ kubeconfig, clock: systemClock, log });
  await client.request({ method: "GET", path: "/readyz" });
  const intern = createStringInterner();
  const heapBefore = heapUsed();
  const listed = measure("causeway, first list");
  await using watch = new Informer({
    client,
    kind: ENDPOINT_SLICES,
    decode: (raw) => decodeEndpointSlice(raw, intern, "foreign"),
    clock: systemClock,
    random: Math.random,
    log,
  });
  await watch.waitForSync();
  listed(heapBefore);
  while (watch.stats.watches < 1) await systemClock.sleep(5);
  const relisted = measure("causeway, list again");
  await client.request({ method: "POST", path: "/expire" });
  while (watch.stats.lists < 2) await systemClock.sleep(5);
  relisted(heapBefore);
}

async function measureInformer(kubeconfig: string, isPaged: boolean): Promise<void> {
  const { DiscoveryV1Api, KubeConfig, makeInformer } = await import("@kubernetes/client-node");
  const config = new KubeConfig();
  config.loadFromFile(kubeconfig);
  const api = config.makeApiClient(DiscoveryV1Api);
  const heapBefore = heapUsed();
  const listed = measure(isPaged ? "client-node, in pages" : "client-node informer");
  const informer = makeInformer(config, LISTED, () =>
    isPaged ? listInPages(api) : api.listEndpointSliceForAllNamespaces(),
  );
  informer.on("error", () => {});
  await informer.start();
  listed(heapBefore);
  await informer.stop();
  process.exit();
}

async function listInPages(api: DiscoveryApi): Promise<V1EndpointSliceList> {
  let page = await api.listEndpointSliceForAllNamespaces({ limit: PAGE });
  const { items } = page;
  while (page.metadata?._continue) {
    page = await api.listEndpointSliceForAllNamespaces({ limit: PAGE, _continue: page.metadata._continue });
    items.push(...page.items);
  }
  return Object.assign(page, { items });
}

/** Serves the list, whole or in pages, and watches without events. A POST request expires all watches. */
async function serve(count: number): Promise<void> {
  const authority = await createAuthority("bench");
  const { certificatePem: cert, keyPem: key } = await authority.issueServer({ hosts: ["127.0.0.1"] });
  const items = Array.from({ length: count }, (_, n) => JSON.stringify(slice(n)));
  const watches = new Set<ServerResponse>();
  const server = createServer({ cert, key }, (request, response) =>
    answer(request, response, items, watches),
  );
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const ca = Buffer.from(authority.certificatePem).toString("base64");
  const config = JSON.stringify({
    clusters: [{ name: "b", cluster: { server: url, "certificate-authority-data": ca } }],
    users: [{ name: "b", user: { token: "bench" } }],
    contexts: [{ name: "b", context: { cluster: "b", user: "b" } }],
    "current-context": "b",
  });
  process.send?.({ config, listMb: items.reduce((sum, item) => sum + item.length, 0) / 1e6 });
}

function answer(
  { url = "", method }: IncomingMessage,
  response: ServerResponse,
  items: readonly string[],
  watches: Set<ServerResponse>,
): void {
  const { pathname, searchParams } = new URL(url, "https://bench");
  response.setHeader("content-type", "application/json");
  if (method === "POST") {
    for (const watch of watches) watch.write('{"type":"ERROR","object":{"kind":"Status","code":410}}\n');
    watches.clear();
  }
  if (pathname !== LISTED) {
    response.end("{}");
  } else if (searchParams.has("watch")) {
    watches.add(response);
    response.flushHeaders();
  } else {
    const from = Number(searchParams.get("continue"));
    const to = searchParams.has("limit") ? from + PAGE : items.length;
    const next = to < items.length ? `,"continue":"${to}"` : "";
    response.write(
      `{"kind":"EndpointSliceList","apiVersion":"discovery.k8s.io/v1","metadata":{"resourceVersion":"9"${next}},"items":[`,
    );
    response.end(`${items.slice(from, to).join(",")}]}`);
  }
}

/** Returns an EndpointSlice like those of the built-in controller, with `managedFields`. */
function slice(n: number): unknown {
  const namespace = `team-${n % 50}`;
  const service = `service-${n >> 2}`;
  const metadata = {
    name: `${service}-${n.toString(36).padStart(5, "x")}`,
    generateName: `${service}-`,
    namespace,
    uid: `3f0c9a52-6f0e-4f8f-9d1e-${n.toString(16).padStart(12, "0")}`,
    resourceVersion: String(n),
    generation: 3,
    creationTimestamp: "2026-01-01T00:00:00Z",
    labels: {
      "endpointslice.kubernetes.io/managed-by": "endpointslice-controller.k8s.io",
      "kubernetes.io/service-name": service,
    },
    annotations: { "endpoints.kubernetes.io/last-change-trigger-time": "2026-01-01T00:00:00Z" },
    ownerReferences: [{ apiVersion: "v1", kind: "Service", name: service, uid: "u", controller: true }],
    managedFields: [{ manager: "kube-controller-manager", operation: "Update", fieldsV1: MANAGED }],
  };
  const endpoints = Array.from({ length: 10 }, (_, at) => endpoint(namespace, service, n * 10 + at));
  return { metadata, addressType: "IPv4", endpoints, ports: [{ name: "http", port: 8080, protocol: "TCP" }] };
}

const MANAGED = {
  "f:addressType": {},
  "f:endpoints": {},
  "f:metadata": { "f:labels": { ".": {} } },
  "f:ports": {},
};

function endpoint(namespace: string, service: string, n: number): unknown {
  return {
    addresses: [`10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`],
    conditions: { ready: true, serving: true, terminating: false },
    nodeName: `node-${n % 100}`,
    zone: `eu-${"abc"[n % 3]}`,
    targetRef: {
      kind: "Pod",
      namespace,
      name: `${service}-7d8f9c6b5-${n.toString(36)}`,
      uid: `0b5c0a1e-${n}`,
    },
  };
}

await main();
