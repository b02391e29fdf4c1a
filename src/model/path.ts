import type { PeerState } from "./member.ts";
import type { ServiceName } from "./names.ts";
import type { ProblemCode } from "./problems.ts";

/**
 * Whether pods of this cluster reach the pods of a peer.
 * - `working`: the peer's daemons respond at their pod addresses. While gossip has no contact, its endpoints are enough.
 * - `broken`: the path worked, and stopped working.
 * - `notVerified`: checks fail, but clients may not be affected: the path never worked, or real endpoints still respond.
 * - `checking`: there are too few results yet.
 * - `notChecked`: the check is off in one of the clusters, or does not apply.
 */
export type PathState = "working" | "broken" | "notVerified" | "checking" | "notChecked";

/**
 * What the endpoints of a peer prove, whatever gossip concludes about its daemon.
 * - `responsive`: gossip has no contact with the peer, but its endpoints respond. It keeps its traffic.
 * - `unresponsive`: the endpoints that used to respond no longer do. The peer is demoted.
 */
export type PathEvidence = "responsive" | "unresponsive";

/** The conclusion in a ClusterSetMember. `worked`: the path works, or has worked and is broken without {@link PathEvidence}. */
export type StoredPath = "unknown" | "worked" | "unresponsive";

/** The last attempt to connect to one address. */
export interface PathAttempt {
  /** `IP:port`. */
  readonly address: string;
  /** The service that has this endpoint. Absent for a daemon. */
  readonly service?: ServiceName;
  /** Absent if the attempt succeeded. */
  readonly error?: string;
  /** Wall clock. */
  readonly atMs: number;
}

export interface PathView {
  readonly state: PathState;
  readonly message: string;
  readonly evidence?: PathEvidence;
  /** Number of services whose traffic from this cluster goes to the peer, entirely or in part. Absent if it is not checked. */
  readonly servicesInUse?: number;
  readonly tried: readonly PathAttempt[];
}

export const PATH_TEXTS: Readonly<Record<PathState, string>> = {
  working: "working",
  broken: "broken",
  notVerified: "not verified",
  checking: "checking",
  notChecked: "not checked",
};

export function notChecked(message: string): PathView {
  return { state: "notChecked", message, tried: [] };
}

/** A failure that affects no client is not reported while the peer is silent: `PeerSilent` reports that. */
export function pathProblemCode(
  { state, servicesInUse = 0 }: Pick<PathView, "state" | "servicesInUse">,
  peerState: PeerState,
): ProblemCode | undefined {
  if (state === "broken" && servicesInUse > 0) return "PathBroken";
  if (state === "broken" && peerState === "restarting") return "UnusedPathBroken";
  if (peerState !== "connected" && peerState !== "relayed") return undefined;
  if (state === "broken") return "UnusedPathBroken";
  return state === "notVerified" ? "PathNotVerified" : undefined;
}
