import { readFileSync } from "node:fs";
import { queryDns } from "../../../src/dns/dns-client.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import { type ReferenceServer, startCorefile } from "../../dns/reference/servers.ts";
import { buildCoreDnsVersion } from "./coredns-versions.ts";

/** A block of deploy/dns, and a release of CoreDNS that it supports. */
export interface Block {
  readonly file: "coredns" | "coredns-1.14.4" | "node-local-dns";
  readonly version: string;
  /** Whether the block has `force_tcp`, as all had up to 0.5.0. */
  readonly forcesTcp?: true;
}

/** The oldest and the newest release for each block; NodeLocal DNSCache 1.26.7 contains CoreDNS 1.13.1. */
export const BLOCKS: readonly Block[] = [
  { file: "coredns", version: "1.9.4" },
  { file: "coredns", version: "1.15.0" },
  { file: "coredns-1.14.4", version: "1.14.4" },
  { file: "coredns-1.14.4", version: "1.15.0" },
  { file: "node-local-dns", version: "1.9.4" },
  { file: "node-local-dns", version: "1.13.1" },
];

export const ZONES: readonly string[] = ["clusterset.local", "mesh.example"];
/** Settings of the daemon. The default of `dns.negativeTtlSeconds` is 0, too. */
export const DAEMON = { zones: ZONES, negativeTtlSeconds: 0 };
/**
 * The address of a daemon that a test stops and starts again. CoreDNS redials a closed port so often that it would take the
 * daemon's port on 127.0.0.1 as its source port.
 */
export const DAEMON_ADDRESS: HostPort = { host: "127.0.0.2", port: 0 };

/** Starts CoreDNS with the block. Fills in zones and addresses, as an administrator and NodeLocal DNSCache do. */
export async function startBlock(block: Block, daemon: HostPort): Promise<ReferenceServer> {
  const { file, version, forcesTcp } = block;
  const shipped = readFileSync(new URL(`../../../deploy/dns/${file}.Corefile`, import.meta.url), "utf8");
  const text = forcesTcp ? shipped.replaceAll("prefer_udp", "force_tcp") : shipped;
  const [zone = ""] = ZONES;
  return startCorefile(await buildCoreDnsVersion(version), zone, (port) =>
    text
      .replace("clusterset.local:53 {", `${ZONES.map((each) => `${each}:${port}`).join(" ")} {`)
      .replace("forward . CAUSEWAY_DNS_IP", `forward . ${daemon.host}:${daemon.port}`)
      .replace("__PILLAR__LOCAL__DNS__ __PILLAR__DNS__SERVER__", "127.0.0.1")
      .replace("prometheus :9253", "prometheus 127.0.0.1:0"),
  );
}

export const NOERROR = 0;
export const SERVFAIL = 2;
export const NXDOMAIN = 3;

export interface Answer {
  readonly rcode: number;
  readonly addresses: readonly unknown[];
}

/** @param timeoutMs default: 5 s, the usual timeout of a resolver */
export async function resolve(
  { address }: ReferenceServer,
  name: string,
  { type = "A", timeoutMs = 5_000 }: { type?: "A" | "AAAA"; timeoutMs?: number } = {},
): Promise<Answer> {
  const { rcode, answers } = await queryDns({ server: address, transport: "udp", name, type, timeoutMs });
  return { rcode, addresses: answers.map((answer) => ("address" in answer ? answer.address : undefined)) };
}
