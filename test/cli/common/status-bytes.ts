import { subscribe, unsubscribe } from "node:diagnostics_channel";
import { writeFileSync } from "node:fs";
import type { Socket } from "node:net";
import { notChecked } from "../../../src/model/path.ts";
import type { ImportFacts, StatusFacts } from "../../../src/problems/facts.ts";
import { exporter, facts, imported } from "../../http/facts.ts";
import { serveSources } from "../../http/sources.ts";
import { causeway } from "../../support/run-command.ts";
import { fakeCluster } from "./fake-cluster.ts";

/** The commands that concern no service, or only one. */
export const NARROW_COMMANDS = [
  "peers",
  "explain shop/cart",
  "explain cart.shop.svc.clusterset.local",
  "pause",
  "drain east --service shop/cart",
] as const;

export interface CommandResult {
  readonly code: number;
  readonly stdout: string;
  readonly readBytes: number;
}

/** East exports `cart` and further services of its namespace, of which every tenth has a problem. */
function factsOf(count: number, isPaused: boolean, isDrained: boolean): StatusFacts {
  const imports = Array.from({ length: count }, (_, at): ImportFacts => {
    const each = imported(at === 0 ? "shop/cart" : `shop/s${at}`);
    const [west] = each.clusters;
    const drain = { kind: "draining", reason: "" } as const;
    const east = { ...exporter("east", at === 0 && isDrained ? { drain } : {}), own: true };
    return { imported: { ...each, clusters: [west!, east] }, ...(at % 10 === 1 && { refusal: "refused" }) };
  });
  const exports = imports.map(({ imported: { service } }) => ({
    service,
    valid: true,
    conflict: false,
    held: false,
    reason: "" as const,
    message: "",
    published: true,
    ackedBy: 1,
    peers: 1,
  }));
  const { self } = facts();
  const members = facts().members.map((each) => ({ ...each, path: notChecked("The path is not checked") }));
  return facts({ imports, exports, members, self: { ...self, ...(isPaused && { pause: { reason: "" } }) } });
}

/**
 * Runs a command against a real status listener, and counts the bytes that it receives from there.
 * @param serve starts the listener; default: today's
 */
export async function runCounting(
  command: string,
  count: number,
  serve = serveSources,
): Promise<CommandResult> {
  await using cluster = await fakeCluster({ leader: undefined });
  const hasPatched = (kind: string) =>
    cluster.requests().some((line) => /PATCH/.test(line) && line.includes(kind));
  await using daemon = await serve({
    status: () => factsOf(count, hasPatched("/clustersetmembers/"), hasPatched("/serviceexports/")),
  });
  writeFileSync(`${cluster.folder}/leader.forward`, `Forwarding from ${new URL(daemon.url).host} -> 8310\n`);
  cluster.answer("/serviceexports/", { metadata: {} });
  cluster.answer("/clustersetmembers/east", { metadata: {}, spec: { pause: {} } });
  const sockets: Socket[] = [];
  const record = (message: unknown) => void sockets.push((message as { socket: Socket }).socket);
  subscribe("net.client.socket", record);
  try {
    const { code, stdout } = await causeway(...command.split(" "), "--request-timeout=100s");
    return { code, stdout, readBytes: sockets.reduce((sum, { bytesRead }) => sum + bytesRead, 0) };
  } finally {
    unsubscribe("net.client.socket", record);
  }
}
