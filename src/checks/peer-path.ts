import type { PeerState } from "../model/member.ts";
import type { ClusterId } from "../model/names.ts";
import { formatHostPort, parseHostPort } from "../model/network/host-port.ts";
import type { PathAttempt, PathEvidence, PathState, PathView, StoredPath } from "../model/path.ts";
import { EndpointTarget, isPending, isResponding, isSilent, recheck, Target } from "./targets.ts";

/** How long daemons must be silent before a working path is reported as not verified. A pause or a rollout is shorter. */
const BRIEF_SILENCE_MS = 4_000;
/** How long daemons must be silent before a path counts as broken, if no endpoint can confirm it. */
const UNCONFIRMED_SILENCE_MS = 8_000;

interface PeerPathOptions {
  readonly cluster: ClusterId;
  /** Whether the results may move traffic. If not, there is never any {@link PeerPath.evidence}. */
  readonly movesTraffic: boolean;
  /** The conclusion that the leader has stored, possibly before this process started. */
  readonly stored: () => StoredPath;
}

/** The results of the path check for one peer, and the conclusions from them. It does no I/O. All times are monotonic. */
export class PeerPath {
  readonly cluster: ClusterId;
  /** Empty while the addresses of the peer's daemons are not known. */
  daemons: readonly Target[] = [];
  endpoints: readonly EndpointTarget[] = [];
  peerState: PeerState = "connected";
  /** Since when gossip has no contact with the peer. Undefined while it has. */
  downSinceMs: number | undefined;
  evidence: PathEvidence | undefined;
  readonly #options: PeerPathOptions;
  #conclusion: Pick<PathView, "state" | "message">;
  #hasWorked: boolean;
  /** Whether endpoints admit the check. A NetworkPolicy of their service may not, and their failure is then no evidence. */
  #hasAnyEndpointResponded = false;
  /** Describes the silent daemons for which the endpoints were last tried. */
  #silence = { daemons: "", sinceMs: 0 };

  constructor(options: PeerPathOptions) {
    const { cluster, movesTraffic, stored } = options;
    this.cluster = cluster;
    this.#options = options;
    this.#hasWorked = stored() !== "unknown";
    if (movesTraffic && stored() === "unresponsive") this.evidence = "unresponsive";
    this.#conclusion = { state: "checking", message: `The first checks of ${cluster} are not complete` };
  }

  get state(): PathState {
    return this.#conclusion.state;
  }

  /** Whether only a new result can change the conclusions, and not the passing of time. */
  get isAtRest(): boolean {
    return this.state === "working" && this.downSinceMs === undefined && this.#silence.daemons === "";
  }

  view(servicesInUse: number): PathView {
    const tried = [...this.daemons, ...this.endpoints].flatMap((each) => attemptOf(each) ?? []);
    return { ...this.#conclusion, ...(this.evidence && { evidence: this.evidence }), servicesInUse, tried };
  }

  /** @param addresses `IP:port` of the peer's daemons */
  setPeer(peerState: PeerState, addresses: readonly string[], nowMs: number): void {
    const known = new Map(this.daemons.map((daemon) => [formatHostPort(daemon), daemon]));
    this.daemons = addresses.map((address) => known.get(address) ?? new Target(parseHostPort(address)!));
    this.peerState = peerState;
    if (peerState !== "connected" && peerState !== "relayed") this.#lostContact(nowMs);
    else if (this.downSinceMs !== undefined) this.#regainedContact();
  }

  /** The cause of a failure or a recovery usually affects the other targets as well, so these are tried at once. */
  recheckAfterMiss(nowMs: number): void {
    for (const targets of [this.daemons, this.endpoints])
      if (targets.some((each) => each.isInDoubt(nowMs))) recheck(targets.filter(isResponding));
  }

  recheckAfterRecovery(target: Target): void {
    recheck((target instanceof EndpointTarget ? this.endpoints : this.daemons).filter(isSilent));
  }

  /**
   * Updates the state and the evidence. While results are missing, the previous ones stay.
   * @param isWatched whether the endpoints are tried regularly, so that their failure would be noticed
   */
  conclude(nowMs: number, isWatched: boolean): void {
    this.#hasWorked ||= this.daemons.some(isResponding);
    this.#hasAnyEndpointResponded ||= this.endpoints.some(isResponding);
    if (!this.daemons.some(isPending)) this.#confirmSilence(nowMs);
    for (const each of this.endpoints)
      each.isBlocked = !isResponding(each) && (each.isBlocked || this.#refusesCheck(each));
    if (this.#options.movesTraffic) {
      const isUnresponsive = this.#isUnresponsive();
      if (this.evidence === "unresponsive" && !isUnresponsive) this.#startOver();
      const isResponsive = isWatched && this.#isResponsive();
      this.evidence = isUnresponsive ? "unresponsive" : isResponsive ? "responsive" : undefined;
    }
    this.#updateState(nowMs - this.#silence.sinceMs);
  }

  #lostContact(nowMs: number): void {
    // Only a response from now on shows that the pods have outlived their daemon.
    if (this.downSinceMs === undefined && this.#options.movesTraffic) recheck(this.endpoints);
    this.downSinceMs ??= nowMs;
  }

  #regainedContact(): void {
    this.downSinceMs = undefined;
    if (this.evidence === "responsive") this.evidence = undefined;
    this.#startOver();
  }

  /** Called when traffic returns to the peer. The results from its outage must not report that traffic as failing. */
  #startOver(): void {
    if (this.state === "broken")
      this.#conclusion = { state: "checking", message: `${this.cluster} has returned, and is checked again` };
    recheck([...this.daemons, ...this.endpoints].filter(isSilent));
  }

  /** Has the endpoints tried again when the silent daemons change, or the state of their cluster. */
  #confirmSilence(nowMs: number): void {
    const silent = this.daemons.filter(isSilent);
    const daemons = silent.map((daemon) => `${formatHostPort(daemon)} ${this.peerState}`).join();
    if (daemons === this.#silence.daemons) return;
    this.#silence = { daemons, sinceMs: nowMs };
    recheck(this.endpoints);
  }

  /** Whether an endpoint is silent although its cluster runs. If it has responded before, the path must be known to work, too. */
  #refusesCheck(endpoint: EndpointTarget): boolean {
    if (!isSilent(endpoint) || this.downSinceMs !== undefined) return false;
    const isLater = ({ last }: Target) => last!.error === undefined && last!.atMs > endpoint.last!.atMs;
    return !endpoint.hasResponded || (this.daemons.every(isResponding) && this.daemons.some(isLater));
  }

  /** Only an endpoint that has responded before is a witness: a NetworkPolicy may refuse the daemon, and admit the clients. */
  #isUnresponsive(): boolean {
    const { daemons, endpoints, peerState } = this;
    // A daemon that is shutting down still responds for some seconds, but no longer withdraws endpoints.
    const activeDaemons = peerState === "restarting" ? [] : daemons;
    if ([...activeDaemons, ...endpoints].some(isResponding)) return false;
    // The silence of connected daemons is no evidence if their port has always been blocked.
    if (this.downSinceMs === undefined && !this.#hasWorked) return false;
    if (this.evidence === "unresponsive") return true;
    // For a suspected peer, gossip is about to decide, and its decision respects `onIsolation: Freeze`.
    if (peerState === "suspect" || !activeDaemons.every(isSilent)) return false;
    const witnesses = endpoints.filter(({ hasResponded, isBlocked }) => hasResponded && !isBlocked);
    if (witnesses.length > 0) return witnesses.every(isSilent);
    // This replica has started during the outage, and relies on the witnesses of the leader.
    const isAllSilent = endpoints.length > 0 && [...daemons, ...endpoints].every(isSilent);
    return isAllSilent && this.#options.stored() === "unresponsive";
  }

  /** All endpoints must respond: a cluster without a daemon cannot withdraw those that have failed. */
  #isResponsive(): boolean {
    const endpoints = this.endpoints.filter(({ isBlocked }) => !isBlocked);
    if (endpoints.length === 0 || endpoints.some(isSilent)) return false;
    return this.evidence === "responsive" || endpoints.every(isResponding);
  }

  #updateState(silentForMs: number): void {
    const { daemons, endpoints } = this;
    const tried = endpoints.filter((each) => !isPending(each));
    const isIncomplete =
      daemons.length === 0 ||
      daemons.some(isPending) ||
      endpoints.some((each) => isPending(each) && (each.hasResponded || tried.length === 0));
    if (isIncomplete && (this.evidence !== "unresponsive" || this.state === "checking")) return;
    const hasSilentDaemon = daemons.some(isSilent);
    if (!hasSilentDaemon && tried.length > 0) this.#hasAnyEndpointResponded = tried.some(isResponding);
    const state = this.#stateOf(tried, silentForMs);
    if (
      state === "notVerified" &&
      this.state === "working" &&
      hasSilentDaemon &&
      silentForMs < BRIEF_SILENCE_MS
    )
      return;
    this.#conclusion = { state, message: describe(this.cluster, state, [...daemons, ...endpoints]) };
  }

  #stateOf(tried: readonly EndpointTarget[], silentForMs: number): PathState {
    if (this.evidence !== undefined) return this.evidence === "responsive" ? "working" : "broken";
    const hasResponse = tried.some(isResponding);
    const unchanged = this.state === "broken" ? "broken" : "notVerified";
    const hasLostEndpoint = tried.some((endpoint) => endpoint.hasResponded && isSilent(endpoint));
    if (!this.daemons.some(isSilent)) {
      if (hasResponse || tried.length === 0) return "working";
      return hasLostEndpoint ? unchanged : "notVerified";
    }
    if (!this.#hasWorked) return "notVerified";
    if (hasLostEndpoint) return "broken";
    if (hasResponse || this.daemons.some(isResponding)) return "notVerified";
    if (tried.length > 0 && this.#hasAnyEndpointResponded) return "broken";
    // No endpoint can confirm the failure. Then only gossip can show that the daemons run and should respond.
    return this.downSinceMs === undefined && silentForMs >= UNCONFIRMED_SILENCE_MS ? "broken" : unchanged;
  }
}

function attemptOf(target: Target): PathAttempt | undefined {
  const { last } = target;
  return last && target instanceof EndpointTarget ? { ...last, service: target.service } : last;
}

function describe(cluster: ClusterId, state: PathState, targets: readonly Target[]): string {
  const attempts = targets.flatMap((each) => attemptOf(each) ?? []);
  const results = attempts.map(
    ({ address, service, error = "responded" }) =>
      `${service === undefined ? "daemon" : `endpoint of ${service}`} at ${address}: ${error}`,
  );
  const pods = targets.some(isResponding) ? "some pods" : "the pods";
  const summary =
    state === "working"
      ? `Pods of this cluster reach the pods of ${cluster}`
      : state === "broken"
        ? `Pods of this cluster no longer reach ${pods} of ${cluster}`
        : `It is not verified that pods of this cluster reach the pods of ${cluster}`;
  return `${summary}. Tried: ${results.join("; ")}`;
}
