import { formatHostPort, type HostPort, parseHostPort } from "../model/host-port.ts";
import type { PeerState } from "../model/member.ts";
import type { ClusterId } from "../model/names.ts";
import type { PathAttempt, PathState, PathView } from "../model/path.ts";
import type { Outcome } from "./path-protocol.ts";
import type { RealEndpoint } from "./peer-services.ts";

/** Number of successive failures after which a daemon counts as silent. */
const FAILURES = 3;
/** Number of successive failures after which a path counts as broken if no endpoint can confirm it. */
const UNCONFIRMED_FAILURES = 6;

/** A pod of the peer's daemon. */
export interface DaemonTarget extends HostPort {
  /** Number of successive failures. */
  failures: number;
  /** Whether to check it without waiting for the peer's turn. */
  isDue: boolean;
  isBeingChecked: boolean;
  /** Monotonic time at which the last check started. */
  startedMs: number;
  last?: PathAttempt;
}

export interface EndpointTarget extends RealEndpoint {
  hasResponded: boolean;
  /** Absent if the endpoint has not been tried since it was chosen, or since the last change of state. */
  last?: PathAttempt | undefined;
}

/** The results of the path check for one peer, and the conclusion from them. It does no I/O. */
export class PeerPath {
  readonly cluster: ClusterId;
  daemons: readonly DaemonTarget[] = [];
  endpoints: readonly EndpointTarget[] = [];
  #peerState: PeerState = "unknown";
  #conclusion: Pick<PathView, "state" | "message">;
  #hasWorked: boolean;
  /** Whether endpoints admit the check. A NetworkPolicy of their service may not, and their failure is then no evidence. */
  #hasAnyEndpointResponded = false;
  /** Describes the silent daemons for which the endpoints were last tried. */
  #confirmedSilence = "";

  /** @param hasWorked whether the path worked before this process started */
  constructor(cluster: ClusterId, hasWorked: boolean) {
    this.cluster = cluster;
    this.#hasWorked = hasWorked;
    this.#conclusion = { state: "checking", message: `The first checks of ${cluster} are not complete` };
  }

  get state(): PathState {
    return this.#conclusion.state;
  }

  /** Whether the peer has announced a restart, and its daemons are gone. The rest of the cluster may be shutting down, too. */
  get mayBeShuttingDown(): boolean {
    return this.#peerState === "restarting" && this.daemons.every(isSilent);
  }

  view(servicesInUse: number): PathView {
    const tried = [...this.daemons, ...this.endpoints].flatMap(({ last }) => last ?? []);
    return { ...this.#conclusion, servicesInUse, tried };
  }

  /** @param addresses `IP:port` of the peer's daemons; at least one */
  setPeer(peerState: PeerState, addresses: readonly string[]): void {
    const wasDown = this.#peerState === "unreachable" || this.#peerState === "restarting";
    // Traffic returns together with the peer. The results from its outage must not report that traffic as failing.
    if (wasDown && isRunning(peerState) && this.state === "broken" && this.daemons.some(isSilent))
      this.#conclusion = { state: "checking", message: `${this.cluster} has returned, and is checked again` };
    const known = new Map(this.daemons.map((daemon) => [formatHostPort(daemon), daemon]));
    this.daemons = addresses.map((address) => known.get(address) ?? newDaemon(address));
    if (peerState !== this.#peerState) {
      // The published addresses can be outdated for some seconds after a peer has returned, so its failures count from here.
      for (const daemon of this.daemons.filter(isSilent))
        Object.assign(daemon, { failures: FAILURES, isDue: true });
    }
    this.#peerState = peerState;
  }

  recordDaemon(daemon: DaemonTarget, outcome: Outcome, wallMs: number): void {
    if (outcome.kind === "unknown") return;
    const isFailure = outcome.kind === "failed";
    // The cause of a new failure or a recovery usually affects the other daemons as well.
    if (isFailure !== daemon.failures > 0) for (const each of this.daemons) each.isDue = true;
    daemon.failures = isFailure ? daemon.failures + 1 : 0;
    daemon.isDue = isFailure && daemon.failures < UNCONFIRMED_FAILURES;
    daemon.last = attemptOf(daemon, outcome, wallMs);
    this.#hasWorked ||= !isFailure;
  }

  recordEndpoint(endpoint: EndpointTarget, outcome: Outcome, wallMs: number): void {
    if (outcome.kind === "unknown") return;
    endpoint.last = { ...attemptOf(endpoint, outcome, wallMs), service: endpoint.service };
    endpoint.hasResponded ||= outcome.kind === "responded";
    this.#hasAnyEndpointResponded ||= endpoint.hasResponded;
  }

  /** Updates the state. While results are missing, the previous state stays. */
  conclude(): void {
    if (this.daemons.some((daemon) => daemon.last === undefined || (hasFailed(daemon) && !isSilent(daemon))))
      return;
    const silent = this.daemons.filter(isSilent);
    const silence = silent.map((daemon) => `${formatHostPort(daemon)} ${this.#peerState}`).join();
    if (silence !== this.#confirmedSilence) for (const endpoint of this.endpoints) endpoint.last = undefined;
    this.#confirmedSilence = silence;
    const tried = this.endpoints.filter(({ last }) => last !== undefined);
    if (tried.length === 0 && this.endpoints.length > 0) return;
    if (silent.length === 0 && tried.length > 0) this.#hasAnyEndpointResponded = !tried.every(hasFailed);
    const state = this.#stateOf(silent, tried);
    this.#conclusion = { state, message: describe(this.cluster, state, this.daemons, tried) };
  }

  #stateOf(silent: readonly DaemonTarget[], tried: readonly EndpointTarget[]): PathState {
    const hasResponse = tried.some((endpoint) => !hasFailed(endpoint));
    const unchanged = this.state === "broken" ? "broken" : "notVerified";
    const hasLostEndpoint = tried.some((endpoint) => endpoint.hasResponded && hasFailed(endpoint));
    if (silent.length === 0) {
      if (hasResponse || tried.length === 0) return "working";
      return hasLostEndpoint ? unchanged : "notVerified";
    }
    if (!this.#hasWorked) return "notVerified";
    if (hasLostEndpoint) return "broken";
    if (hasResponse || silent.length < this.daemons.length) return "notVerified";
    if (tried.length > 0 && this.#hasAnyEndpointResponded) return "broken";
    // No endpoint can confirm the failure. Then only gossip can show that the daemons run and should respond.
    return isRunning(this.#peerState) && silent.every(({ failures }) => failures >= UNCONFIRMED_FAILURES)
      ? "broken"
      : unchanged;
  }
}

function newDaemon(address: string): DaemonTarget {
  return {
    ...parseHostPort(address)!,
    failures: 0,
    isDue: true,
    isBeingChecked: false,
    startedMs: -Infinity,
  };
}

function isRunning(peerState: PeerState): boolean {
  return peerState === "connected" || peerState === "relayed";
}

function isSilent({ failures }: DaemonTarget): boolean {
  return failures >= FAILURES;
}

export function hasFailed({ last }: DaemonTarget | EndpointTarget): boolean {
  return last?.error !== undefined;
}

function attemptOf(target: HostPort, outcome: Outcome, atMs: number): PathAttempt {
  return {
    address: formatHostPort(target),
    ...(outcome.kind === "failed" && { error: outcome.error }),
    atMs,
  };
}

function describe(
  cluster: ClusterId,
  state: PathState,
  daemons: readonly DaemonTarget[],
  endpoints: readonly EndpointTarget[],
): string {
  const all = [...daemons, ...endpoints];
  const results = all.map(({ last }) => {
    const { address, service, error = "responded" } = last!;
    return `${service === undefined ? "daemon" : `endpoint of ${service}`} at ${address}: ${error}`;
  });
  const pods = all.every(hasFailed) ? "the pods" : "some pods";
  const summary =
    state === "working"
      ? `Pods of this cluster reach the pods of ${cluster}`
      : state === "broken"
        ? `Pods of this cluster no longer reach ${pods} of ${cluster}`
        : `It is not verified that pods of this cluster reach the pods of ${cluster}`;
  return `${summary}. Tried: ${results.join("; ")}`;
}
