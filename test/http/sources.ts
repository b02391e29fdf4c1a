import { type HttpSources, serveHttp } from "../../src/http/server.ts";
import type { Upstream } from "../../src/http/ui/views.ts";
import { explain } from "../../src/resolve/report/explain/explain.ts";
import { httpGet } from "../../src/runtime/http-get.ts";
import { CART, EAST, makeEndpoint, makeState, resolve } from "../resolve/builders.ts";
import { facts } from "./facts.ts";

export const ANY_PORT = { host: "127.0.0.1", port: 0 };

export function sources(overrides: Partial<HttpSources> = {}): HttpSources {
  return {
    notReady: () => [],
    notes: () => [],
    metrics: async () => ({ contentType: "text/plain; version=0.0.4", text: "up 1\n" }),
    status: () => facts(),
    explain: (service) =>
      service === CART ? explain(resolve([makeState(EAST, {}, [makeEndpoint("10.1.0.1")])])) : undefined,
    lookUpName: () => undefined,
    history: () => undefined,
    trace: () => undefined,
    refusedExports: () => [],
    whyNotImported: (service) => `No cluster exports a service ${service}`,
    known: () => ({
      cluster: new Set(["west", "east"]),
      region: new Set(["us"]),
      zone: new Set(["eu-a", "*/eu-a"]),
    }),
    whatIf: async () => ({
      services: 2,
      nothing: [],
      lastResort: [],
      moved: [],
    }),
    whatIfPaused: async () => ({ effects: [] }),
    whatIfPromoted: () => undefined,
    failed: () => {},
    ...overrides,
  };
}

/** Serves all routes of a daemon on a free port. */
export async function serveSources(
  overrides: Partial<HttpSources> = {},
): Promise<AsyncDisposable & { readonly url: string }> {
  const server = await serveHttp({ probes: ANY_PORT, status: ANY_PORT, sources: sources(overrides) });
  return { ...server, url: `http://${server.status.host}:${server.status.port}/` };
}

export function upstreamAt(url: string, context: string): Upstream {
  return {
    context,
    flags: `--context ${context}`,
    get: (path, accept) => httpGet(new URL(path, url).href, new AbortController().signal, { accept }),
  };
}
