import type { Finding, FindingsOf } from "../model/health.ts";
import { type ClusterId, namespaceOf, type ServiceName } from "../model/names.ts";
import { formatHostPort } from "../model/network/host-port.ts";
import { samplesOf } from "../resolve/table/compact-endpoints.ts";
import type { Table } from "../resolve/table/table.ts";
import { interleave } from "./ring.ts";
import { MAX_SCANNED, type Peer } from "./scopes.ts";

const MAX_STORED_PODS = 5_000;

/** The findings about one peer, for looking up its endpoints. */
export class Findings {
  static readonly none = new Findings([]);
  static readonly #built = new WeakMap<readonly Finding[], Findings>();

  readonly list: readonly Finding[];
  readonly #byKey: ReadonlyMap<string, Finding>;
  readonly #byPod: ReadonlyMap<string, Finding>;
  readonly #services: ReadonlySet<ServiceName | undefined>;
  #ofProbes: Findings | undefined;

  private constructor(list: readonly Finding[]) {
    this.list = list;
    this.#byKey = new Map(list.map((finding) => [keyOf(finding), finding]));
    this.#byPod = new Map(
      list.flatMap((finding) => finding.pods?.map((pod) => [pod, finding] as const) ?? []),
    );
    this.#services = new Set(list.map(({ service }) => service));
  }

  static of(list: readonly Finding[] | undefined): Findings {
    if (list === undefined || list.length === 0) return Findings.none;
    return Findings.#built.getOrInsertComputed(list, () => new Findings(list));
  }

  get ofProbes(): Findings {
    this.#ofProbes ??= Findings.of(this.list.filter(isOfProbes));
    return this.#ofProbes;
  }

  /** Whether the probes of a service have failed for the service as a whole, and not only for single endpoints. */
  haveProbesFailed(service: ServiceName): boolean {
    return this.#services.has(service) && this.#byKey.has(keyOf({ service }));
  }

  /** Returns a function that looks up the findings for an endpoint of the service. Undefined if no finding can apply to the service. */
  forService(service: ServiceName): FindingsOf | undefined {
    if (!this.#services.has(service) && !this.#services.has(undefined)) return undefined;
    const namespace = namespaceOf(service);
    return ({ node, family, address: host }, ports) => {
      const ofNode = node === undefined ? this.#byPod.get(host) : this.#byKey.get(keyOf({ node }));
      const isOnNode = (ofNode?.namespace ?? namespace) === namespace && !ofNode?.except?.includes(service);
      const selectors = (this.#services.has(service) ? ports : []).flatMap(({ name, port, protocol }) => {
        const [group, address] = [{ service, port: name, family }, formatHostPort({ host, port })];
        return protocol === "TCP" ? [group, { ...group, address }, { service, address }] : [];
      });
      const found = selectors.flatMap((selector) => this.#byKey.get(keyOf(selector)) ?? []);
      return isOnNode && ofNode ? [ofNode, ...found] : found;
    };
  }

  /**
   * Returns `next`, with `isSinceOutage` set on each finding that began after gossip lost contact with the peer. `this` must hold the
   * previous findings.
   */
  markSinceOutage(next: readonly Finding[], isInOutage: boolean): readonly Finding[] {
    return next.map(({ isSinceOutage: _outdated, ...finding }) => {
      const before = this.#byKey.get(keyOf(finding));
      return isInOutage && (before === undefined || before.isSinceOutage)
        ? { ...finding, isSinceOutage: true }
        : finding;
    });
  }

  /** Lists the services whose findings in a cluster differ from `before`. */
  changedFrom(before: Findings, cluster: ClusterId, table: Table): readonly ServiceName[] {
    const differing = (one: Findings, other: Findings) =>
      one.list.filter((each) => JSON.stringify(each) !== JSON.stringify(other.#byKey.get(keyOf(each))));
    const changed = [...differing(this, before), ...differing(before, this)];
    const services = changed.flatMap(({ service }) => service ?? []);
    const nodes = new Set<string | undefined>(changed.flatMap(({ node }) => node ?? []));
    if (nodes.size === 0) return services;
    if (changed.some(({ pods }) => pods !== undefined)) nodes.add(undefined);
    for (const { service, clusters } of table.values()) {
      const exporter = clusters.find((each) => each.cluster === cluster);
      if (exporter && samplesOf(exporter).some(({ endpoint }) => nodes.has(endpoint.node)))
        services.push(service);
    }
    return services;
  }
}

function isOfProbes({ cause }: Finding): boolean {
  return cause === "probeFailed";
}

/** Identifies what a finding is about. */
export function keyOf({ node, service, port, family, address }: Omit<Finding, "cause">): string {
  return node ?? `${service} ${port} ${family} ${address ?? ""}`;
}

/**
 * Orders findings round-robin by namespace, because only the first findings are stored and shown. Within a namespace, findings about nodes
 * come first, then findings about a whole service port, and then findings about single endpoints.
 */
export function inFairOrder(findings: Iterable<Finding>): readonly Finding[] {
  const rankOf = ({ node, address }: Finding) => Number(node === undefined) + Number(address !== undefined);
  const widestFirst = [...findings].sort((a, b) => rankOf(a) - rankOf(b));
  const lanes = Map.groupBy(widestFirst, ({ service, namespace }) =>
    service ? namespaceOf(service) : namespace,
  );
  return [...interleave(lanes.values().map((lane) => lane.values()))];
}

/** Adds to each finding about a node the addresses of the pods on it, until {@link MAX_STORED_PODS} addresses are listed. */
export function withPods(findings: readonly Finding[], { pods }: Peer): readonly Finding[] {
  let left = MAX_STORED_PODS;
  return findings.map(({ pods: _restored, ...finding }) => {
    const node = finding.node === undefined ? undefined : pods.byName.get(finding.node);
    const hosts = (node?.targets ?? [])
      .slice(0, MAX_SCANNED)
      .flatMap(({ host, isGone }) => (isGone ? [] : host));
    left -= hosts.length;
    return hosts.length > 0 && left >= 0 ? { ...finding, pods: [...new Set(hosts)].sort() } : finding;
  });
}
