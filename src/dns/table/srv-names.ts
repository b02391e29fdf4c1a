import type { EndpointPort } from "../../model/record.ts";
import { memoizeByPorts } from "../../resolve/merge/merge-ports.ts";
import type { DnsCandidate } from "../../resolve/outputs/dns-cap.ts";
import {
  byPriority,
  type NameTable,
  parentOf,
  portName,
  type SrvSet,
  srvSets,
  type Target,
} from "./name-answers.ts";
import type { PodNames } from "./pod-names.ts";

/** Maximum number of targets whose addresses are in the additional section. */
const MAX_GLUE_TARGETS = 64;

/** The named ports of an endpoint. Most endpoints share one such object. */
interface SrvPorts {
  /** The distinct port numbers. Two ports can have one number, as DNS has for TCP and UDP. */
  readonly numbers: readonly number[];
  /** The numbers at each name `_port._protocol`. */
  readonly byName: ReadonlyMap<string, readonly number[]>;
  readonly longNameCount: number;
}

interface RankedTarget {
  readonly priority: number;
  readonly target: Target;
}

interface Row extends RankedTarget {
  readonly ports: SrvPorts;
}

/** The SRV records of a headless service. If its pods have the same ports, the work grows with pods plus ports, not with their product. */
export class SrvNames {
  readonly #table: NameTable;
  readonly #pods: PodNames;
  readonly #base: string;
  readonly #seed: string;
  readonly #portsOf = memoizeByPorts((ports) => this.#readPorts(ports));
  readonly #targets: (readonly RankedTarget[])[] = [];
  /** Whether a pod may be in `#targets` more than once. */
  #hasRepeatedNames = false;
  /** Present if all pods have one and the same number, so that the service's name can share these sets. */
  #setsOfOnlyPort: readonly SrvSet[] | undefined;

  constructor(table: NameTable, pods: PodNames, base: string, seed: string) {
    this.#table = table;
    this.#pods = pods;
    this.#base = base;
    this.#seed = seed;
  }

  /** Adds the name `_port._protocol` of each port of these endpoints, with a record for each target. */
  addPorts(chosen: readonly DnsCandidate[], stale: boolean): void {
    for (const { ports } of chosen) this.#table.omitLongName(this.#portsOf(ports).longNameCount);
    const rows = this.#listRows(chosen);
    this.#hasRepeatedNames ||= this.#targets.length > 0;
    this.#targets.push(rows);
    const lists = [...new Set(rows.map(({ ports }) => ports))];
    const shared = this.#setsOf(rows);
    const [only, ...further] = new Set(lists.flatMap(({ numbers }) => numbers));
    if (only !== undefined && further.length === 0)
      this.#setsOfOnlyPort = shared.map((set) => ({ ...set, port: only }));
    const sharedPorts = findSharedPorts(lists);
    const others = new Map<string, RankedTarget[]>();
    for (const { priority, target, ports } of rows) {
      if (ports.byName.size === sharedPorts.size) continue;
      for (const [name, numbers] of ports.byName)
        if (!sharedPorts.has(name))
          others.getOrInsert(name, []).push({ priority, target: { ...target, ports: numbers } });
    }
    for (const name of new Set(lists.flatMap(({ byName }) => [...byName.keys()]))) {
      const port = sharedPorts.get(name);
      this.#table.add(parentOf(name), []);
      const sets =
        port === undefined ? this.#setsOf(others.get(name)!) : shared.map((set) => ({ ...set, port }));
      this.#table.add(name, sets, stale);
    }
  }

  /** A record for each target and port number, which CoreDNS also has at the service's own name. */
  setsOfService(): readonly SrvSet[] {
    const all = this.#targets.flat();
    if (!this.#hasRepeatedNames) return this.#setsOfOnlyPort ?? this.#setsOf(all);
    const hasRepeat = (some: readonly RankedTarget[]) => {
      const numbers = some.length === 1 ? [] : some.flatMap(({ target }) => target.ports);
      return new Set(numbers).size < numbers.length;
    };
    const byHost = Map.groupBy(all, ({ target }) => target.name);
    const unique = new Map<RankedTarget | string, RankedTarget>();
    const repeated = new Set(
      byHost
        .values()
        .filter(hasRepeat)
        .map(([first]) => first!.target.name),
    );
    for (const each of all) {
      const { priority, target } = each;
      if (!repeated.has(target.name)) unique.set(each, each);
      else
        for (const port of target.ports)
          unique.set(`${target.name}:${port}`, { priority, target: { ...target, ports: [port] } });
    }
    return this.#setsOf(unique.values());
  }

  /**
   * Returns one row for each name of a pod. If endpoints share a name but not their ports, each port has its own row, with the rank of
   * the first endpoint that has its number.
   */
  #listRows(chosen: readonly DnsCandidate[]): readonly Row[] {
    const names = chosen.map((each) => this.#pods.nameOf(each));
    const firstAt = new Map<string, number>();
    const mixed = new Set<string>();
    const isFirst = names.map((name, at) => {
      const first = firstAt.getOrInsert(name, at);
      if (!isSamePorts(chosen[first]!.ports, chosen[at]!.ports)) mixed.add(name);
      return first === at;
    });
    this.#hasRepeatedNames ||= mixed.size > 0;
    const rows: Row[] = [];
    const firstWithNumber = new Map<string, DnsCandidate>();
    const listed = new Set<string>();
    for (const [at, each] of chosen.entries()) {
      const name = names[at]!;
      if (!mixed.has(name)) {
        if (isFirst[at]) rows.push(createRow(name, each, this.#portsOf(each.ports)));
        continue;
      }
      for (const port of each.ports.filter((own) => own.name !== "")) {
        const key = `${name}:${port.port}`;
        const [first, record] = [
          firstWithNumber.getOrInsert(key, each),
          `${key} ${port.name} ${port.protocol}`,
        ];
        if (!listed.has(record)) rows.push(createRow(name, first, this.#readPorts([port])));
        listed.add(record);
      }
    }
    return rows.filter(({ ports }) => ports.numbers.length > 0);
  }

  #readPorts(ports: readonly EndpointPort[]): SrvPorts {
    const named = ports.filter(({ name }) => name !== "");
    const byName = new Map<string, number[]>();
    let longNameCount = 0;
    for (const { name, protocol, port } of named) {
      const owner = portName(name, protocol, this.#base);
      if (owner === undefined) longNameCount += 1;
      else if (!byName.get(owner)?.includes(port)) byName.getOrInsert(owner, []).push(port);
    }
    return { numbers: [...new Set(named.map(({ port }) => port))], byName, longNameCount };
  }

  #setsOf(targets: Iterable<RankedTarget>): SrvSet[] {
    const tiers = byPriority(targets, ({ target }) => target);
    const names = new Set<string>();
    const isFew = tiers.every((tier) => tier.every(({ name }) => names.add(name).size <= MAX_GLUE_TARGETS));
    return srvSets(tiers, isFew ? this.#pods.lookUp([...names]) : [], this.#seed);
  }
}

function createRow(name: string, { priority, cluster, srv }: DnsCandidate, ports: SrvPorts): Row {
  return { priority, ports, target: { name, ports: ports.numbers, cluster: cluster.cluster, rank: srv } };
}

/** The names at which all lists have the same number, and only that one. */
function findSharedPorts(lists: readonly SrvPorts[]): ReadonlyMap<string, number> {
  const shared = new Map<string, number>();
  for (const [name, [port]] of lists[0]?.byName ?? []) {
    if (lists.every(({ byName }) => byName.get(name)?.every((each) => each === port)))
      shared.set(name, port!);
  }
  return shared;
}

function isSamePorts(a: readonly EndpointPort[], b: readonly EndpointPort[]): boolean {
  const isSame = ({ name, protocol, port }: EndpointPort, at: number) =>
    name === b[at]!.name && protocol === b[at]!.protocol && port === b[at]!.port;
  return a === b || (a.length === b.length && a.every(isSame));
}
