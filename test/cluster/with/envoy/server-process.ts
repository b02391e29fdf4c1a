/** Responds with its argument, the id of its cluster. The path `/error` gets the status 500. */
import { createServer, type ServerResponse } from "node:http";
import { createServer as createHttp2Server, type Http2ServerResponse } from "node:http2";
import { PORTS } from "./ports.ts";

const [cluster = ""] = process.argv.slice(2);

function respond(
  { url }: { readonly url?: string | undefined },
  response: ServerResponse | Http2ServerResponse,
): void {
  response.statusCode = url?.startsWith("/error") ? 500 : 200;
  response.end(cluster);
}

// If the server closed idle connections, a sidecar's next request could fail for that reason alone.
for (const port of [PORTS.application, PORTS.strictHttp1])
  createServer({ keepAliveTimeout: 0 }, respond).listen(port);
createHttp2Server(respond).listen(PORTS.strictHttp2);
