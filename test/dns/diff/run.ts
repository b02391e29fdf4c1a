import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import type { Pick } from "../fuzz/mutation.ts";
import { ClusterApi } from "../reference/cluster-api.ts";
import type { ReferencePrograms } from "../reference/programs.ts";
import { type ReferenceServer, startBind, startCoreDns, startKnot, startNsd } from "../reference/servers.ts";
import { zoneFile } from "../reference/zone-file.ts";
import { serveServices } from "../server-under-test.ts";
import { randomClusterset } from "./clusterset.ts";
import { type Aspect, compare } from "./compare.ts";
import { DIFFERENCES, type ServerName, SILENCES } from "./differences.ts";
import { type Observed, observe } from "./observe.ts";
import { queryAll } from "./query-all.ts";
import { Questions, type TestQuery } from "./questions.ts";

export interface DiffOptions {
  readonly programs: ReferencePrograms;
  readonly seed: number;
  readonly questions: number;
  readonly pick: Pick;
}

const ZONE = "clusterset.local";
const NAME_SERVERS = ["127.0.0.1"];
/** Maximum number of open queries: more could overflow the receive buffers of the servers. */
const BATCH = 200;
/** Maximum number of kinds of unlisted differences that are printed per seed. */
const MAX_SHOWN = 100;

/** A query and its results. */
interface Comparison {
  readonly server: ServerName;
  readonly query: TestQuery;
  readonly ours: Observed;
  readonly theirs: Observed;
}

/** @returns number of unlisted differences */
export async function runDiff({ programs, seed, questions, pick }: DiffOptions): Promise<number> {
  const services = randomClusterset(pick);
  await using parts = new AsyncDisposableStack();
  const ours = parts.use(await serveServices(services, { nameServers: NAME_SERVERS }));
  const { serial } = ours.stats();
  const others = await startOthers(programs, services, serial, parts);
  const source = new Questions(services, ZONE, pick);
  const tally = new Tally();
  for (let sent = 0; sent < questions; sent += BATCH) {
    const batch = Array.from({ length: Math.min(BATCH, questions - sent) }, () => source.next());
    await compareAll(ours.addresses[0]!, others, batch, tally);
  }
  tally.show(`seed ${seed}: ${services.length} services, ${questions} questions to each server`);
  return tally.unlistedCount;
}

async function startOthers(
  programs: ReferencePrograms,
  services: readonly ImportedService[],
  serial: number,
  parts: AsyncDisposableStack,
): Promise<ReadonlyMap<ServerName, HostPort>> {
  const zoneOptions = { zone: ZONE, ttlSeconds: 5, negativeTtlSeconds: 1, serial, nameServers: NAME_SERVERS };
  const text = zoneFile(services, zoneOptions);
  const api = parts.use(await ClusterApi.start());
  for (const service of services) api.add(service);
  const options = { programs, zone: ZONE };
  const started: Record<ServerName, Promise<ReferenceServer>> = {
    bind: startBind(text, options),
    knot: startKnot(text, options),
    nsd: startNsd(text, options),
    coredns: startCoreDns(api.kubeconfig, options),
  };
  // If one server fails to start, the others are stopped as well.
  await Promise.allSettled(Object.values(started).map(async (server) => parts.use(await server)));
  const addresses = Object.entries(started).map(
    async ([name, server]) => [name as ServerName, (await server).address] as const,
  );
  return new Map(await Promise.all(addresses));
}

async function compareAll(
  ours: HostPort,
  others: ReadonlyMap<ServerName, HostPort>,
  batch: readonly TestQuery[],
  tally: Tally,
): Promise<void> {
  const own = (await queryAll(ours, batch)).map(observe);
  await Promise.all(
    Array.from(others, async ([server, address]) => {
      const replies = await queryAll(address, batch);
      for (const [i, query] of batch.entries()) {
        tally.add({ server, query, ours: own[i]!, theirs: observe(replies[i]) });
      }
    }),
  );
}

/** Counts equal replies, listed differences and unlisted ones. */
class Tally {
  readonly #alike = new Map<ServerName, number>();
  readonly #listed = new Map<string, number>();
  /** Unlisted differences by kind, each with its first example. */
  readonly #unlisted = new Map<string, { times: number; readonly example: string }>();
  unlistedCount = 0;

  add(comparison: Comparison): void {
    const aspects = compare(comparison.ours, comparison.theirs);
    if (aspects.length === 0) count(this.#alike, comparison.server);
    const known = explain(comparison, aspects);
    for (const { name } of known) count(this.#listed, `${comparison.server}: ${name}`);
    const rest = aspects.filter((aspect) => !known.some(({ covers }) => covers.includes(aspect)));
    if (rest.length > 0) this.#addUnlisted(comparison, rest);
  }

  show(title: string): void {
    console.log(`\n${title}`);
    for (const [server, alike] of this.#alike) console.log(`  ${server} alike: ${alike}`);
    for (const [name, times] of [...this.#listed].sort(([a], [b]) => (a < b ? -1 : 1)))
      console.log(`  ${name}: ${times}`);
    for (const [kind, { times, example }] of this.#unlisted) console.error(`${kind}: ${times}\n${example}`);
  }

  #addUnlisted(comparison: Comparison, aspects: readonly Aspect[]): void {
    const { server, query, ours, theirs } = comparison;
    this.unlistedCount += 1;
    const kind = `${server} ${query.kind} ${query.transport}: ${aspects.join(", ")} (${outcome(ours)}, not ${outcome(theirs)})`;
    const known = this.#unlisted.get(kind);
    if (known !== undefined) known.times += 1;
    else if (this.#unlisted.size < MAX_SHOWN)
      this.#unlisted.set(kind, { times: 1, example: describe(comparison) });
  }
}

/** The listed differences between two results, with their aspects. */
function explain(
  { server, query, ours, theirs }: Comparison,
  aspects: readonly Aspect[],
): { readonly name: string; readonly covers: readonly Aspect[] }[] {
  if (ours.kind !== "reply" || aspects.length === 0) return [];
  const own = ours.reply;
  if (theirs.kind === "silence") {
    return SILENCES.filter(({ servers, when }) => servers.includes(server) && when(own)).map(({ name }) => ({
      name,
      covers: ["reply"],
    }));
  }
  if (theirs.kind !== "reply") return [];
  const { reply } = theirs;
  return DIFFERENCES.filter(
    ({ servers, when, aspects: covered }) =>
      servers.includes(server) &&
      covered.some((aspect) => aspects.includes(aspect)) &&
      when(own, reply, query),
  ).map(({ name, aspects: covers }) => ({ name, covers }));
}

function outcome(observed: Observed): string {
  return observed.kind === "reply" ? observed.reply.rcode : observed.kind;
}

function describe({ query, ours, theirs }: Comparison): string {
  const { name, type, class: qclass, packet } = query;
  return [
    `  "${name}" type ${type} class ${qclass}, packet ${packet.toString("hex")}`,
    `  ours   ${JSON.stringify(ours)}`,
    `  theirs ${JSON.stringify(theirs)}`,
  ].join("\n");
}

function count<K>(counts: Map<K, number>, key: K): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
