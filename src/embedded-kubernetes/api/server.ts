import { formatHostPort } from "../../model/network/host-port.ts";
import { type Clock, systemClock } from "../../runtime/clock.ts";
import { systemRandom } from "../../runtime/random.ts";
import { bootstrap } from "./bootstrap.ts";
import { FaultInjector } from "./faults/fault-injector.ts";
import { handle } from "./http/handler.ts";
import { Listener } from "./http/listener.ts";
import { builtinKinds } from "./kinds/builtin.ts";
import { ServiceAllocator } from "./kinds/service-allocation.ts";
import type { JsonObject } from "./objects.ts";
import { Registry } from "./registry.ts";
import { Revisions } from "./revisions.ts";
import { Storage } from "./storage.ts";
import type { StoredState } from "./stored-state.ts";

export interface ApiServerLimits {
  readonly maxObjects: number;
  /** Maximum size of all objects as JSON. */
  readonly maxBytes: number;
  /** Maximum number of changes in the history, from which watches resume and lists continue. */
  readonly historyEvents: number;
  /** The connection of a watch is closed if it has more unsent bytes than this. */
  readonly watchBufferBytes: number;
  readonly bookmarkIntervalMs: number;
}

export interface ApiServerOptions {
  /** Default 127.0.0.1. */
  readonly host?: string;
  /** 0 for any free port. */
  readonly port: number;
  /** Key and certificate of the server, and the CA for its clients, as PEM. */
  readonly tls: { readonly key: string; readonly cert: string; readonly ca: string };
  /** Bearer token of the administrator. */
  readonly token: string;
  /** One CIDR, or one for each IP family. The first family is the primary one. */
  readonly serviceCidrs: readonly string[];
  readonly clock?: Clock;
  readonly limits?: Partial<ApiServerLimits>;
  /** Objects of an earlier server. */
  readonly state?: StoredState;
}

export interface ApiServer extends AsyncDisposable {
  /** Such as `https://127.0.0.1:6301`. */
  readonly url: string;
  readonly port: number;
  readonly storage: Storage;
  readonly faults: FaultInjector;
  /** Returns all objects. Pass them as `state` to start a later server with them. */
  state(): StoredState;
  /** A kubeconfig with one context, its CA and token inline. */
  kubeconfig(contextName: string): JsonObject;
}

const LIMITS: ApiServerLimits = {
  maxObjects: 200_000,
  maxBytes: 512 * 1024 * 1024,
  historyEvents: 10_000,
  watchBufferBytes: 16 * 1024 * 1024,
  bookmarkIntervalMs: 60_000,
};
const WATCH_TIMEOUT_MS = 45 * 60_000;

/**
 * Starts a Kubernetes API server that keeps all objects in memory.
 * @throws DaemonError PORT_TAKEN
 * @throws StateError if `state` is invalid
 */
export async function startApiServer(options: ApiServerOptions): Promise<ApiServer> {
  const clock = options.clock ?? systemClock;
  const limits = { ...LIMITS, ...options.limits };
  const registry = new Registry(builtinKinds());
  const allocator = new ServiceAllocator(options.serviceCidrs, systemRandom);
  const api = new Storage({
    registry,
    revisions: new Revisions(limits),
    allocator,
    clock,
    random: systemRandom,
  });
  if (options.state) api.restore(options.state);
  const listener = new Listener(options);
  const faults = new FaultInjector(api.revisions, listener);
  const watchLimits = {
    bufferBytes: limits.watchBufferBytes,
    bookmarkIntervalMs: limits.bookmarkIntervalMs,
    defaultTimeoutMs: WATCH_TIMEOUT_MS,
  };
  const parts = { api, faults, clock, watchLimits, token: options.token };
  listener.server.on("request", (message, response) => void handle(message, response, parts));
  await listener.up();
  bootstrap(api, { apiServerIp: allocator.apiServerIp, serviceCidrs: options.serviceCidrs }, listener.port);
  const url = `https://${formatHostPort({ host: options.host ?? "127.0.0.1", port: listener.port })}`;
  return {
    url,
    port: listener.port,
    storage: api,
    faults,
    state: () => api.state(),
    kubeconfig: (contextName) => kubeconfigOf(contextName, url, options),
    [Symbol.asyncDispose]: () => listener.down(),
  };
}

function kubeconfigOf(name: string, server: string, { tls, token }: ApiServerOptions): JsonObject {
  const ca = Buffer.from(tls.ca).toString("base64");
  return {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name, cluster: { server, "certificate-authority-data": ca } }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    "current-context": name,
  };
}
