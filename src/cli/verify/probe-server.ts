import { lookup } from "node:dns/promises";
import { once } from "node:events";
import { createServer } from "node:http";
import { connect } from "node:net";
import { messageOf } from "../../model/errors.ts";
import { parseClusterId } from "../../model/names.ts";
import { httpGet } from "../../runtime/http-get.ts";
import { type Command, defineCommand } from "../operate/command.ts";
import { CONTROL_PORT, NAME_PREFIX, SERVICE_PORT } from "./probe-objects.ts";

const HELP = `Runs in the pods that causeway verify creates. It responds with the id of its cluster, and resolves and connects to
services on request.

Usage: causeway verify-probe CLUSTER`;

const CONNECT_TIMEOUT_MS = 3_000;
const MAX_CONNECTIONS = 256;
const INSTRUCTION = /^\/(resolve|connect|dial\/(\d{1,5}))\/([a-z0-9-]+\.[a-z0-9-]+\.svc\.[a-z0-9.-]+)$/;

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

/**
 * Runs `/resolve/NAME`, `/dial/PORT/NAME` or, for another probe, `/connect/NAME`. Like most applications, it uses the C library's
 * resolver and a new connection.
 */
async function execute(path: string): Promise<string> {
  const [, instruction, port, name] = INSTRUCTION.exec(path) ?? [];
  if (name === undefined || (instruction === "connect" && !name.startsWith(NAME_PREFIX)))
    throw new Error(
      "Use /resolve/NAME or /dial/PORT/NAME with the name of a service, or /connect/NAME with that of a probe",
    );
  if (instruction === "resolve")
    return (await lookup(name, { all: true })).map(({ address }) => address).join(",");
  const timeout = AbortSignal.timeout(CONNECT_TIMEOUT_MS);
  try {
    if (port !== undefined) return await dial(name, Number(port), timeout);
    return (await httpGet(`http://${name}:${SERVICE_PORT}/`, timeout)).body;
  } catch (cause) {
    throw timeout.aborted
      ? new Error(`no response within ${CONNECT_TIMEOUT_MS / 1_000} s`, { cause })
      : cause;
  }
}

async function dial(host: string, port: number, signal: AbortSignal): Promise<string> {
  const socket = connect({ host, port, signal });
  try {
    await once(socket, "connect");
    return "connected";
  } finally {
    socket.destroy();
  }
}
