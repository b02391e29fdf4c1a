import { readFileSync } from "node:fs";
import { after, before } from "node:test";
import { parse } from "yaml";
import { createAuthority } from "../../../src/certificates/authority.ts";
import {
  type ApiServer,
  type ApiServerOptions,
  startApiServer,
} from "../../../src/embedded-kubernetes/api/server.ts";
import { at, type Endpoint, Requester } from "./requester.ts";

/** An API server under test, with a namespace for this test file. */
export interface Suite {
  readonly api: Requester;
  readonly endpoint: Endpoint;
  readonly namespace: string;
  /** Runs after the tests of the file, before the server stops. */
  defer(cleanUp: () => Promise<unknown>): void;
  /** Returns `/api/v1/namespaces/<own>/<plural>` or `/apis/<group>/v1/namespaces/<own>/<plural>`. */
  path(plural: string, groupVersion?: string): string;
}

/** Kubeconfig of an administrator, to run the tests on a real API server. */
const KUBECONFIG = process.env.CAUSEWAY_TEST_KUBECONFIG;
export const SERVICE_CIDRS = ["10.96.0.0/16", "fd00:96::/112"];

/**
 * Connects to an API server for the tests of one file: an embedded one, or the one in CAUSEWAY_TEST_KUBECONFIG, whose Services must
 * be dual-stack with IPv4 as the primary family. Add each file that calls this to `API_FILES` in test/cluster/run-tests.ts.
 * @param prepare creates objects before the first test
 */
export function useSuite(prepare: (suite: Suite) => Promise<void> = async () => {}): Suite {
  const parts = new AsyncDisposableStack();
  let api: Requester | undefined;
  let endpoint: Endpoint | undefined;
  let namespace = "";
  before(async () => {
    endpoint =
      KUBECONFIG === undefined ? endpointOf(parts.use(await startEmbedded())) : readEndpoint(KUBECONFIG);
    api = parts.use(new Requester(endpoint));
    const made = await api.post("/api/v1/namespaces", { metadata: { generateName: "suite-" } });
    namespace = String(at(made.body, "metadata.name"));
    parts.defer(async () => {
      await api?.delete(`/api/v1/namespaces/${namespace}/services`);
      await api?.delete(`/api/v1/namespaces/${namespace}`);
    });
    await prepare(suite);
  });
  after(() => parts.disposeAsync());
  const suite: Suite = {
    get api() {
      if (!api) throw new Error("The suite is not open yet");
      return api;
    },
    get endpoint() {
      if (!endpoint) throw new Error("The suite is not open yet");
      return endpoint;
    },
    get namespace() {
      return namespace;
    },
    defer(cleanUp) {
      parts.defer(async () => {
        await cleanUp();
      });
    },
    path(plural, groupVersion = "v1") {
      const root = groupVersion === "v1" ? "/api/v1" : `/apis/${groupVersion}`;
      return `${root}/namespaces/${namespace}/${plural}`;
    },
  };
  return suite;
}

const TOKEN = "token-of-the-tests";

export async function startEmbedded(options: Partial<ApiServerOptions> = {}): Promise<ApiServer> {
  const authority = await createAuthority("Tests");
  const server = await authority.issueServer({ hosts: ["127.0.0.1"] });
  return startApiServer({
    port: 0,
    tls: { key: server.keyPem, cert: server.certificatePem, ca: authority.certificatePem },
    token: TOKEN,
    serviceCidrs: SERVICE_CIDRS,
    ...options,
  });
}

export function endpointOf(server: ApiServer): Endpoint {
  return endpointIn(server.kubeconfig("tests"));
}

function readEndpoint(file: string): Endpoint {
  return endpointIn(parse(readFileSync(file, "utf8")));
}

/** Reads the server and the bearer token of a kubeconfig's current context. */
function endpointIn(config: unknown): Endpoint {
  const named = (list: string, name: unknown) => {
    const items = at(config, list);
    return Array.isArray(items) ? items.find((item) => at(item, "name") === name) : undefined;
  };
  const context = named("contexts", at(config, "current-context"));
  const cluster = named("clusters", at(context, "context.cluster"));
  const user = named("users", at(context, "context.user"));
  const ca = at(cluster, "cluster.certificate-authority-data");
  return {
    url: String(at(cluster, "cluster.server")),
    token: String(at(user, "user.token")),
    ca: typeof ca === "string" ? Buffer.from(ca, "base64").toString("utf8") : undefined,
  };
}
