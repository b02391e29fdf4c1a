import { once } from "node:events";
import { createServer, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { Kubectl } from "../../../src/cli/kubectl.ts";
import { KubectlTransport } from "../../../src/cli/transport/kubectl-transport.ts";
import { parseBody } from "../../../src/cli/transport/socket-request.ts";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import { fields } from "../../../src/text/json.ts";

/** What `kubectl proxy` reports if it gets a GOAWAY for a request with a body. It repeats the other requests itself. */
const GOAWAYS = [
  "http2: Transport: cannot retry err [http2: Transport received Server's graceful shutdown GOAWAY] after Request.Body was written; define Request.GetBody to avoid this error",
  "net/http: cannot rewind body after connection loss",
];

const realRequest = Reflect.get(KubectlTransport.prototype, "request");

/**
 * Puts the commands' real transport, and a gateway, before the fake cluster of a test. Like Teleport, the gateway drops the rows of
 * a list that have no object. Like EKS, it sends GOAWAY, here for the first attempts of each request with a body.
 */
export function addGateway(t: TestContext): void {
  const sendToCluster = Reflect.get(KubectlTransport.prototype, "request");
  const serve = Reflect.get(Kubectl.prototype, "serve");
  // The fake cluster restores both methods at the end of the test.
  KubectlTransport.prototype.request = realRequest;
  Kubectl.prototype.serve = async function (this: Kubectl, args, listening, options) {
    if (args[0] !== "proxy") return serve.call(this, args, listening, options);
    const transport = new KubectlTransport(this, 0);
    const attempts = new Map<string, number>();
    const answer = async (request: ApiRequest): Promise<readonly [status: number, content: string]> => {
      const key = JSON.stringify(request);
      attempts.set(key, (attempts.get(key) ?? 0) + 1);
      const goAway = GOAWAYS[attempts.get(key)! - 1];
      if (request.body !== undefined && goAway !== undefined) return [500, goAway];
      const { status, body } = await sendToCluster.call(transport, request);
      return [status, JSON.stringify(lacksObjects(request) ? { ...fields(body), rows: [] } : body)];
    };
    const server = createServer((incoming, response) => {
      void readRequest(incoming)
        .then(answer)
        .then(([status, content]) => response.writeHead(status).end(content));
    });
    const address = `${options.folder}/api`;
    await once(server.listen(address), "listening");
    t.after(() => server.close());
    const process = { isRunning: true, loginOutput: "", endPrompt() {}, [Symbol.dispose]() {} };
    return { process, address } as unknown as Awaited<ReturnType<typeof serve>>;
  };
}

function lacksObjects({ path, query }: ApiRequest): boolean {
  return query?.includeObject === "None" && !path.includes("/secrets/");
}

async function readRequest(incoming: IncomingMessage): Promise<ApiRequest> {
  const { pathname, searchParams } = new URL(incoming.url!, "http://localhost");
  return {
    method: incoming.method as ApiRequest["method"],
    path: pathname,
    query: Object.fromEntries(searchParams),
    accept: incoming.headers.accept!,
    body: parseBody(await text(incoming)),
  };
}
