import type { PeerState } from "./member.ts";
import type { ServiceName } from "./names.ts";
import type { ProblemCode } from "./problems.ts";

/**
 * Whether pods of this cluster reach the pods of a peer.
 * - `working`: the peer's daemons respond at their pod addresses.
 * - `broken`: the path worked, and stopped working.
 * - `notVerified`: checks fail, but clients may not be affected: the path never worked, or real endpoints still respond.
 * - `checking`: there are too few results yet.
 * - `notChecked`: the check is off in one of the clusters, or does not apply.
 */
export type PathState = "working" | "broken" | "notVerified" | "checking" | "notChecked";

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

/** A failure that affects no client is not reported while the peer is disconnected: its daemons are then expected to be silent. */
export function pathProblemCode(
  { state, servicesInUse = 0 }: Pick<PathView, "state" | "servicesInUse">,
  peerState: PeerState,
): ProblemCode | undefined {
  if (state === "broken" && servicesInUse > 0) return "PathBroken";
  if (peerState !== "connected" && peerState !== "relayed") return undefined;
  if (state === "broken") return "UnusedPathBroken";
  return state === "notVerified" ? "PathNotVerified" : undefined;
}
