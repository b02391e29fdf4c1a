import assert from "node:assert/strict";
import type { Result } from "../../../../src/health/handshake/result.ts";
import type { FailoverRules } from "../../../../src/model/failover.ts";
import type { ServiceName } from "../../../../src/model/names.ts";
import type { HostPort } from "../../../../src/model/network/host-port.ts";
import {
  ATTACH_ANNOTATION,
  DRAIN_ANNOTATION,
  HANDSHAKES_ANNOTATION,
  TERM_ANNOTATION,
} from "../../../../src/model/well-known-labels.ts";
import type { Random } from "../../../../src/runtime/random.ts";
import { defined, fields } from "../../../../src/text/json.ts";
import { CHECK_PORT, Network } from "../../../health/network.ts";
import { CRDS, MEMBERS, memberView } from "../../../kubernetes/world.ts";
import { CART, EAST, HTTP, WEST } from "../../../resolve/builders.ts";
import { VirtualClock } from "../../../support/virtual-clock.ts";
import type { PodPort } from "../cluster.ts";
import { SimulatedDaemon } from "../daemon.ts";
import { memberRecord, PLACE } from "../gossip.ts";
import { type Outputs, SERVICE_ENTRIES } from "../judge/clients.ts";
import { judge } from "../judge/judge.ts";
import { maxLeftOut } from "../judge/policy.ts";
import { type ClusterFacts, Script } from "../judge/script.ts";
import type { Export, Fault, Pod, Truth } from "../judge/truth.ts";
import { checkFailovers, checkHistory } from "../judge-history.ts";
import { JudgeError } from "../judge-scene.ts";
import { OutputReader } from "../outputs.ts";
import { SECOND_MS } from "../scene.ts";
import { planAnnotations } from "../terms/annotations.ts";
import type { Contact } from "../west.ts";
import { BLOG, DaySite } from "./day-site.ts";

export const HTTP_PORT: PodPort = { ...HTTP, targetPort: 8080 };
export const ADMIN_PORT: PodPort = { name: "admin", protocol: "TCP", port: 9090, targetPort: 9090 };
/** The health check finds failed pods within this time. */
const REACTION_MS = 15_000;
/** After this time, a new daemon has ended the stored failures that are over. */
const INHERITED_MS = 45_000;

/** What an administrator of east has set up for west. */
export interface Access {
  /** East reaches the addresses of west with this prefix. */
  readonly prefix: string;
  /** What the grants lack, or `translation` if a node of east has an address with that prefix. */
  readonly refused?: "namespace" | "addresses" | "translation" | undefined;
}

/** Two clusters with real daemons. East has the clients and the policy, and checks west on a model of the network. */
export class DayScene implements AsyncDisposable {
  readonly clock = new VirtualClock();
  readonly east: DaySite;
  readonly west: DaySite;
  readonly sites: readonly DaySite[];
  /** Description of each step, for error messages. */
  readonly steps: string[] = [];
  /** The policy at the start. */
  readonly rules: FailoverRules;
  policy: FailoverRules | undefined;
  access: Access;
  primary: DaySite | undefined;
  /** Whether a rule at the pods of shop/cart in west refuses only the daemon. */
  refusesDaemon = false;
  /** Whether all pods of west time out. */
  isWestDown = false;
  /** Whether a ready pod does not listen at a port yet. */
  isStarting: (address: HostPort) => boolean = () => false;
  /** Whether the rules are checked. */
  isJudged = true;
  readonly isChecked: boolean;
  readonly #ports: readonly PodPort[];
  readonly #random: Random;
  readonly #network: Network;
  readonly #outputs: OutputReader;
  readonly #script = new Script();
  #contact: Contact = { verdict: "connected", sinceMs: 0 };
  #pauseEndMs = 0;
  /** Whether the addresses of west have changed since the last contact, so that their record is lost. */
  #isReaddressed = false;
  /** The pods of west at the last contact. */
  #received: DaySite["pods"] = new Map();

  /** @param isChecked whether the export of west allows handshakes */
  constructor(
    random: Random,
    rules: FailoverRules,
    isChecked: boolean,
    ports: readonly PodPort[] = [HTTP_PORT],
  ) {
    this.#ports = ports;
    this.east = new DaySite(EAST, 1, this.clock, ports);
    this.west = new DaySite(WEST, 2, this.clock, ports);
    this.sites = [this.east, this.west];
    this.access = { prefix: this.west.prefix };
    this.#outputs = new OutputReader(EAST, this.east.cluster.api);
    this.rules = rules;
    this.policy = rules;
    this.isChecked = isChecked;
    this.#random = random;
    this.#network = new Network(this.clock, random);
    this.#network.faults.add((address) => this.#resultAt(address));
  }

  get isConnected(): boolean {
    return this.#contact.verdict === "connected";
  }

  get #isPaused(): boolean {
    return this.clock.wall() < this.#pauseEndMs;
  }

  /** @param ageMs how long the exports exist before the daemons start */
  async begin(ageMs = 0): Promise<void> {
    const { east, west } = this;
    for (const { cluster } of this.sites) {
      cluster.serve(CART, false);
      await this.clock.advance(SECOND_MS); // East has the oldest export.
    }
    if (ageMs > 0) await this.clock.advance(ageMs);
    east.cluster.api.put("namespaces", { metadata: { name: "causeway-system" } });
    west.cluster.serve(BLOG, false);
    west.addToBlog([west.newAddress(), west.newAddress()]);
    if (!this.isChecked) west.annotate(HANDSHAKES_ANNOTATION, "off");
    east.cluster.api.put(CRDS, { metadata: { name: SERVICE_ENTRIES } });
    east.cluster.setRules(CART, this.rules);
    for (const name of ["cart", "basket"]) east.cluster.annotate(name, { [ATTACH_ANNOTATION]: "cart" });
    for (const site of this.sites) await this.restart(site);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const { daemon, cluster } of this.sites) {
      await daemon?.[Symbol.asyncDispose]();
      cluster.close();
    }
  }

  note(step: string): void {
    this.steps.push(`${Math.round(this.clock.now() / SECOND_MS)} s: ${step}`);
  }

  /** Lets time pass. Connected daemons exchange their logs each second. */
  async run(seconds: number, check: () => void = () => {}): Promise<void> {
    const [east, west] = [this.east.daemon!.gossip, this.west.daemon!.gossip];
    for (let left = seconds; left > 0; left -= 1) {
      this.#noteActions();
      await this.clock.advance(SECOND_MS / 2);
      if (this.isConnected) {
        east.receive(west.log);
        west.receive(east.log);
        this.#isReaddressed = false;
        this.#received = new Map(this.west.pods);
      }
      await this.clock.advance(SECOND_MS / 2);
      this.#noteReach();
      if (this.isJudged) check();
    }
  }

  async restart(site: DaySite): Promise<void> {
    this.note(`the daemon of ${site.id} starts`);
    if (site === this.east) this.#script.actions.push({ kind: "restart", atMs: this.clock.wall() });
    await site.daemon?.[Symbol.asyncDispose]();
    site.daemon = await SimulatedDaemon.start({
      member: memberRecord(site.id, {
        checkAddresses: [`${site.daemonAddress}:${CHECK_PORT}`],
        instanceUid: site.cluster.instanceUid,
      }),
      client: site.cluster.client,
      clock: this.clock,
      random: this.#random,
      ...(site === this.east && { hasIstio: true, keepsHistory: true, network: this.#network.options }),
    });
    // A new daemon has no state of a silent peer at first.
    if (this.isConnected) this.#setMembers();
  }

  setContact(verdict: Contact["verdict"]): void {
    this.note(`west is ${verdict}`);
    if (verdict !== this.#contact.verdict) this.#contact = { verdict, sinceMs: this.clock.wall() };
    this.#setMembers();
  }

  setAccess(access: Access): void {
    const { prefix, refused } = access;
    const { cluster } = this.east;
    this.note(`access to west: ${JSON.stringify(access)}`);
    this.#isReaddressed ||= prefix !== this.access.prefix;
    this.access = access;
    const [from, to] = [`${this.west.prefix}0.0/16`, `${prefix}0.0/16`];
    this.#editMember(this.west, {
      translatedRanges: from === to ? undefined : [{ from, to }],
      grants: {
        namespaces: refused === "namespace" ? ["blog"] : ["blog", "shop"],
        addresses: [refused === "addresses" ? "10.250.0.0/16" : to],
      },
    });
    const addresses = [{ type: "InternalIP", address: `${prefix}200.1` }];
    if (refused === "translation")
      cluster.api.put("nodes", { metadata: { name: "new" }, status: { addresses } });
    else cluster.api.remove("nodes", "new");
  }

  /** Runs `pause --for` in east, or `resume` for 0. */
  pause(seconds: number): void {
    this.note(`the checks are paused for ${seconds} s`);
    this.#pauseEndMs = this.clock.wall() + seconds * SECOND_MS;
    const pause = { expiresAt: new Date(this.#pauseEndMs).toISOString() };
    this.#editMember(this.east, { pause: seconds > 0 ? pause : undefined });
  }

  setWeight(site: DaySite, weight: number | undefined): void {
    this.note(`the weight of ${site.id} is ${weight ?? "removed"}`);
    site.weight = weight;
    this.#editMember(site, { weight });
  }

  /** Applies the policy of east, or deletes it. */
  setPolicy(policy: FailoverRules | undefined): void {
    this.note(`the policy is ${policy ? JSON.stringify(policy.tiers) : "deleted"}`);
    this.policy = policy;
    this.east.cluster.setRules(CART, policy);
  }

  /** Runs `promote --force` with both contexts, or `promote --clear`. */
  async promote(to: DaySite | undefined): Promise<void> {
    this.note(`the primary is ${to?.id ?? "cleared"}`);
    const plan = planAnnotations(
      CART,
      to?.id,
      new Map(this.sites.map(({ id, daemon }) => [id, daemon!.explain(CART)])),
    );
    this.sites.find(({ id }) => id === plan.holder)!.annotate(TERM_ANNOTATION, plan.value);
    await this.run(3);
    for (const site of this.sites)
      if (site.id === plan.consenting || plan.standbys.includes(site.id))
        site.annotate(TERM_ANNOTATION, to && "0");
    await this.run(3);
    this.primary = to;
  }

  /** Whether a client in east reaches a pod of the service that serves. */
  serves(address: string, service: ServiceName): boolean {
    const [site, prefix] = address.startsWith(this.access.prefix)
      ? [this.west, this.access.prefix]
      : [this.east, this.east.prefix];
    const own = address.replace(prefix, site.prefix);
    return service === BLOG ? site.blog.has(own) : (site.pods.get(own) ?? "unready") !== "unready";
  }

  /** Checks that each connection to the ClusterSet IP reaches a pod of shop/cart that serves. */
  checkNoLoss(): void {
    const reached = this.east.cluster.reached(CART, HTTP.name);
    assert.notEqual(reached.length, 0, "clients have an endpoint");
    assert.deepEqual(
      reached.filter((address) => !this.serves(address, CART)),
      [],
      "no connection is lost",
    );
  }

  /**
   * Judges the traffic. If the scene is stable, also compares the ongoing failovers with it.
   * @param more what only the caller knows about a cluster
   */
  async judge(more?: (site: DaySite) => Partial<Export>): Promise<Outputs> {
    const { truth, outputs } = await this.observe(more);
    if (!this.isJudged) return outputs;
    const violations = judge(truth, outputs);
    if (violations.length > 0) throw new JudgeError(violations);
    const scene = { clock: this.clock, service: CART };
    await checkFailovers(scene, this.east.daemon!.history!, this.#script, { truth, outputs });
    return outputs;
  }

  /** Must be called while all pods work, and all holds are over. */
  async judgeHistory(): Promise<void> {
    if (!this.isJudged) return;
    const { clock, east } = this;
    const restartMs = this.#script.actions.findLast(({ kind }) => kind === "restart")!.atMs;
    const problems = (await this.observe()).outputs.problems.map(({ code }) => code);
    const healed = clock.wall() - restartMs > INHERITED_MS ? { problems } : undefined;
    const expectations = { reactionMs: REACTION_MS, healed };
    await checkHistory({ clock, service: CART }, east.daemon!.history!, this.#script, expectations);
  }

  async observe(
    more: (site: DaySite) => Partial<Export> = () => ({}),
  ): Promise<{ truth: Truth; outputs: Outputs }> {
    for (const { cluster } of this.sites) if (cluster.failure !== undefined) throw cluster.failure;
    const truth: Truth = {
      service: CART,
      isHeadless: false,
      self: { cluster: EAST, ...PLACE },
      rules: this.policy,
      isPaused: this.#isPaused,
      isAlone: !this.isConnected,
      primaries: this.primary && [this.primary.id],
      exports: (this.access.refused ? [this.east] : this.sites).map((site) => ({
        ...this.#exportOf(site),
        ...more(site),
      })),
    };
    return { truth, outputs: await this.#outputs.read(this.east.daemon!) };
  }

  /** Changes fields of a ClusterSetMember in east. The value undefined removes a field. */
  #editMember({ id }: DaySite, changes: Parameters<typeof defined>[0]): void {
    const { cluster } = this.east;
    cluster.setMember(id, fields(defined({ ...fields(cluster.api.get(MEMBERS, id)?.spec), ...changes })));
  }

  #isDrained({ annotations }: DaySite): boolean {
    const drain = annotations.get(DRAIN_ANNOTATION);
    return drain === "true" || Date.parse(drain ?? "") > this.clock.wall();
  }

  #noteActions(): void {
    const clusters = new Map(this.sites.map((site) => [site.id, this.#factsOf(site)]));
    const policy = JSON.stringify(this.policy ?? "none");
    this.#script.update({ clusters, isPaused: this.#isPaused, policy }, this.clock.wall());
  }

  #factsOf(site: DaySite): ClusterFacts {
    const isWest = site === this.west;
    const refusing = site.ready.filter(
      (host) =>
        (isWest && (this.refusesDaemon || this.isWestDown)) ||
        site.refusedPorts.size > 0 ||
        this.#ports.some(({ targetPort }) => this.isStarting({ host, port: targetPort })),
    );
    const works = (address: string) =>
      site.pods.get(address) === "ready" &&
      !refusing.includes(address) &&
      !site.cluster.lackedPorts.has(address);
    const present = [...site.pods.keys()].filter((address) => site.pods.get(address) !== "terminating");
    return {
      isConnected: !isWest || this.#contact.verdict !== "unreachable",
      isExported: true,
      isGranted: !isWest || this.access.refused === undefined,
      isDrained: this.#isDrained(site),
      hasZeroWeight: site.weight === 0,
      working: present.filter(works),
      broken: present.filter((address) => !works(address)),
      refusing,
      term: site.annotations.get(TERM_ANNOTATION) ?? "",
      identity: isWest ? this.access.prefix : "",
    };
  }

  #noteReach(): void {
    const { cluster, prefix } = this.east;
    const clustersOf = (addresses: readonly string[]) =>
      addresses.map((address) => (address.startsWith(prefix) ? EAST : WEST));
    const reached = {
      import: clustersOf(cluster.reached(CART, HTTP.name)),
      cart: clustersOf(cluster.reachedAt("cart", HTTP.name)),
      basket: clustersOf(cluster.reachedAt("basket", HTTP.name)),
    };
    this.#script.observe(reached, this.clock.wall());
  }

  #exportOf(site: DaySite): Export {
    const isSilent = site === this.west && !this.isConnected;
    // Without a standby, clients have nothing better than the last known addresses.
    const faults = [{ kind: this.primary === site ? "unnoticed" : "stale" }] as const;
    const pods = Array.from(
      isSilent ? this.#received : site.pods,
      ([address, state]): Pod => ({
        address: this.#translate(address),
        ports: this.#ports
          .filter(({ name }) => name !== site.cluster.lackedPorts.get(address))
          .map(({ targetPort, ...port }) => ({ ...port, port: targetPort })),
        state,
        faults: site.pods.has(address) ? [] : faults,
      }),
    );
    const goneCount = pods.filter((pod) => pod.faults.length > 0).length;
    const hasFailed = site.refusedPorts.size > 0 || goneCount > maxLeftOut(this, pods.length);
    const mustLeave = isSilent && (!this.#isSeen(site) || this.#isReaddressed || hasFailed);
    return {
      cluster: site.id,
      ...PLACE,
      ports: this.#ports.map(({ targetPort: _targetPort, ...port }) => port),
      pods,
      mostPods: site.mostPods,
      isDrained: this.#isDrained(site),
      weight: site.weight,
      faults: [...(mustLeave ? faults : []), ...this.#listVisibleFaults(site)],
    };
  }

  /** Whether the results of the health check count for the pods of a cluster. */
  #isSeen(site: DaySite): boolean {
    return !this.#isPaused && (site === this.east || this.isChecked);
  }

  #listVisibleFaults(site: DaySite): readonly Fault[] {
    if (site === this.west && this.isWestDown) return [{ kind: "clusterDown" }];
    return this.#isSeen(site)
      ? Array.from(site.refusedPorts, (port) => ({ kind: "serviceFailed", port }))
      : [];
  }

  #translate(address: string): string {
    return address.startsWith(this.west.prefix)
      ? address.replace(this.west.prefix, this.access.prefix)
      : address;
  }

  #resultAt({ host, port }: HostPort): Result | undefined {
    const { east, west, access } = this;
    if (this.isStarting({ host, port })) return "refused";
    const name = this.#ports.find(({ targetPort }) => targetPort === port)?.name ?? "";
    if (host.startsWith(east.prefix))
      return east.pods.has(host) && east.refusedPorts.has(name) ? "refused" : undefined;
    if (!host.startsWith(access.prefix) || this.isWestDown) return "timedOut";
    const address = host.replace(access.prefix, west.prefix);
    if (west.pods.get(address) === "unready") return "refused";
    if ((this.refusesDaemon || west.refusedPorts.has(name)) && west.pods.has(address)) return "refused";
    const exists =
      west.pods.has(address) ||
      west.blog.has(address) ||
      (address === west.daemonAddress && this.isConnected);
    return exists ? undefined : "timedOut";
  }

  #setMembers(): void {
    for (const site of this.sites)
      site.daemon?.gossip.setMembers(
        this.sites.map((each) => memberView(each.id, each === site ? {} : this.#contact)),
        this.#contact.verdict === "unreachable",
      );
  }
}
