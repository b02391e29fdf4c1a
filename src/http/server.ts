import type { FastifyInstance, FastifyReply, FastifyRequest } from "fastify";
import { isServiceName, type ServiceName } from "../model/names.ts";
import { type Explanation, explanationText } from "../resolve/report/explain.ts";
import {
  type Forecast,
  forecastText,
  type KnownNames,
  type Loss,
  readLoss,
  unknownLoss,
} from "../resolve/what-if.ts";
import { type ServiceTrace, traceText } from "../tracing/service-trace.ts";
import { chooseType } from "./accept.ts";
import { createListener, type ErrorLog, type HttpAddress, listen, sendError } from "./listener.ts";
import { addPageData, addPageFiles } from "./page-routes.ts";
import { escapeStrings, toJson } from "./status/safe-text.ts";
import type { StatusFacts } from "./status/status.ts";

/** Data for the routes, gathered for each request. */
export interface HttpSources extends ErrorLog {
  /** Reasons why the daemon is not ready. Empty if it is ready. */
  notReady(): readonly string[];
  /** Problems that do not make the daemon unready. */
  notes(): readonly string[];
  metrics(): Promise<{ readonly contentType: string; readonly text: string }>;
  status(): StatusFacts;
  /** Undefined for a service that is not imported. */
  explain(service: ServiceName): Explanation | undefined;
  whyNotImported(service: ServiceName): string;
  /** Undefined until the daemon has listed the Kubernetes API. */
  trace(service: ServiceName): ServiceTrace | undefined;
  /** Clusters, regions and zones that `whatIf` accepts. */
  known(): KnownNames;
  /** Predicts how the given losses would affect every service. Undefined if the signal ended the calculation. */
  whatIf(losses: readonly Loss[], signal: AbortSignal): Promise<Omit<Forecast, "without"> | undefined>;
}

export interface HttpOptions {
  /** For the kubelet and Prometheus: `/livez`, `/readyz`, `/metrics`. */
  readonly probes: HttpAddress;
  /** For administrators: the page, `/status`, `/explain`, `/whatif`. Can be the same address as `probes`. */
  readonly status: HttpAddress;
  readonly sources: HttpSources;
}

export interface HttpServer extends AsyncDisposable {
  /** Addresses in use, with the port that the system chose if 0 was given. */
  readonly probes: HttpAddress;
  readonly status: HttpAddress;
}

/** @throws DaemonError PORT_TAKEN, or CONFIG_INVALID if an address cannot be used */
export async function serveHttp({ probes, status, sources }: HttpOptions): Promise<HttpServer> {
  await using parts = new AsyncDisposableStack();
  const isShared = probes.host === status.host && probes.port === status.port;
  const first = createListener(sources);
  parts.defer(() => first.close());
  addProbes(first, sources);
  if (isShared) addStatus(first, sources);
  const probesAt = await listen(first, probes);
  const statusAt = isShared ? probesAt : await openStatus(parts, status, sources);
  const opened = parts.move();
  return { probes: probesAt, status: statusAt, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

async function openStatus(
  parts: AsyncDisposableStack,
  address: HttpAddress,
  sources: HttpSources,
): Promise<HttpAddress> {
  const server = createListener(sources);
  parts.defer(() => server.close());
  addStatus(server, sources);
  return listen(server, address);
}

function addProbes(server: FastifyInstance, sources: HttpSources): void {
  server.get("/livez", (_request, reply) => reply.type("text/plain").send("ok\n"));
  server.get("/readyz", (_request, reply) => {
    const reasons = sources.notReady();
    const lines = [
      ...reasons.map((reason) => `- ${reason}\n`),
      ...sources.notes().map((note) => `note: ${note}\n`),
    ];
    const isReady = reasons.length === 0;
    reply.code(isReady ? 200 : 503).type("text/plain");
    return reply.send(`${isReady ? "ok" : "not ready:"}\n${lines.join("")}`);
  });
  server.get("/metrics", async (_request, reply) => {
    const { contentType, text } = await sources.metrics();
    return reply.header("content-type", contentType).send(text);
  });
}

function addStatus(server: FastifyInstance, sources: HttpSources): void {
  addStatusDocument(server, sources);
  addExplain(server, sources);
  addForecast(server, sources);
  addTrace(server, sources);
  addPageFiles(server);
  addPageData(server, sources);
}

/** Adds `/status`. Responses are built one after the other, because a large one takes much memory and time. */
function addStatusDocument(server: FastifyInstance, sources: HttpSources): void {
  let previous: Promise<unknown> = Promise.resolve();
  server.get("/status", async (request, reply) => {
    const type = negotiateType(request, reply);
    const closed = createCloseSignal(reply);
    const body = previous.then(async () => {
      const { renderStatus } = await import("./status/render-status.ts");
      return closed.aborted ? "" : renderStatus(sources.status(), type);
    });
    previous = body.then(
      () => {},
      () => {},
    );
    return reply.send(await body);
  });
}

function addExplain(server: FastifyInstance, sources: HttpSources): void {
  server.get<{ Params: { namespace: string; service: string } }>(
    "/explain/:namespace/:service",
    (request, reply) => {
      const key = `${request.params.namespace}/${request.params.service}`;
      if (!isServiceName(key)) return sendError(reply, 404, `${key} is not a valid service name`);
      const explained = sources.explain(key);
      if (explained === undefined) return sendError(reply, 404, sources.whyNotImported(key));
      return send(request, reply, explained, explanationText);
    },
  );
}

/**
 * Adds `/whatif?without=west&without=zone:eu-a`. Only one request is processed at a time, because each request resolves every
 * service again.
 */
function addForecast(server: FastifyInstance, sources: HttpSources): void {
  let isBusy = false;
  server.get<{ Querystring: { without?: string | string[] } }>("/whatif", async (request, reply) => {
    const without = [request.query.without ?? []].flat();
    const losses = without.flatMap((text) => readLoss(text) ?? []);
    if (losses.length === 0 || losses.length < without.length || losses.length > MAX_LOSSES) {
      const usage = `Use /whatif?without=CLUSTER, region:NAME or zone:NAME, up to ${MAX_LOSSES} times`;
      return sendError(reply, 400, usage);
    }
    const unknown = unknownLoss(losses, sources.known());
    if (unknown !== undefined) return sendError(reply, 400, unknown);
    if (isBusy) {
      reply.header("retry-after", FORECAST_RETRY_SECONDS);
      return sendError(reply, 503, "Another forecast is running: retry in a few seconds");
    }
    isBusy = true;
    try {
      const forecast = await sources.whatIf(losses, createCloseSignal(reply));
      if (forecast === undefined) return sendError(reply, 503, "The forecast was cancelled");
      return send(request, reply, { without, ...forecast }, forecastText);
    } finally {
      isBusy = false;
    }
  });
}

function addTrace(server: FastifyInstance, sources: HttpSources): void {
  server.get<{ Params: { namespace: string; service: string } }>(
    "/trace/:namespace/:service",
    (request, reply) => {
      const key = `${request.params.namespace}/${request.params.service}`;
      if (!isServiceName(key)) return sendError(reply, 404, `${key} is not a valid service name`);
      const trace = sources.trace(key);
      if (trace === undefined)
        return sendError(reply, 503, "The daemon has not listed the Kubernetes API yet");
      const isKnown = trace.changes.length > 0 || sources.explain(key) !== undefined;
      return isKnown
        ? send(request, reply, trace, traceText)
        : sendError(reply, 404, sources.whyNotImported(key));
    },
  );
}

/** Returns a signal that fires when the client disconnects or has received the response. */
function createCloseSignal({ raw }: FastifyReply): AbortSignal {
  const closed = new AbortController();
  raw.once("close", () => closed.abort());
  return closed.signal;
}

const FORECAST_RETRY_SECONDS = 2;

const MAX_LOSSES = 16;

/** Chooses JSON or text, and sets the headers of the response. */
function negotiateType({ headers }: FastifyRequest, reply: FastifyReply): "application/json" | "text/plain" {
  const type = chooseType(headers.accept, ["application/json", "text/plain"]);
  reply.header("vary", "accept").type(`${type}; charset=utf-8`);
  return type;
}

function send<T>(
  request: FastifyRequest,
  reply: FastifyReply,
  value: T,
  toText: (value: T) => string,
): FastifyReply {
  const isText = negotiateType(request, reply) === "text/plain";
  return reply.send(isText ? toText(escapeStrings(value)) : `${toJson(value)}\n`);
}
