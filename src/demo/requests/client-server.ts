import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { type PageSetup, readClientPage } from "../page/client-page.ts";
import { DEMO_HOST } from "../ports.ts";
import type { Client } from "./client.ts";

export const CART_NAME = "cart.shop.svc.clusterset.local";
const TARGET = /^\/((?:[a-z\d-]{1,63}\.){2,4}svc\.clusterset\.local)\.?(?::(\d{1,5}))?(?:\/|$)/i;
const HEADERS = { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" };

/**
 * Offers a simulated client to curl and browsers: `GET /NAME[:PORT]` makes it send one request, on a new connection.
 * At `/`, a browser gets a page that keeps sending such requests, and curl gets the usage.
 */
export async function serveClient(client: Client, port: number, page: PageSetup): Promise<Disposable> {
  const server = createServer((request, response) => {
    respond(client, page, request, response).catch((error: unknown) =>
      response.writeHead(500, HEADERS).end(`${String(error)}\n`),
    );
  });
  await once(server.listen(port, DEMO_HOST), "listening");
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

async function respond(
  client: Client,
  page: PageSetup,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const [path = ""] = (request.url ?? "").split("?");
  const wantsUsage = path === "/" && !request.headers.accept?.includes("text/html");
  const file = wantsUsage ? undefined : await readClientPage(path, page);
  if (file !== undefined) {
    response.writeHead(200, { ...HEADERS, ...file.headers }).end(file.body);
    return;
  }
  const [, name, port = "80"] = TARGET.exec(path) ?? [];
  if (name === undefined) {
    response.writeHead(404, HEADERS).end(`The path must be /NAME or /NAME:PORT, such as /${CART_NAME}\n`);
    return;
  }
  const { answeredBy, text } = await client.request(name, Number(port));
  if (answeredBy !== undefined) response.setHeader("answered-by", answeredBy);
  response.setHeader("without-power", client.listClustersWithoutPower().join());
  response.writeHead(answeredBy === undefined ? 502 : 200, HEADERS).end(`${text}\n`);
}
