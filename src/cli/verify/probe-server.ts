import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createServer } from "node:http";
import { messageOf } from "../../model/errors.ts";
import { parseClusterId } from "../../model/names.ts";
import { httpGet } from "../../runtime/http-get.ts";
import { type Command, defineCommand } from "../operate/command.ts";
import { CONTROL_PORT, NAME_PREFIX, SERVICE_PORT } from "./probe-objects.ts";

const HELP = `Runs in the pods that causeway verify creates. It responds with the id of its cluster, and resolves and connects to
the other probes on request.

Usage: causeway verify-probe CLUSTER`;

const CONNECT_TIMEOUT_MS = 3_000;
const MAX_CONNECTIONS = 256;
const INSTRUCTION = new RegExp(`^/(resolve|connect)/(${NAME_PREFIX}[a-z0-9.-]+)$`);

export const command: Command = defineCommand({
  kind: "task",
  help: HELP,
  options: {},
  operand: { name: "cluster" },
  async run({ signal }, _values, operand) {
    await serve(parseClusterId(operand), signal);
    return "ok";
  },
});

async function serve(cluster: string, signal: AbortSignal): Promise<void> {
  await using service = createServer((_request, response) => response.end(cluster));
  await using control = createServer(({ url = "" }, response) => {
    execute(url).then(
      (result) => response.end(result),
      (error: unknown) => response.writeHead(502).end(messageOf(error)),
    );
  });
  service.maxConnections = MAX_CONNECTIONS;
  await once(control.listen(CONTROL_PORT, "127.0.0.1"), "listening");
  await once(service.listen(SERVICE_PORT), "listening");
  if (!signal.aborted) await once(signal, "abort");
}

/** Runs `/resolve/NAME` or `/connect/NAME`. Like most applications, it uses the C library's resolver and a new connection. */
async function execute(path: string): Promise<string> {
  const [, instruction, name] = INSTRUCTION.exec(path) ?? [];
  if (name === undefined) throw new Error("Use /resolve/NAME or /connect/NAME with the name of a probe");
  if (instruction === "resolve")
    return (await lookup(name, { all: true })).map(({ address }) => address).join(",");
  const timeout = AbortSignal.timeout(CONNECT_TIMEOUT_MS);
  try {
    return (await httpGet(`http://${name}:${SERVICE_PORT}/`, timeout)).body;
  } catch (cause) {
    throw timeout.aborted
      ? new Error(`no response within ${CONNECT_TIMEOUT_MS / 1_000} s`, { cause })
      : cause;
  }
}
