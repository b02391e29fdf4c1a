/** Finds a daemon that runs without Deployment causeway. `uninstall` cannot stop it, and it would create the imports again. */
import { DaemonError } from "../../../model/errors.ts";
import type { Lease } from "../../../setup/object-types.ts";
import { timeMs } from "../../../text/json.ts";
import { listText } from "../../../text/printable.ts";
import type { DaemonClient } from "../../common/daemon-client.ts";
import { findReplicas, LEASE_NAME, type Replica } from "../../common/replicas.ts";
import type { Session } from "../../common/session.ts";

/** Time for the garbage collector to delete the pods of a Deployment that was deleted just before the command. */
const GARBAGE_COLLECTION_MS = 5_000;
const OVERLOOKED = "a daemon that still runs may be overlooked";

/** @returns the evidence that a daemon runs, such as `replica east-0 answers`; undefined if there is none */
export async function findRunningDaemon(session: Session, daemon: DaemonClient): Promise<string | undefined> {
  const { kubectl, namespace } = daemon;
  const replicas = await session.waitFor(
    async () => (await kubectl.api.unlessForbidden(findReplicas(kubectl, namespace), OVERLOOKED)) ?? [],
    (found) => (found.some(isStayingPod) ? "the deletion of the daemon's pods" : undefined),
    Math.min(session.options.waitTimeoutMs, GARBAGE_COLLECTION_MS),
  );
  const pods = replicas.filter(isStayingPod).map(({ name }) => name);
  if (pods.length > 0) return `it has the pods ${listText(pods)}`;
  for (const replica of replicas.filter(({ origin }) => origin !== undefined))
    if (await isAnswering(daemon, replica)) return `replica ${replica.name} answers`;
  const isEnding = replicas.some(({ isTerminating }) => isTerminating);
  const holder = await findRenewingHolder(session, daemon, isEnding);
  return holder && `${holder} renews Lease ${LEASE_NAME}`;
}

function isStayingPod({ origin, isTerminating }: Replica): boolean {
  return origin === undefined && !isTerminating;
}

async function isAnswering(daemon: DaemonClient, replica: Replica): Promise<boolean> {
  try {
    await daemon.getFrom(replica, "/status?detailsFor="); // Unlike `status`, this accepts a daemon of any version.
    return true;
  } catch (error) {
    if (error instanceof DaemonError) return false;
    throw error;
  }
}

/**
 * Finds a daemon by its Lease, even if it has other labels or runs outside the cluster. Only a renewal counts, because the Lease
 * still names a daemon that was killed.
 * @param isEnding whether pods are being deleted. They may renew the Lease until they end, so a renewal does not end the wait.
 */
async function findRenewingHolder(
  session: Session,
  { kubectl: { api }, namespace }: DaemonClient,
  isEnding: boolean,
): Promise<string | undefined> {
  const readHeld = async () => {
    const lease = await api.unlessForbidden(api.get("Lease", LEASE_NAME, namespace), OVERLOOKED);
    return lease && isHeld(lease) ? lease.spec : undefined;
  };
  const first = await readHeld();
  if (first === undefined) return undefined;
  const last = await session.waitFor(readHeld, (held) =>
    held && (isEnding || held.renewTime === first.renewTime) ? "the daemon's Lease to expire" : undefined,
  );
  return last?.renewTime === first.renewTime ? undefined : last?.holderIdentity;
}

function isHeld({ spec = {} }: Lease): boolean {
  const { holderIdentity = "", renewTime, leaseDurationSeconds = 0 } = spec;
  return holderIdentity !== "" && (timeMs(renewTime) ?? 0) + leaseDurationSeconds * 1_000 > Date.now();
}
