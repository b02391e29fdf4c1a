import assert from "node:assert/strict";
import type { FailoverRules } from "../../../../src/model/failover.ts";
import type { MemberView } from "../../../../src/model/member.ts";
import { type ClusterId, nameOf, namespaceOf, type ServiceName } from "../../../../src/model/names.ts";
import {
  ATTACH_ANNOTATION,
  OUTSIDE_ANNOTATION,
  TERM_ANNOTATION,
} from "../../../../src/model/well-known-labels.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { fields, items, type JsonValue, text } from "../../../../src/text/json.ts";
import {
  CRDS,
  conditionOf,
  EXPORTS,
  IMPORTS,
  MEMBERS,
  memberView,
  POLICIES,
  SLICES,
} from "../../../kubernetes/world.ts";
import { HTTP, makeEndpoint } from "../../../resolve/builders.ts";
import type { VirtualClock } from "../../../support/virtual-clock.ts";
import { FailoverCluster } from "../cluster.ts";
import { finish, SimulatedDaemon } from "../daemon.ts";
import { HEAD, type Log, memberRecord, PLACE } from "../gossip.ts";
import { type Outputs, SERVICE_ENTRIES } from "../judge/clients.ts";
import { Knowledge, type Member, type Promotion } from "../judge/promotions.ts";
import { type ClusterFacts, Script } from "../judge/script.ts";
import type { Export, Place, Truth } from "../judge/truth.ts";
import { OutputReader } from "../outputs.ts";
import { DB } from "../scene.ts";

const EXPORTED = { [OUTSIDE_ANNOTATION]: "Pods" };

export interface Annotation {
  readonly value: string;
  /** What applies if the daemon accepts it. Absent for `"0"`. */
  readonly promotion?: Promotion;
}

/** The objects about terms in a backup of a cluster. */
export interface Backup {
  readonly annotation: Annotation | undefined;
  readonly knowledge: Knowledge;
  readonly memberStatus: JsonValue;
  readonly exportStatus: JsonValue;
}

export interface SiteOptions {
  readonly id: ClusterId;
  /** Differs for each installation. */
  readonly number: number;
  readonly service: ServiceName;
  readonly clock: VirtualClock;
  readonly rules: FailoverRules | undefined;
  readonly keepsHistory: boolean;
}

/** The export of a cluster, as it was at the last contact. */
interface Received {
  readonly site: Site;
  readonly exported: Export;
  readonly exportedAtMs: number;
  readonly hasForgotten: boolean;
  /** Whether it is a primary whose namespace was created again. */
  readonly isEmptied: "yes" | "maybe" | "no";
}

/** One installation of a cluster with a real daemon, which has clients of one service and may export it. */
export class Site implements Member {
  readonly id: ClusterId;
  readonly cluster: FailoverCluster;
  readonly formerOldest = new Set<ClusterId>();
  readonly backups: Backup[] = [];
  /** Its promotions from before its namespace was created again. True if its daemon has certainly stored the former namespace. */
  readonly emptied = new Map<Promotion | undefined, boolean>();
  /** What its history is judged by. */
  readonly script = new Script();
  /** The version that the next daemon runs. */
  daemon: SimulatedDaemon | undefined;
  knowledge = new Knowledge();
  /** Sites are connected if they are on the same side, their daemons run, and neither is revoked. */
  side = 0;
  /** Whether all other clusters have revoked it. */
  isRevoked = false;
  /** The annotation in its manifest, also while the export is deleted. */
  annotation: Annotation | undefined;
  isExported = false;
  readonly #options: SiteOptions;
  readonly #received = new Map<ClusterId, Received>();
  readonly #silentSinceMs = new Map<ClusterId, number>();
  /** When each cluster was last silent, or without pods. */
  readonly #failures = new Map<ClusterId, { count: number; isFailing: boolean; lastMs: number }>();
  readonly #revoked = new Set<ClusterId>();
  /** Each cluster as it was at the last contact. */
  readonly #facts = new Map<string, ClusterFacts>();
  /** Whether it has had a ServiceImport since the start of its daemon. */
  #hasImported = false;
  #namespaceCount = 0;
  #outputs: OutputReader | undefined;
  #exportedAtMs = 0;
  /** Whether its export said so when the stored terms were last replaced. */
  #wasStandby = false;

  constructor(options: SiteOptions) {
    const { id, number, clock } = options;
    this.id = id;
    this.#options = options;
    this.cluster = new FailoverCluster(clock, [{ ...HTTP, targetPort: 8080 }]);
    const { api } = this.cluster;
    // The API server numbers the uids, and that of this namespace identifies the installation.
    for (let count = 0; count < number; count += 1) {
      api.remove("namespaces", "kube-system");
      api.put("namespaces", { metadata: { name: "kube-system" } });
    }
    api.put("namespaces", { metadata: { name: "causeway-system" } });
    api.put(CRDS, { metadata: { name: SERVICE_ENTRIES } });
    this.cluster.setMember(id, {});
    this.#deploy();
  }

  /** Applies everything in the namespace except the export. */
  #deploy(): void {
    const { service, rules } = this.#options;
    this.cluster.setRules(service, rules);
    this.cluster.serve(service, service === DB);
    this.cluster.api.remove(EXPORTS, service);
    this.setPods(2);
    if (service === DB) return;
    for (const name of ["cart", "basket"]) this.cluster.annotate(name, { [ATTACH_ANNOTATION]: "cart" });
  }

  get oldest(): ClusterId | undefined {
    return this.visible.toSorted((a, b) => a.exportedAtMs - b.exportedAtMs)[0]?.site.id;
  }

  get consents(): boolean {
    return this.isExported && this.annotation?.value === "0";
  }

  get hasForgotten(): boolean {
    const { terms } = fields(this.cluster.api.get(MEMBERS, this.id)?.status);
    return this.#wasStandby && !items(terms).some((each) => fields(each).service === this.#options.service);
  }

  /** The exports that it has received, without those of revoked clusters. */
  get visible(): readonly Received[] {
    return [...this.#received.values()].filter(({ site }) => !this.#revoked.has(site.id));
  }

  /** A cluster gets no traffic while it fails, and for up to 30 s more if it has failed repeatedly. */
  mayHoldBack(cluster: ClusterId): boolean {
    const { count = 0, isFailing = false, lastMs = 0 } = this.#failures.get(cluster) ?? {};
    return isFailing || (count > 1 && this.#options.clock.wall() - lastMs < 40_000);
  }

  isHome(address: string): boolean {
    return address.startsWith(`10.${this.#options.number}.`);
  }

  setPods(count: number): void {
    const { number, service } = this.#options;
    this.cluster.setPods(
      service,
      Array.from({ length: count }, (_, at) => makeEndpoint(`10.${number}.0.${at + 1}`)),
    );
  }

  /** Applies the manifest, or deletes its export. */
  setExported(isExported: boolean): void {
    const { service, clock } = this.#options;
    this.isExported = isExported;
    this.#wasStandby = false;
    this.#exportedAtMs = clock.wall();
    const metadata = {
      namespace: namespaceOf(service),
      name: nameOf(service),
      annotations: this.#annotations,
    };
    if (isExported) this.cluster.api.put(EXPORTS, { metadata, spec: { exportedAnnotations: EXPORTED } });
    else this.cluster.api.remove(EXPORTS, service);
  }

  annotate(annotation: Annotation | undefined): void {
    this.annotation = annotation;
    if (!this.isExported) return;
    this.cluster.api.edit(EXPORTS, this.#options.service, (object) => {
      object.metadata = { ...fields(object.metadata), annotations: this.#annotations };
    });
  }

  /** Writes `spec.revoked` of another cluster's ClusterSetMember. */
  setRevoked(cluster: ClusterId, revoked: boolean): void {
    if (revoked) this.#revoked.add(cluster);
    else this.#revoked.delete(cluster);
    this.cluster.setMember(cluster, { revoked });
  }

  backUp(): void {
    const { status = {} } = fields(this.cluster.api.get(MEMBERS, this.id));
    this.backups.push({
      annotation: this.annotation,
      knowledge: new Knowledge(this.knowledge),
      memberStatus: status,
      exportStatus: this.cluster.api.get(EXPORTS, this.#options.service)?.status ?? {},
    });
  }

  /** A running daemon remembers its terms. Otherwise the cluster has nothing but the backup, until it connects to others. */
  restore({ annotation, knowledge, memberStatus, exportStatus }: Backup): void {
    this.annotate(annotation);
    if (this.isExported)
      this.cluster.api.edit(EXPORTS, this.#options.service, (object) => {
        object.status = exportStatus;
      });
    this.#replaceTerms(memberStatus);
    // The EndpointSlices are not restored, and keep superseded exports out of use.
    const possible = this.knowledge.possible.union(knowledge.possible);
    if (this.daemon === undefined) this.knowledge = new Knowledge(knowledge);
    for (const each of possible) this.knowledge.possible.add(each);
  }

  /** Deletes the namespace with all its objects, and applies the manifests again. */
  recreateNamespace(): void {
    const { api } = this.cluster;
    for (const kind of [EXPORTS, IMPORTS, POLICIES, SERVICE_ENTRIES, "services", SLICES])
      for (const key of api.keys(kind)) api.remove(kind, key);
    this.#namespaceCount += 1;
    api.remove("namespaces", "shop");
    api.put("namespaces", { metadata: { name: "shop" } });
    if (this.daemon === undefined) this.#received.clear();
    this.#deploy();
    this.setExported(true);
  }

  /** Deletes the stored terms and the imported endpoints, as `uninstall --crds` does. The daemon must be stopped. */
  uninstall(): void {
    const { api } = this.cluster;
    for (const kind of [IMPORTS, SERVICE_ENTRIES, SLICES])
      for (const key of api.keys(kind)) api.remove(kind, key);
    const derived = fields(this.cluster.derivedOf(this.#options.service)?.metadata).name;
    if (derived !== undefined) api.remove("services", `shop/${text(derived)}`);
    this.cluster.control();
    this.#replaceTerms({});
    this.#received.clear();
    this.knowledge = new Knowledge();
  }

  #replaceTerms(memberStatus: JsonValue): void {
    const { api } = this.cluster;
    api.edit(MEMBERS, this.id, (object) => {
      object.status = memberStatus;
    });
    const { reason } = conditionOf(api.get(EXPORTS, this.#options.service), "Primary");
    this.#wasStandby = reason === "Standby" || reason === "NotConsented";
    for (const promotion of this.emptied.keys()) this.emptied.set(promotion, false);
  }

  async start(random: Random): Promise<void> {
    const { clock, keepsHistory } = this.#options;
    const { api, client, instanceUid } = this.cluster;
    const member = memberRecord(this.id, { instanceUid });
    this.#outputs = new OutputReader(this.id, api);
    this.script.actions.push({ kind: "restart", atMs: clock.wall() });
    this.#hasImported = false;
    this.daemon = await SimulatedDaemon.start({
      member,
      client,
      clock,
      random,
      hasIstio: true,
      keepsHistory,
    });
  }

  async stop(): Promise<void> {
    const { daemon } = this;
    this.daemon = undefined;
    if (daemon === undefined) return;
    // The next daemon restores the exports from its slices, and a revoked cluster has none.
    for (const cluster of this.#revoked) this.#received.delete(cluster);
    await finish(this.#options.clock, daemon[Symbol.asyncDispose]());
  }

  isConnectedTo(other: Site): boolean {
    if (this.daemon === undefined || other.daemon === undefined) return false;
    return other === this || (this.side === other.side && !this.isRevoked && !other.isRevoked);
  }

  /**
   * Receives the logs and the states of all members, as gossip would deliver them.
   * @param others logs of members that are no site, and are always connected
   */
  receiveFrom(sites: readonly Site[], others: readonly Log[]): void {
    const { daemon } = this;
    if (daemon === undefined) return;
    for (const other of sites) {
      const isFailing =
        !this.isConnectedTo(other) || other.cluster.podsOf(this.#options.service).length === 0;
      const failures = this.#failures.getOrInsert(other.id, { count: 0, isFailing: false, lastMs: 0 });
      if (isFailing && !failures.isFailing) failures.count += 1;
      if (isFailing) failures.lastMs = this.#options.clock.wall();
      failures.isFailing = isFailing;
      if (!this.isConnectedTo(other)) {
        this.#silentSinceMs.getOrInsert(other.id, this.#options.clock.wall());
        continue;
      }
      this.#silentSinceMs.delete(other.id);
      const { log } = other.daemon!.gossip;
      if (other !== this) daemon.gossip.receive(log);
    }
    this.noteExports(sites);
    for (const log of others) daemon.gossip.receive(log);
    const ids = [...sites.map(({ id }) => id), ...others.map(({ member }) => member.cluster)];
    daemon.gossip.setMembers(
      ids.map((id) => this.#viewOf(id)),
      (ids.length - this.#silentSinceMs.size) * 2 <= ids.length,
    );
    if (this.oldest !== undefined) this.formerOldest.add(this.oldest);
  }

  noteExports(sites: readonly Site[]): void {
    for (const other of sites.filter((each) => this.isConnectedTo(each)))
      if (other.isExported) this.#received.set(other.id, other.#describe());
      else this.#received.delete(other.id);
  }

  /** Records for its script what it can learn now. */
  noteActions(sites: readonly Site[]): void {
    const { clock, keepsHistory } = this.#options;
    if (this.daemon === undefined || !keepsHistory) return;
    for (const other of sites) {
      const isConnected = this.isConnectedTo(other);
      const known = isConnected ? other.#describeFacts() : this.#facts.get(other.id);
      const isGranted = !this.#revoked.has(other.id);
      const facts = known ?? { ...other.#describeFacts(), isExported: false };
      this.#facts.set(other.id, { ...facts, isConnected, isGranted });
    }
    this.script.update({ clusters: new Map(this.#facts) }, clock.wall());
  }

  /** Records for its script which clusters its clients reach. A move has several writes, so call this only between moves. */
  noteReach(homeOf: (address: string) => string): void {
    const { service, clock, keepsHistory } = this.#options;
    if (this.daemon === undefined || !keepsHistory) return;
    this.#hasImported ||= this.cluster.api.get(IMPORTS, service) !== undefined;
    if (!this.#hasImported) this.script.unimportedMs.add(clock.wall());
    this.script.observe({ import: this.cluster.reached(service, HTTP.name).map(homeOf) }, clock.wall());
  }

  readOutputs(): Promise<Outputs> {
    return this.#outputs!.read(this.daemon ?? assert.fail("no daemon runs"));
  }

  /** @param primaries see {@link Truth.primaries} */
  truth(primaries: readonly ClusterId[] | undefined): Truth {
    const { service, rules } = this.#options;
    const exports = this.visible.map(({ exported }): Export => {
      const silentSinceMs = this.#silentSinceMs.get(exported.cluster);
      return silentSinceMs === undefined
        ? exported
        : { ...exported, silentSinceMs, faults: [{ kind: "clusterDown" }] };
    });
    const unexportedPods = this.isExported ? [] : this.cluster.podsOf(service).map(({ address }) => address);
    return {
      service,
      isHeadless: service === DB,
      self: placeOf(this.id),
      rules,
      exports,
      unexportedPods,
      primaries,
    };
  }

  /** Undefined if the script cannot tell which exports the site may use. */
  get certainTruth(): Truth | undefined {
    const [only, ...others] = this.knowledge.candidates;
    const isWithheld = this.visible.some(({ hasForgotten, isEmptied }) => hasForgotten || isEmptied !== "no");
    if (others.length > 0 || isWithheld) return undefined;
    if (only?.primary === undefined) return this.truth(undefined);
    return this.truth(this.visible.flatMap(({ site }) => (site === only.primary ? site.id : [])));
  }

  get #annotations(): Readonly<Record<string, string>> {
    return this.annotation === undefined ? {} : { [TERM_ANNOTATION]: this.annotation.value };
  }

  #describeFacts(): ClusterFacts {
    return {
      isConnected: true,
      isExported: this.isExported,
      isGranted: true,
      working: this.cluster.podsOf(this.#options.service).map(({ address }) => address),
      broken: [],
      term: this.annotation?.value ?? "",
      identity: `${this.#options.number} ${this.#namespaceCount}`,
    };
  }

  #describe(): Received {
    const { record, endpoints } = this.cluster.exportOf(this.#options.service);
    const pods = endpoints.map(({ address, ports }) => ({
      address,
      ports,
      state: "ready" as const,
      faults: [],
    }));
    const { candidates } = this.knowledge;
    const mayBeEmptied = candidates.some((each) => this.emptied.has(each)) ? "maybe" : "no";
    const isEmptied = candidates.every((each) => this.emptied.get(each)) ? "yes" : mayBeEmptied;
    const exported = { ...placeOf(this.id), ports: record.ports, pods, outside: "Pods", mayBeHeld: true };
    return {
      site: this,
      exported,
      exportedAtMs: this.#exportedAtMs,
      hasForgotten: this.hasForgotten,
      isEmptied,
    };
  }

  #viewOf(cluster: ClusterId): MemberView {
    const sinceMs = this.#silentSinceMs.get(cluster);
    const verdict = this.#revoked.has(cluster) ? "revoked" : "unreachable";
    return memberView(cluster, {
      self: cluster === this.id,
      head: HEAD,
      ...(sinceMs !== undefined && { verdict, sinceMs }),
    });
  }
}

function placeOf(cluster: ClusterId): Place {
  return { cluster, ...PLACE };
}
