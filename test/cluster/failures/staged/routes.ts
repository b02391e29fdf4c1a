import type { ChildProcess } from "node:child_process";
import { createInterface } from "node:readline";
import { type EndpointSlice, endpointsOf } from "../../support/objects.ts";
import type { TestCluster } from "../../support/test-cluster.ts";

const SERVICE = "multicluster.kubernetes.io/service-name";
const SOURCE = "multicluster.kubernetes.io/source-cluster";
/** The name of the port that the clients use. */
export const PORT_NAME = "tcp";

/** The addresses of one cluster in the slices of one import, from `atMs` until the next change. */
export interface Route {
  readonly atMs: number;
  readonly listed: readonly string[];
  /** The ready addresses, which get new connections. */
  readonly inUse: readonly string[];
}

const NO_ROUTE: Route = { atMs: 0, listed: [], inUse: [] };

/** Records every change of a cluster's imported EndpointSlices. So a test also sees a move that is too short for a client. */
export class Routes implements Disposable {
  readonly #watch: ChildProcess;
  readonly #slices = new Map<string, Map<string, EndpointSlice>>();
  readonly #routes = new Map<string, Route[]>();

  constructor(cluster: TestCluster) {
    const query = `watch=true&timeoutSeconds=86400&labelSelector=${SOURCE}`;
    this.#watch = cluster.kubectl.start(`get --raw /apis/discovery.k8s.io/v1/endpointslices?${query}`);
    createInterface(this.#watch.stdout!).on("line", (line) => {
      const { type, object } = JSON.parse(line) as { type: string; object: EndpointSlice };
      this.#record(object, type === "DELETED");
    });
  }

  /** The route that applied at `sinceMs`, and all later ones. @param service `NAMESPACE/NAME` */
  since(service: string, source: string, sinceMs: number): readonly [Route, ...Route[]] {
    const routes = this.#routes.get(`${service} ${source}`) ?? [];
    const first = routes.findLast(({ atMs }) => atMs <= sinceMs) ?? NO_ROUTE;
    return [first, ...routes.filter(({ atMs }) => atMs > sinceMs)];
  }

  [Symbol.dispose](): void {
    this.#watch.kill();
  }

  #record(slice: EndpointSlice, isDeleted: boolean): void {
    const { namespace, name, labels = {} } = slice.metadata;
    const key = `${namespace}/${labels[SERVICE]} ${labels[SOURCE]}`;
    const slices = this.#slices.getOrInsert(key, new Map());
    if (isDeleted || !slice.ports?.some((port) => port.name === PORT_NAME)) slices.delete(name);
    else slices.set(name, slice);
    const endpoints = endpointsOf([...slices.values()]);
    this.#routes.getOrInsert(key, []).push({
      atMs: Date.now(),
      listed: endpoints.flatMap(({ addresses }) => addresses),
      inUse: endpoints.flatMap(({ addresses, conditions }) => (conditions?.ready ? addresses : [])),
    });
  }
}

/** The length of each period without an address in use, if it has ended. */
export function timesAway(routes: readonly Route[]): readonly number[] {
  const isUsed = ({ inUse }: Route) => inUse.length > 0;
  const turns = routes.filter((route, at) => at === 0 || isUsed(route) !== isUsed(routes[at - 1]!));
  return turns.slice(1).flatMap(({ atMs, inUse }, at) => (inUse.length > 0 ? atMs - turns[at]!.atMs : []));
}
