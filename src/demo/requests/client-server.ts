import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { DEMO_HOST } from "../ports.ts";
import type { Client } from "./client.ts";

export const CART_PATH = "/cart.shop.svc.clusterset.local";
const TARGET = /^\/((?:[a-z\d-]{1,63}\.){2,4}svc\.clusterset\.local)\.?(?::(\d{1,5}))?(?:[/?]|$)/i;
const HEADERS = { "content-type": "text/plain; charset=utf-8", "cache-control": "no-store" };

/** Offers a simulated client to curl and browsers: `GET /NAME[:PORT]` makes it send one request, on a new connection. */
export async function serveClient(client: Client, port: number): Promise<Disposable> {
  const server = createServer((request, response) => void respond(client, request, response));
  await once(server.listen(port, DEMO_HOST), "listening");
  return { [Symbol.dispose]: () => server.close().closeAllConnections() };
}

async function respond(client: Client, request: IncomingMessage, response: ServerResponse): Promise<void> {
  const [, name, port = "80"] = TARGET.exec(request.url ?? "") ?? [];
  if (name === undefined) {
    response.writeHead(404, HEADERS).end(`The path must be /NAME or /NAME:PORT, such as ${CART_PATH}\n`);
    return;
  }
  const { isAnswered, text } = await client.request(name, Number(port));
  response.writeHead(isAnswered ? 200 : 502, HEADERS).end(`${text}\n`);
}
