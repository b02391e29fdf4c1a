import { createSecureContext, type SecureContext } from "node:tls";
import type { buildConnector as BuildConnector, Dispatcher } from "undici";
import buildConnector from "undici/lib/core/connect.js";
import Pool from "undici/lib/dispatcher/pool.js";
import type { ClientLimits } from "./client-limits.ts";
import type { TlsMaterial } from "./credentials.ts";
import { connectThroughSocks } from "./socks.ts";

type Connector = BuildConnector.connector;

/**
 * Purpose of a connection.
 * - `read`: lists, watches and single objects, over HTTP/1.1: watches that share a connection would fail together.
 * - `write`: HTTP/2 where the server offers it. PING frames then detect a dead connection while an admission webhook
 *   delays the response; TCP keepalive cannot, because it does not run while data is unacknowledged.
 * - `single`: as `read`, but with only one connection, so that consecutive requests reach the same server behind a load balancer.
 */
export type Purpose = "read" | "write" | "single";

/** Idle connections are closed after this time, before the API server closes them after 90 s. */
const IDLE_CONNECTION_MS = 60_000;

const secureContexts = new WeakMap<TlsMaterial, SecureContext>();

export async function openConnectionPools(
  server: URL,
  proxy: URL | undefined,
  limits: ClientLimits,
): Promise<ConnectionPools> {
  if (proxy === undefined)
    return new ConnectionPools((purpose, tls) => new Pool(server.origin, poolOptions(purpose, tls, limits)));
  if (proxy.protocol === "socks5:") {
    return new ConnectionPools((purpose, tls) => {
      const { connect, ...options } = poolOptions(purpose, tls, limits);
      const secure = buildConnector({ ...connect, allowH2: options.allowH2 });
      return new Pool(server.origin, { ...options, connect: throughSocks(proxy, secure, limits) });
    });
  }
  const { ProxyAgent } = await import("undici");
  return new ConnectionPools((purpose, tls) => {
    const { connect, ...options } = poolOptions(purpose, tls, limits);
    const agent = new ProxyAgent({ ...options, uri: proxy.href, requestTls: connect });
    return agent.compose(
      (dispatch) => (request, handler) => dispatch({ ...request, origin: server.origin }, handler),
    );
  });
}

function throughSocks(proxy: URL, secure: Connector, limits: ClientLimits): Connector {
  const { requestTimeoutMs: timeoutMs, tcpKeepAliveMs } = limits;
  return (target, callback) => {
    const port = Number(target.port) || (target.protocol === "https:" ? 443 : 80);
    connectThroughSocks({ proxy, host: target.hostname, port, timeoutMs, tcpKeepAliveMs }).then(
      (socket) => {
        if (target.protocol === "https:") secure({ ...target, httpSocket: socket }, callback);
        else callback(null, socket);
      },
      (error: Error) => callback(error, null),
    );
  };
}

function poolOptions(purpose: Purpose, tls: TlsMaterial, limits: ClientLimits) {
  const isHttp2 = purpose === "write";
  return {
    connections: purpose === "single" ? 1 : limits.connections,
    pipelining: 1,
    allowH2: isHttp2,
    h2Options: { pingInterval: limits.pingMs },
    // Disable undici's timeouts. `KubeClient` has its own, which use the injected clock.
    headersTimeout: 0,
    bodyTimeout: 0,
    keepAliveTimeout: IDLE_CONNECTION_MS,
    keepAliveMaxTimeout: IDLE_CONNECTION_MS,
    connect: {
      ...withSharedContext(tls),
      preferH2: isHttp2,
      timeout: limits.requestTimeoutMs,
      keepAlive: true,
      keepAliveInitialDelay: limits.tcpKeepAliveMs,
    },
  };
}

/** Without a context, Node.js parses the certificates for each connection, and each check of a watch opens one. */
function withSharedContext(tls: TlsMaterial): TlsMaterial & { readonly secureContext?: SecureContext } {
  try {
    return { ...tls, secureContext: secureContexts.getOrInsertComputed(tls, createSecureContext) };
  } catch {
    return tls; // The connection fails with the same error, which the request then reports.
  }
}

/** Requests that name the same object use one new connection, one after the other, and so reach the same API server. */
export class SingleConnection implements Disposable {
  readonly #cleanup = new DisposableStack();
  #dispatcher: Dispatcher | undefined;

  /** Connects at the first call. @throws ReferenceError if it is closed by then */
  dispatcherIn(pools: ConnectionPools, tls: TlsMaterial): Dispatcher {
    if (this.#dispatcher !== undefined) return this.#dispatcher;
    this.#cleanup.defer(() => this.#dispatcher && pools.destroy(this.#dispatcher));
    this.#dispatcher = pools.openSingle(tls);
    return this.#dispatcher;
  }

  [Symbol.dispose](): void {
    this.#cleanup.dispose();
  }
}

/** The connections to one server: one shared pool for reads, and one for writes. A change of the TLS material replaces both. */
export class ConnectionPools implements AsyncDisposable {
  readonly #create: (purpose: Purpose, tls: TlsMaterial) => Dispatcher;
  readonly #open = new Set<Dispatcher>();
  readonly #current = new Map<Purpose, Dispatcher>();
  #tls: TlsMaterial | undefined;

  constructor(create: (purpose: Purpose, tls: TlsMaterial) => Dispatcher) {
    this.#create = create;
  }

  get(purpose: Purpose, tls: TlsMaterial): Dispatcher {
    if (tls !== this.#tls) {
      for (const dispatcher of this.#current.values()) void this.#retire(dispatcher);
      this.#current.clear();
      this.#tls = tls;
    }
    const current = this.#current.get(purpose);
    if (current !== undefined) return current;
    const dispatcher = this.#create(purpose, tls);
    this.#open.add(dispatcher);
    this.#current.set(purpose, dispatcher);
    return dispatcher;
  }

  /** Returns a connection that is not shared. Pass it to {@link destroy} after its last request. */
  openSingle(tls: TlsMaterial): Dispatcher {
    const dispatcher = this.#create("single", tls);
    this.#open.add(dispatcher);
    return dispatcher;
  }

  destroy(dispatcher: Dispatcher): void {
    this.#open.delete(dispatcher);
    void dispatcher.destroy();
  }

  /**
   * Replaces a pool, so that the next requests use new connections. Must be called after a request has timed out: if a load
   * balancer or firewall has restarted, the other open connections are broken, too.
   */
  replace(dispatcher: Dispatcher): void {
    for (const [purpose, current] of this.#current) {
      if (current !== dispatcher) continue;
      this.#current.delete(purpose);
      void this.#retire(dispatcher);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#open].map((dispatcher) => dispatcher.destroy()));
  }

  /** Closes a pool when its last request has ended. Open watches continue until the server ends them, within ten minutes. */
  async #retire(dispatcher: Dispatcher): Promise<void> {
    await dispatcher.close();
    this.#open.delete(dispatcher);
  }
}
