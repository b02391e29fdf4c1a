import { once } from "node:events";
import { connect, type Socket } from "node:net";
import { Socks5Client } from "undici/lib/core/socks5-client.js";

interface SocksOptions {
  /** `socks5://user:password@host:port` */
  readonly proxy: URL;
  readonly host: string;
  readonly port: number;
  readonly timeoutMs: number;
  readonly tcpKeepAliveMs: number;
}

const DEFAULT_PORT = 1080;

/**
 * Opens a connection through a SOCKS5 proxy, which resolves host names. Uses undici's Socks5Client instead of its
 * Socks5ProxyAgent, which supports neither HTTP/2 nor TCP keepalive.
 * @throws Error with the address of the proxy and the reason
 */
export async function connectThroughSocks(options: SocksOptions): Promise<Socket> {
  const { proxy, port, timeoutMs, tcpKeepAliveMs } = options;
  const socket = connect({
    host: withoutBrackets(proxy.hostname),
    port: Number(proxy.port) || DEFAULT_PORT,
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: tcpKeepAliveMs,
  });
  const client = new Socks5Client(socket, {
    username: decodeURIComponent(proxy.username),
    password: decodeURIComponent(proxy.password),
  });
  // Without a handler, Node would throw on an `error` event. Ignoring errors here is safe: once() reports them during the
  // handshake, and the socket reports them afterwards.
  client.on("error", () => {});
  client.on("close", () => client.emit("error", new Error("connection closed")));
  const signal = AbortSignal.timeout(timeoutMs);
  try {
    client.handshake();
    await once(client, "authenticated", { signal });
    client.connect(withoutBrackets(options.host), port);
    await once(client, "connected", { signal });
    return socket;
  } catch (cause) {
    client.destroy();
    const reason = signal.aborted ? `no response within ${timeoutMs} ms` : (cause as Error).message;
    throw new Error(`SOCKS proxy ${proxy.host}: ${reason}`, { cause });
  }
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[|\]$/g, "");
}
