import assert from "node:assert/strict";
import type { FailoverPolicy, FailoverRules } from "../../../../src/model/failover.ts";
import type { MemberView } from "../../../../src/model/member.ts";
import type { ClusterId, ServiceName } from "../../../../src/model/names.ts";
import {
  ATTACH_ANNOTATION,
  OUTSIDE_ANNOTATION,
  TERM_ANNOTATION,
} from "../../../../src/model/well-known-labels.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { fields, type JsonValue } from "../../../../src/text/json.ts";
import { CRDS, EXPORTS, MEMBERS, memberView } from "../../../kubernetes/world.ts";
import { HTTP, makeEndpoint } from "../../../resolve/builders.ts";
import type { VirtualClock } from "../../../support/virtual-clock.ts";
import { FailoverCluster } from "../cluster.ts";
import { FailoverDaemon } from "../daemon.ts";
import { type Outputs, SERVICE_ENTRIES } from "../judge/clients.ts";
import type { Export, Place, Truth } from "../judge/truth.ts";
import { OutputReader } from "../outputs.ts";
import { DB, EXPIRE_MS } from "../scene.ts";

const PLACE = { region: "eu", zone: "", network: "near" };
const HEAD = { epoch: 1n, seq: 1n, nonce: "01", beacon: 1n };

export interface Term {
  readonly number: number;
  /** Undefined if the term is cleared. */
  readonly primary: ClusterId | undefined;
}

/** The objects about terms in a backup of a cluster. */
export interface Backup {
  readonly annotation: Term | undefined;
  readonly known: Term | undefined;
  readonly memberStatus: JsonValue;
}

/** What an export says about terms. */
interface Published {
  readonly exportedAtMs: number;
  readonly known?: Term | undefined;
  readonly annotation?: Term | undefined;
}

function highest(terms: readonly (Term | undefined)[]): Term | undefined {
  return terms.reduce((best, each) => ((each?.number ?? 0) > (best?.number ?? 0) ? each : best), undefined);
}

/** A cluster with a real daemon, which exports one service and has clients of it. It also records what that daemon should know. */
export class Site {
  readonly id: ClusterId;
  readonly cluster: FailoverCluster;
  daemon: FailoverDaemon | undefined;
  /** Sites are connected if they are on the same side, and their daemons run. */
  side = 0;
  /** The highest term that has reached the daemon, or after a restore the backup. */
  known: Term | undefined;
  /** The term in the annotation of its export. */
  annotation: Term | undefined;
  isExported = false;
  readonly #number: number;
  readonly #service: ServiceName;
  readonly #clock: VirtualClock;
  readonly #rules: FailoverRules | undefined;
  readonly #outputs: OutputReader;
  /** The exports of the other clusters, as they were at the last contact. */
  readonly #received = new Map<ClusterId, Export | undefined>();
  /** What these exports, and the own one, said about terms. */
  readonly #published = new Map<ClusterId, Published>();
  #exportedAtMs = 0;
  readonly #silentSinceMs = new Map<ClusterId, number>();

  constructor(
    id: ClusterId,
    number: number,
    service: ServiceName,
    clock: VirtualClock,
    rules: FailoverRules | undefined,
  ) {
    this.id = id;
    this.#number = number;
    this.#service = service;
    this.#clock = clock;
    this.#rules = rules;
    this.cluster = new FailoverCluster(clock, [{ ...HTTP, targetPort: 8080 }]);
    this.#outputs = new OutputReader(id, this.cluster.api);
    this.cluster.api.put(CRDS, { metadata: { name: SERVICE_ENTRIES } });
    this.cluster.api.put(MEMBERS, { metadata: { name: id }, spec: {} });
    this.setExported(true);
    this.setPods(2);
    if (service === DB) return;
    for (const name of ["cart", "basket"]) this.cluster.annotate(name, { [ATTACH_ANNOTATION]: "cart" });
  }

  isHome(address: string): boolean {
    return address.startsWith(`10.${this.#number}.`);
  }

  setPods(count: number): void {
    const pods = Array.from({ length: count }, (_, at) => makeEndpoint(`10.${this.#number}.0.${at + 1}`));
    this.cluster.setPods(this.#service, pods);
  }

  /** A new export has no term. */
  setExported(isExported: boolean): void {
    this.isExported = isExported;
    this.annotation = undefined;
    this.#exportedAtMs = this.#clock.wall();
    if (isExported) this.cluster.serve(this.#service, this.#service === DB, { [OUTSIDE_ANNOTATION]: "Pods" });
    else this.cluster.api.remove(EXPORTS, this.#service);
  }

  annotate(term: Term | undefined): void {
    this.annotation = term;
    const value = term && `${term.number}${term.primary === undefined ? ":cleared" : ""}`;
    this.cluster.api.edit(EXPORTS, this.#service, (object) => {
      object.metadata = {
        ...fields(object.metadata),
        annotations: value === undefined ? {} : { [TERM_ANNOTATION]: value },
      };
    });
  }

  backUp(): Backup {
    const { status = {} } = fields(this.cluster.api.get(MEMBERS, this.id));
    return { annotation: this.annotation, known: this.known, memberStatus: status };
  }

  /** A running daemon remembers its term. Otherwise the cluster has nothing but the backup, until it connects to others. */
  restore({ annotation, known, memberStatus }: Backup): void {
    if (this.isExported) this.annotate(annotation);
    this.cluster.api.edit(MEMBERS, this.id, (object) => {
      object.status = memberStatus;
    });
    if (this.daemon === undefined) this.known = known;
  }

  async start(random: Random): Promise<void> {
    const target = { kind: "import", service: this.#service } as const;
    const rules = this.#rules;
    const policies: FailoverPolicy[] = rules
      ? [{ namespace: "shop", name: "policy", createdAtMs: 0, target, rules }]
      : [];
    const daemon = new FailoverDaemon({
      self: this.id,
      client: this.cluster.client,
      clock: this.#clock,
      random,
      expireAfterMs: EXPIRE_MS,
      place: PLACE,
      hasIstio: true,
      userPolicies: { policies: () => policies, memberPolicyOf: () => ({ pinned: false, revoked: false }) },
    });
    await this.#finish(daemon.begin());
    this.daemon = daemon;
  }

  async stop(): Promise<void> {
    const { daemon } = this;
    this.daemon = undefined;
    // The next daemon restores the exports of the others without their terms.
    for (const [cluster, { exportedAtMs }] of this.#published) this.#published.set(cluster, { exportedAtMs });
    if (daemon !== undefined) await this.#finish(daemon[Symbol.asyncDispose]());
  }

  isConnectedTo(other: Site): boolean {
    return this.daemon !== undefined && other.daemon !== undefined && this.side === other.side;
  }

  /** Receives the exports and the states of all members, as gossip would deliver them. */
  receiveFrom(members: readonly Site[]): void {
    if (this.daemon === undefined) return;
    for (const other of members) {
      if (!this.isConnectedTo(other)) {
        this.#silentSinceMs.getOrInsert(other.id, this.#clock.wall());
        continue;
      }
      this.#silentSinceMs.delete(other.id);
      this.#received.set(other.id, other.#describe());
      const own = other.daemon!.statesOf(this.#service).filter(({ cluster }) => cluster === other.id);
      if (other !== this) this.daemon.setExports(other.id, own);
    }
    const views = members.map(({ id }) => this.#viewOf(id));
    this.daemon.setMembers(views, (members.length - this.#silentSinceMs.size) * 2 <= members.length);
  }

  /** A term travels with the exports. The first one counts only if the oldest export has a term. */
  learnFrom(members: readonly Site[]): void {
    for (const other of members.filter((each) => this.isConnectedTo(each))) {
      const { id, isExported, known, annotation } = other;
      if (isExported) this.#published.set(id, { exportedAtMs: other.#exportedAtMs, known, annotation });
      else this.#published.delete(id);
    }
    const terms = [...this.#published.values()]
      .sort((a, b) => a.exportedAtMs - b.exportedAtMs)
      .map(({ known, annotation }) => highest([known, annotation]));
    if (this.known !== undefined || terms[0] !== undefined) this.known = highest([this.known, ...terms]);
  }

  /** The clusters that clients may use; undefined for all. Without consent, these are the ones that are not superseded. */
  get primaries(): readonly ClusterId[] | undefined {
    if (this.known !== undefined) return this.known.primary && [this.known.primary];
    return [...this.#published].flatMap(([id, { known }]) => ((known?.primary ?? id) === id ? id : []));
  }

  readOutputs(): Promise<Outputs> {
    return this.#outputs.read(this.daemon ?? assert.fail("no daemon runs"));
  }

  /** @param primaries see {@link Truth.primaries} */
  truth(primaries: readonly ClusterId[] | undefined): Truth {
    const exports = [...this.#received.values()].flatMap((each): Export | [] => {
      if (each === undefined) return [];
      const silentSinceMs = this.#silentSinceMs.get(each.cluster);
      return silentSinceMs === undefined
        ? each
        : { ...each, silentSinceMs, faults: [{ kind: "clusterDown" }] };
    });
    const self = placeOf(this.id);
    return {
      service: this.#service,
      isHeadless: this.#service === DB,
      self,
      rules: this.#rules,
      exports,
      unexportedPods: this.isExported ? [] : this.cluster.podsOf(this.#service).map(({ address }) => address),
      primaries,
    };
  }

  #describe(): Export | undefined {
    if (!this.isExported) return undefined;
    const { record, endpoints } = this.cluster.exportOf(this.#service);
    const pods = endpoints.map(({ address, ports }) => ({
      address,
      ports,
      state: "ready" as const,
      faults: [],
    }));
    return { ...placeOf(this.id), ports: record.ports, pods, outside: "Pods", mayBeHeld: true };
  }

  #viewOf(cluster: ClusterId): MemberView {
    const sinceMs = this.#silentSinceMs.get(cluster);
    const record = {
      ...placeOf(cluster),
      instanceUid: "",
      addresses: [],
      softwareVersion: "",
      drainSeconds: 0,
    };
    return memberView(cluster, {
      self: cluster === this.id,
      head: HEAD,
      ...(sinceMs !== undefined && { verdict: "unreachable", sinceMs }),
      record: { ...record, state: "alive" },
    });
  }

  async #finish(work: Promise<void>): Promise<void> {
    const finished = work.then(() => true);
    while (!(await Promise.race([finished, this.#clock.advance(100).then(() => false)])));
  }
}

function placeOf(cluster: ClusterId): Place {
  return { cluster, ...PLACE };
}
