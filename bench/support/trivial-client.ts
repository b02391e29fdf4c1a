import { once } from "node:events";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { createInterface } from "node:readline";
import { json } from "node:stream/consumers";
import type { RunningCluster } from "../../src/demo/demo.ts";
import type { EndpointSlice } from "../../src/embedded-kubernetes/api/kinds/service-types.ts";

/** As many as the daemon sends in one namespace. */
export const CONCURRENT_WRITES = 4;
/** The first events of a watch can cause thousands of writes at once, and the server would drop so many connections. */
const MAX_CONNECTIONS = 100;

/** What another process needs to reach the EndpointSlices of one namespace. */
export interface SliceAccess {
  readonly url: string;
  readonly ca: string;
  readonly token: string;
}

interface Kubeconfig {
  readonly clusters: readonly { readonly cluster: { readonly "certificate-authority-data": string } }[];
  readonly users: readonly { readonly user: { readonly token: string } }[];
}

export function sliceAccess({ api }: RunningCluster, namespace: string): SliceAccess {
  const { clusters, users } = api.kubeconfig("floor") as unknown as Kubeconfig;
  return {
    url: `${api.url}/apis/discovery.k8s.io/v1/namespaces/${namespace}/endpointslices`,
    ca: atob(clusters[0]!.cluster["certificate-authority-data"]),
    token: users[0]!.user.token,
  };
}

/** Watches and writes EndpointSlices, and does nothing else. Its CPU time is the floor for that of a daemon. */
export class TrivialClient {
  readonly #access: SliceAccess;
  readonly #agent: Agent;

  constructor(access: SliceAccess) {
    this.#access = access;
    this.#agent = new Agent({ keepAlive: true, ca: access.ca, maxSockets: MAX_CONNECTIONS });
  }

  async watch(resourceVersion: string, onChanged: (slice: EndpointSlice) => void): Promise<void> {
    const input = await this.#send("GET", `?watch=true&resourceVersion=${resourceVersion}`);
    createInterface({ input }).on("line", (line) =>
      onChanged((JSON.parse(line) as { object: EndpointSlice }).object),
    );
  }

  async write(slice: EndpointSlice): Promise<void> {
    await json(await this.#send("PUT", `/${slice.metadata.name}?fieldManager=causeway`, slice));
  }

  async #send(method: string, path: string, body?: object): Promise<IncomingMessage> {
    const { url, token } = this.#access;
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const sent = request(`${url}${path}`, { method, agent: this.#agent, headers }).end(JSON.stringify(body));
    const [response] = (await once(sent, "response")) as [IncomingMessage];
    if (response.statusCode !== 200) throw new Error(`${method} ${path}: status ${response.statusCode}`);
    return response;
  }
}
