/**
 * Starts CoreDNS with each block, and sends lookups to all of them until it is killed. It runs in a pod, so that kube-proxy's rules
 * lead CoreDNS to the daemon. Prints each `Lookup` as a line of JSON.
 *
 * Usage: node lookups-process.ts DAEMON_ADDRESS BLOCKS_AS_JSON
 */
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { type Query, queryDns } from "../../../../src/dns/dns-client.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import { type Block, NOERROR, NXDOMAIN, startBlock } from "../../../clients/dns/coredns-block.ts";
import { LARGE, type Lookup, type LookupKind, NAMESPACE, SMALL, TIMEOUT_MS } from "./lookups.ts";

interface Question extends Pick<Query, "transport" | "type"> {
  readonly kind: LookupKind;
  readonly service: () => string;
  readonly rcode: number;
  readonly recordCount: number;
  readonly everyMs: number;
}

const QUESTIONS: readonly Question[] = [
  {
    kind: "cached",
    service: () => SMALL,
    transport: "udp",
    type: "A",
    rcode: NOERROR,
    recordCount: 1,
    everyMs: 500,
  },
  {
    kind: "cached",
    service: () => SMALL,
    transport: "udp",
    type: "AAAA",
    rcode: NOERROR,
    recordCount: 0,
    everyMs: 500,
  },
  {
    kind: "large",
    service: () => LARGE.name,
    transport: "tcp",
    type: "A",
    rcode: NOERROR,
    recordCount: LARGE.addressCount,
    everyMs: 1_000,
  },
  {
    kind: "uncached",
    service: randomUUID,
    transport: "udp",
    type: "A",
    rcode: NXDOMAIN,
    recordCount: 0,
    everyMs: 500,
  },
];

async function lookUp(block: number, server: HostPort, question: Question): Promise<void> {
  const { kind, transport, type } = question;
  const name = `${question.service()}.${NAMESPACE}.svc.clusterset.local`;
  const atMs = Date.now();
  const reply = await queryDns({ server, transport, name, type, timeoutMs: TIMEOUT_MS }).catch(
    () => undefined,
  );
  const isRight = reply?.rcode === question.rcode && reply.answers.length === question.recordCount;
  const outcome = isRight ? "right" : reply === undefined ? "no reply" : "wrong";
  console.log(JSON.stringify({ block, kind, atMs, tookMs: Date.now() - atMs, outcome } satisfies Lookup));
}

async function keepAsking(block: number, server: HostPort, question: Question): Promise<void> {
  for (;;) {
    void lookUp(block, server, question);
    await sleep(question.everyMs);
  }
}

const [host = "", blocks = ""] = process.argv.slice(2);
const servers = [];
for (const block of JSON.parse(blocks) as readonly Block[])
  servers.push(await startBlock(block, { host, port: 53 }));
await Promise.all(
  servers.flatMap(({ address }, block) => QUESTIONS.map((question) => keepAsking(block, address, question))),
);
