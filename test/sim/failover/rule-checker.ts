import assert from "node:assert/strict";
import type { ImportedService } from "../../../src/model/imported-service.ts";
import type { ClusterId, ServiceName } from "../../../src/model/names.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import { fields } from "../../../src/text/json.ts";
import type { AttachedServices } from "./attached.ts";
import { ipv6Twin } from "./cluster.ts";
import type { SimulatedDaemon } from "./daemon.ts";
import { checkApproachesChosen, checkReadsChosen, chosenIn } from "./data-plane.ts";
import { checkDownNodesAvoided, checkOwnMarks } from "./dead-nodes.ts";
import { DnsClient } from "./dns-client.ts";
import {
  checkAgreement,
  checkLoads,
  checkNames,
  checkSameResult,
  checkSlices,
  expectedAt,
  hasReady,
  hasReserve,
  hasTrusted,
  isReady,
  listedIn,
  survivesRestart,
} from "./rules.ts";
import {
  CART,
  DB,
  EAST,
  EXPIRE_MS,
  OTHERS,
  PORTS,
  type Scene,
  SECOND_MS,
  SERVICES,
  SETTLE_MS,
  UNKNOWN_MS,
  WRITTEN_MS,
} from "./scene.ts";

/** After this time without a write, the daemon and Kubernetes have completed a change. */
const COMPLETED_MS = 900;
/** Maximum delay until a refused write is retried. */
const RETRIED_MS = 50 * SECOND_MS;

/** Checks that the daemon writes what it has selected, in a safe order: after each write, and whenever `check` is called. */
export class RuleChecker {
  readonly #scene: Scene;
  readonly #attached: AttachedServices;
  readonly #clients = [new DnsClient(), new DnsClient()];
  #busyMs = Number.NEGATIVE_INFINITY;
  #address: string | undefined;
  /** The imported service `cart` at the last time when all its objects were written. */
  #cartWithReserve: ImportedService | undefined;

  constructor(scene: Scene, attached: AttachedServices) {
    this.#scene = scene;
    this.#attached = attached;
    scene.cluster.onWrite = () => this.#checkWrite();
  }

  /** Must be called when another cluster, a policy or an annotation changes. */
  forgetReserve(): void {
    this.#cartWithReserve = undefined;
    this.#attached.forgetReserve();
  }

  /**
   * Checks the rules that hold at any time, and the others if the daemon has had the time to write everything.
   * @returns whether it has had that time
   */
  async check(): Promise<boolean> {
    if (this.#scene.cluster.failure !== undefined) throw this.#scene.cluster.failure;
    // On these data planes, a reserve may need the daemon.
    if (this.#scene.dataPlane === "kube-router" || this.#scene.dataPlane === "ovn-kubernetes")
      this.forgetReserve();
    this.#checkReserve();
    this.#attached.check(
      this.#scene.daemon?.pipeline.store.statesOf(CART).find(({ cluster }) => cluster === EAST),
    );
    this.#checkClients();
    const daemon = this.#scene.daemon;
    if (daemon === undefined) return false;
    await daemon.settled();
    const before = daemon.table;
    daemon.pipeline.resolver.enqueueAll();
    await daemon.settled();
    for (const service of SERVICES) {
      const imported = daemon.table.get(service) ?? assert.fail(`${service} is gone`);
      checkSameResult(before.get(service)!, imported);
      checkLoads(imported);
      checkDownNodesAvoided(imported);
      checkAgreement(imported, daemon.pipeline.store.statesOf(service), OTHERS);
      if (service === DB) checkNames(imported);
      else checkSlices(imported);
    }
    if (this.#scene.isBusy) this.#busyMs = this.#scene.clock.now();
    await this.#checkBesideWebhook(daemon);
    const settledAtMs = Math.max(this.#scene.disturbedMs + SETTLE_MS, this.#busyMs + RETRIED_MS);
    if (this.#scene.clock.now() < settledAtMs || this.#scene.isApiDown) return false;
    if (!this.#isUpToDate(daemon)) await this.#scene.clock.advance(WRITTEN_MS); // An expired timer may have caused a write.
    this.#checkSettled(daemon);
    return true;
  }

  /** Checks that no endpoint waits for a write of the Service, except the removal of ready pods that its selector finds. */
  async #checkBesideWebhook(daemon: SimulatedDaemon): Promise<void> {
    const { hasHangingWebhook, isApiDown, clock, disturbedMs, cluster } = this.#scene;
    if (!hasHangingWebhook || isApiDown || clock.now() < disturbedMs + SETTLE_MS) return;
    const cart = daemon.table.get(CART)!;
    await clock.advance(WRITTEN_MS);
    if (daemon.table.get(CART) !== cart) return;
    const pods = fields(cluster.derivedOf(CART)?.spec).selector ? cluster.podsOf(CART) : [];
    const selected = pods.flatMap((pod) => (pod.ready ? [pod.address, ipv6Twin(pod).address] : []));
    const excused = new Set(selected).difference(chosenIn(cart));
    checkReadsChosen(cart, cluster.readyBackends(CART), (address) => !excused.has(address));
  }

  /**
   * Checks that a restart without other changes neither changes DNS answers nor writes anything.
   * @param hasDefaults whether admission adds defaults to the derived Service, which a new daemon learns by one write
   */
  async checkRestart(hasDefaults: boolean): Promise<void> {
    const daemon = this.#scene.daemon ?? assert.fail("no daemon runs");
    const isComparable = () =>
      OTHERS.every((cluster) => this.#scene.probeResultsOf(cluster).path === undefined) &&
      SERVICES.every((service) => survivesRestart(daemon.table.get(service)));
    if (!isComparable()) return;
    // Some writes follow seconds after a change. Wait for them, so that they do not count as writes of the restart.
    if (this.#scene.cluster.sinceLastWriteMs < SETTLE_MS / 2) await this.#scene.clock.advance(SETTLE_MS);
    if (!isComparable()) return; // A cluster may have expired during the wait.
    const before = listAnswers(daemon);
    const drains = this.#countDrains();
    const { writes } = this.#scene.cluster;
    const isSuspended = this.#scene.cluster.isSelectorSuspended(CART);
    this.#scene.steps.push("restart without other changes");
    await this.#scene.stop();
    await this.#scene.start((next) =>
      assert.deepEqual(listAnswers(next), before, "a restart changes no DNS answer"),
    );
    await this.#scene.clock.advance(SETTLE_MS);
    const hasDrainEnded = this.#countDrains() < drains;
    if (isSuspended || hasDrainEnded) return;
    assert.equal(this.#scene.cluster.writes, writes + Number(hasDefaults), "a restart writes nothing");
  }

  #countDrains(): number {
    return [EAST, ...OTHERS].filter((cluster) => this.#scene.memberPolicyOf(cluster).duty).length;
  }

  /**
   * Called before a write. The returned function checks that the write leads towards the chosen endpoints, and has not
   * removed the last endpoint of a port while another endpoint is ready.
   */
  #checkWrite(): () => void {
    const reached = PORTS.map(({ name }) => this.#scene.cluster.reached(CART, name));
    const read = this.#scene.cluster.readyBackends(CART);
    return () => {
      const imported = this.#scene.daemon?.table.get(CART);
      this.#scene.cluster.checkSlicesByName(CART);
      if (imported !== undefined && this.#hasCurrentPods(imported))
        checkApproachesChosen(
          imported,
          read,
          this.#scene.cluster.readyBackends(CART),
          this.#scene.cluster.backendsInUse(CART),
        );
      this.#checkCompleted().catch((cause: unknown) => {
        this.#scene.cluster.failure ??= cause;
      });
      PORTS.forEach(({ name }, at) => {
        const before = reached[at]!;
        if (imported === undefined || before.length === 0 || !this.#hasCurrentPods(imported)) return;
        const isLeft = this.#scene.cluster.reached(CART, name).length > 0;
        // While the API server refuses the slices of a cluster, a write may remove endpoints that are not ready.
        if (this.#scene.refused !== undefined && !before.some((address) => isReady(imported, address)))
          return;
        assert.ok(
          isLeft || !hasReady(imported, name),
          `a write left no endpoint for ${name}: before ${before.join()}`,
        );
      });
    };
  }

  /** If a write was the last one of a change, checks that the data plane reads exactly the chosen endpoints. */
  async #checkCompleted(): Promise<void> {
    const daemon = this.#scene.daemon;
    const imported = daemon?.table.get(CART);
    const writtenMs = this.#scene.clock.now();
    await this.#scene.clock.sleep(COMPLETED_MS);
    const isFaulty = this.#scene.isApiDown || this.#scene.isBusy || writtenMs < this.#busyMs + RETRIED_MS;
    const isChanged = this.#scene.disturbedMs > writtenMs || this.#scene.daemon?.table.get(CART) !== imported;
    if (
      imported === undefined ||
      isFaulty ||
      isChanged ||
      this.#scene.cluster.sinceLastWriteMs < COMPLETED_MS
    )
      return;
    if (this.#hasCurrentPods(imported)) checkReadsChosen(imported, this.#scene.cluster.readyBackends(CART));
  }

  /** Whether the daemon has received the current state of the pods of this cluster. */
  #hasCurrentPods({ clusters }: ImportedService): boolean {
    const known = clusters.find(({ own }) => own)?.endpoints.map(({ endpoint }) => endpoint) ?? [];
    const readyOf = (pods: readonly Endpoint[]) =>
      pods.flatMap(({ address, family, ready }) => (ready && family === "IPv4" ? [address] : [])).join();
    return (
      readyOf(known) ===
      readyOf([...this.#scene.cluster.podsOf(CART), ...this.#scene.cluster.machinesOf(CART)])
    );
  }

  /** Checks that kube-proxy already has reserve endpoints for the case that all pods of this cluster fail. */
  #checkReserve(): void {
    const prepared = this.#cartWithReserve;
    for (const { name } of PORTS) {
      if (prepared === undefined || !hasReserve(prepared, name)) continue;
      assert.ok(this.#scene.cluster.reached(CART, name).length > 0, `no reserve for port ${name}`);
    }
  }

  /**
   * Checks that clients of the headless service do not use an unreachable cluster if another one is ready. Clients may still use
   * addresses from their DNS caches until these expire.
   */
  #checkClients(): void {
    const db = this.#scene.daemon?.table.get(DB);
    const used = this.#clients.map((client) =>
      client.addresses(this.#scene.clock.now(), () => db && listedIn(db)),
    );
    // A restarted daemon needs `UNKNOWN_MS` to mark clusters as unreachable again.
    const lastChangeMs = Math.max(this.#scene.disturbedMs, this.#scene.startedMs + UNKNOWN_MS);
    const isSettled = this.#scene.clock.now() - lastChangeMs >= SETTLE_MS;
    if (!isSettled || db === undefined || !hasTrusted(db)) return;
    const silent = db.clusters.flatMap(({ cluster, eligibility }) =>
      eligibility?.kind === "unreachable" || eligibility?.kind === "expired" ? [cluster] : [],
    );
    const lost = new Set(
      silent.flatMap((cluster) => this.#scene.endpointsOf(DB, cluster)).map(({ address }) => address),
    );
    for (const addresses of used) {
      assert.ok(addresses.length > 0, "a headless name has addresses");
      assert.ok(!addresses.some((address) => lost.has(address)), "no client uses an unreachable cluster");
    }
  }

  #isUpToDate({ table }: SimulatedDaemon): boolean {
    const cart = table.get(CART);
    return PORTS.every(
      ({ name }) => cart && this.#scene.cluster.reached(CART, name).join() === expectedAt(cart, name).join(),
    );
  }

  /** Checks the rules that apply after the daemon has written everything. */
  #checkSettled(daemon: SimulatedDaemon): void {
    const cart = daemon.table.get(CART) ?? assert.fail();
    const [address] = cart.ips;
    this.#address ??= address;
    assert.equal(address, this.#address, "the ClusterSet IP does not change");
    for (const { name } of PORTS)
      assert.deepEqual(
        this.#scene.cluster.reached(CART, name),
        expectedAt(cart, name),
        `kube-proxy has the expected endpoints for port ${name}`,
      );
    checkReadsChosen(cart, this.#scene.cluster.readyBackends(CART));
    assert.equal(
      daemon.kubernetes.reports.importFacts(cart).drainedInUse,
      undefined,
      "each drain is reported as done",
    );
    checkOwnMarks(cart, this.#scene.downNodesOf(EAST));
    this.#scene.cluster.checkCilium(CART);
    const { imports, attached } = daemon.kubernetes.controllers!;
    for (const { sliceCheck } of [imports, attached])
      assert.deepEqual(sliceCheck.warnings(), [], "the check of slices agrees with the model of kube-proxy");
    this.#cartWithReserve = cart;
    this.#attached.checkSettled(cart);
    const hints = this.#scene.cluster.hintsOf(CART);
    assert.ok(
      hints.every((count) => count > 0) || hints.every((count) => count === 0),
      "either all ready endpoints have hints, or none",
    );
    for (const service of SERVICES) for (const cluster of OTHERS) this.#checkKept(daemon, service, cluster);
  }

  /** Checks that endpoints of an unreachable cluster are not removed before they expire. */
  #checkKept(daemon: SimulatedDaemon, service: ServiceName, cluster: ClusterId): void {
    const sinceMs = this.#scene.unreachableSinceMs(cluster);
    if (sinceMs !== undefined && this.#scene.clock.wall() - sinceMs >= EXPIRE_MS) return;
    const written = this.#scene.cluster.addressesOf(service, cluster);
    const seen = daemon.table.get(service)?.clusters.find((each) => each.cluster === cluster);
    const addresses =
      seen?.endpoints.flatMap(({ endpoint: { family, address } }) => (family === "IPv4" ? address : [])) ??
      [];
    assert.deepEqual(
      addresses.filter((address) => !written.has(address)),
      [],
      `endpoints of ${cluster} were removed before they expired`,
    );
  }
}

function listAnswers({ table }: SimulatedDaemon): readonly string[] {
  return SERVICES.map((service) => {
    const imported = table.get(service);
    return `${service}: ${(service === CART ? imported?.ips : imported && listedIn(imported))?.join()}`;
  });
}
