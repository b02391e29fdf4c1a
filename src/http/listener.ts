import fastify, { type FastifyInstance, type FastifyReply } from "fastify";
import { DaemonError } from "../model/errors.ts";
import { formatHostPort } from "../model/network/host-port.ts";
import { escapeLines } from "../text/safe-text.ts";
import { limitConnections } from "./connection-limits.ts";

export interface HttpAddress {
  readonly host: string;
  readonly port: number;
}

export interface ErrorLog {
  /** Logs an exception in a route. The response does not contain it. */
  failed(error: unknown, url: string): void;
}

/** A request cannot be served now. The response has status 503. */
export class BusyError extends Error {}

const RETRY_AFTER_SECONDS = 2;

const LIMITS = {
  connectionTimeout: 10_000,
  requestTimeout: 5_000,
  keepAliveTimeout: 5_000,
  bodyLimit: 1_024,
  http: { maxHeaderSize: 8_192, headersTimeout: 5_000, connectionsCheckingInterval: 1_000 },
  forceCloseConnections: true,
} as const;

/** Creates a read-only server without routes. */
export function createListener(log: ErrorLog): FastifyInstance {
  const server = fastify({
    ...LIMITS,
    schemaController: { compilersFactory: { buildValidator: noSchemas, buildSerializer: noSchemas } },
    exposeHeadRoutes: true,
    return503OnClosing: true,
  });
  limitConnections(server.server);
  server.addHook("onRequest", async (request, reply) => {
    if (request.method === "GET" || request.method === "HEAD") return;
    await reply
      .code(405)
      .header("allow", "GET, HEAD")
      .type("text/plain")
      .send("Only GET and HEAD are supported\n");
  });
  server.setErrorHandler((error, request, reply) => {
    if (error instanceof BusyError) {
      reply.header("retry-after", RETRY_AFTER_SECONDS);
      return sendError(reply, 503, `${error.message}: retry in a few seconds`);
    }
    log.failed(error, request.url);
    return reply.code(500).type("text/plain").send("Internal error\n");
  });
  const paths = new Set<string>();
  server.addHook("onRoute", ({ url }) => void paths.add(url));
  server.setNotFoundHandler((request, reply) =>
    sendText(reply, 404, `No such path: ${request.url}\nPaths: ${[...paths].join(" ")}\n`),
  );
  return server;
}

/** Replaces fastify's schema compilers, which take longer to load than the rest of the server. */
function noSchemas(): never {
  throw new Error("no route has a schema");
}

export function sendError(reply: FastifyReply, code: number, sentence: string): FastifyReply {
  return sendText(reply, code, `${sentence}\n`);
}

/** Escapes the text, which may quote objects, other clusters or the request. */
export function sendText(reply: FastifyReply, code: number, text: string): FastifyReply {
  return reply.code(code).type("text/plain").send(escapeLines(text));
}

export async function listen(server: FastifyInstance, { host, port }: HttpAddress): Promise<HttpAddress> {
  try {
    await server.listen({ host, port });
  } catch (cause) {
    const isTaken = (cause as NodeJS.ErrnoException).code === "EADDRINUSE";
    const why = isTaken ? "the port is in use" : (cause as Error).message;
    const message = `Cannot serve HTTP at ${formatHostPort({ host, port })}: ${why}`;
    throw new DaemonError(isTaken ? "PORT_TAKEN" : "CONFIG_INVALID", message, { cause });
  }
  const bound = server.addresses()[0];
  return { host, port: typeof bound === "object" ? bound.port : port };
}
