import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { parse } from "yaml";
import { createAuthority } from "../../src/certificates/authority.ts";
import { type ApiServer, startApiServer } from "../../src/embedded-kubernetes/api/server.ts";
import { startControllers } from "../../src/embedded-kubernetes/controllers/controllers.ts";
import { connectKubernetes, type KubeClient } from "../../src/kubernetes/client/client.ts";
import {
  CRDS,
  ENDPOINT_SLICES,
  NAMESPACES,
  objectKey,
  SERVICE_IMPORTS,
} from "../../src/kubernetes/objects/resources.ts";
import { nameOf, namespaceOf, parseServiceName, type ServiceName } from "../../src/model/names.ts";
import { derivedServiceName } from "../../src/resolve/outputs/object-names.ts";
import { systemClock } from "../../src/runtime/clock.ts";
import { fields, items, text } from "../../src/text/json.ts";
import { makeEndpoint, makeState, WEST } from "../resolve/builders.ts";
import { eventually } from "../support/eventually.ts";
import { silentLog } from "../support/silent-log.ts";
import { Clusterset } from "./clusterset.ts";
import type { Json } from "./memory-api.ts";
import { RestApi } from "./rest-api.ts";
import { addressesOf, conditionOf } from "./world.ts";

// Importing this module connects to an API server before the tests of the importing file. Only one test file may import it.

/** Kubeconfig of another cluster. Without it, the API server and the controllers of Kubernetes are embedded. */
export const OTHER = process.env.CAUSEWAY_TEST_KUBECONFIG;
/** Intervals are a tenth of the defaults or less. */
const OPTIONS = {
  queueLimits: {
    rewriteMs: 50,
    initialBackoffMs: 20,
    maxBackoffMs: 200,
    initialRefusalMs: 200,
    maxRefusalMs: 500,
  },
  watchLimits: { initialBackoffMs: 20, maxBackoffMs: 200, absentRetryMs: 200 },
};

const parts = new AsyncDisposableStack();
export let server: ApiServer | undefined;
let client: KubeClient;
export let api: RestApi;
let spaces = 0;

before(async () => {
  const directory = await mkdtemp(join(tmpdir(), "edge-"));
  parts.defer(() => rm(directory, { recursive: true }));
  let kubeconfig = OTHER;
  if (kubeconfig === undefined) {
    server = parts.use(await startEmbedded());
    kubeconfig = join(directory, "kubeconfig");
    await writeFile(kubeconfig, JSON.stringify(server.kubeconfig("test")));
  }
  client = parts.use(await connectKubernetes({ kubeconfig, clock: systemClock, log: silentLog }));
  api = new RestApi(client);
  for (const definition of definitions()) {
    if ((await api.get(CRDS, text(fields(definition.metadata).name))) === undefined)
      await api.create(CRDS, definition);
  }
});

after(() => parts.disposeAsync());

async function startEmbedded(): Promise<ApiServer> {
  const authority = await createAuthority("test");
  const { certificatePem: cert, keyPem: key } = await authority.issueServer({ hosts: ["127.0.0.1"] });
  const tls = { cert, key, ca: authority.certificatePem };
  const serviceCidrs = ["10.96.0.0/16", "fd00:96::/112"];
  const started = await startApiServer({ port: 0, tls, token: "admin", serviceCidrs });
  const nodes = [{ name: "east-1", zone: "eu-a", region: "eu" }];
  parts.use(await startControllers({ storage: started.storage, nodes, podCidrs: ["10.1.0.0/16"] }));
  return started;
}

export function definitions(): readonly Json[] {
  const folder = fileURLToPath(new URL("../../deploy/crds/", import.meta.url));
  return readdirSync(folder).map((file) => ({ ...fields(parse(readFileSync(folder + file, "utf8"))) }));
}

/** The cluster east, with a namespace for each test. */
export class Scene extends Clusterset implements AsyncDisposable {
  readonly service: ServiceName;
  readonly derived: string;

  private constructor(service: ServiceName) {
    super(client, systemClock);
    this.service = service;
    this.derived = `${namespaceOf(service)}/${derivedServiceName(service)}`;
  }

  static async begun(): Promise<Scene> {
    spaces += 1;
    const namespace = `edge-${process.pid}-${spaces}`;
    await api.create(NAMESPACES, { metadata: { name: namespace } });
    const scene = new Scene(parseServiceName(`${namespace}/cart`));
    await scene.start();
    return scene;
  }

  /** Imports the service cart from west. */
  static async importing(): Promise<Scene> {
    const scene = await Scene.begun();
    scene.setExport(scene.cart(["10.2.0.1", "10.2.0.2"]));
    try {
      await scene.ready();
    } catch (error) {
      await scene[Symbol.asyncDispose](); // The scene's watches would keep this process running.
      throw error;
    }
    return scene;
  }

  async start(): Promise<void> {
    this.open(OPTIONS);
    await this.kubernetes.synced();
    this.begin();
  }

  cart(addresses: readonly string[], cluster = WEST, record: Parameters<typeof makeState>[1] = {}) {
    const ipFamilies = ["IPv4", "IPv6"] as const;
    return makeState(
      cluster,
      { service: this.service, ipFamilies, ...record },
      addresses.map((address) => makeEndpoint(address)),
    );
  }

  import(): Promise<Json | undefined> {
    return api.get(SERVICE_IMPORTS, this.service);
  }

  async ips(): Promise<unknown> {
    return fields((await this.import())?.spec).ips;
  }

  slices(): Promise<readonly Json[]> {
    const selector = `multicluster.kubernetes.io/service-name=${nameOf(this.service)}`;
    return api.list(ENDPOINT_SLICES, namespaceOf(this.service), selector);
  }

  async addresses(): Promise<readonly string[]> {
    return addressesOf(await this.slices());
  }

  /** Waits until the ServiceImport is ready. */
  async ready(): Promise<void> {
    await eventually(async () => {
      const imported = await this.import();
      assert.equal(conditionOf(imported, "Ready").status, "True");
      assert.ok(
        this.table.get(this.service)?.clusters.length === items(fields(imported?.status).clusters).length,
      );
    });
  }

  /** Waits until all queues are empty and nothing is written any more. */
  async calm(): Promise<void> {
    await eventually(async () => {
      const before = this.writeCount;
      await sleep(300);
      assert.equal(this.writeCount, before);
      const busy = this.kubernetes.reports.status().queues.filter(({ depth }) => depth > 0);
      assert.deepEqual(busy, []);
    });
  }

  /** The number of write requests. */
  get writeCount(): number {
    return [...this.kubernetes.reports.status().writes.values()].reduce((sum, count) => sum + count, 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
    await server?.faults.clear();
    // A real API server needs seconds to empty a namespace. Until then, the next test would restore records from these slices.
    for (const { metadata } of await this.slices())
      await api
        .remove(ENDPOINT_SLICES, objectKey(namespaceOf(this.service), text(fields(metadata).name)))
        .catch(() => {});
    await api.remove(NAMESPACES, namespaceOf(this.service)).catch(() => {});
  }
}
