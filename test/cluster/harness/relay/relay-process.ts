/**
 * Runs inside a network namespace, and makes its ports available outside as socket files.
 * Usage: node relay-process.ts SOCKET=HOST:PORT …
 */
import { parseHostPort } from "../../../../src/model/network/host-port.ts";
import { startRelay } from "./relay.ts";

for (const argument of process.argv.slice(2)) {
  const [path, address = ""] = argument.split("=", 2);
  const target = parseHostPort(address);
  if (path === undefined || target === undefined) throw new Error(`Wanted SOCKET=HOST:PORT: got ${argument}`);
  await startRelay({ path }, target);
}
