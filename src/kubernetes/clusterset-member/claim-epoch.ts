import { randomBytes } from "node:crypto";
import { DaemonError } from "../../model/errors.ts";
import type { HeadMark } from "../../model/member.ts";
import type { ClusterId } from "../../model/names.ts";
import { VERSION_END } from "../../model/record.ts";
import type { JsonObject } from "../../text/json.ts";
import { fields, text, textOrNone } from "../../text/json.ts";
import type { RetainedObjects } from "../crd-removal/retained-objects.ts";
import { timestamp } from "../objects/conditions.ts";
import { decodeClusterSetMember } from "../objects/decode.ts";
import { CLUSTERSET_MEMBERS, objectPath, resourceName } from "../objects/resources.ts";
import type { ClusterSetMemberObject } from "../objects/types.ts";
import type { ApiContext } from "../reconcile/controller-context.ts";
import type { WriteResult } from "../reconcile/write-result.ts";
import { memberToCreate } from "./member-status.ts";
import { headJson, readHead, uint64 } from "./stored-head.ts";

export type EpochClaim =
  | {
      readonly kind: "claimed";
      readonly epoch: bigint;
      /** Random bytes in hexadecimal. */
      readonly nonce: string;
      /** Position of the log (`status.head` of the ClusterSetMember) before this claim. */
      readonly previous?: HeadMark;
    }
  /** The CRD of ClusterSetMember is not installed: try again later. */
  | { readonly kind: "absent"; readonly message: string }
  /** This cluster cannot join until an admin resolves the conflict. */
  | {
      readonly kind: "refused";
      readonly reason: "DuplicateClusterId" | "ClusterIdChanged";
      readonly message: string;
    };

/** Maximum number of attempts. An attempt fails if another client changes the object at the same time. */
const MAX_ATTEMPTS = 10;
const NONCE_BYTES = 16;

/**
 * Claims the next epoch (generation number) of this cluster's log, by compare-and-swap on its ClusterSetMember. Peers then refuse
 * updates with a lower epoch, for example from a daemon that was restored from a backup.
 * @param retained provides the former spec, if the ClusterSetMember was deleted with its CRD
 * @param atLeast minimum epoch to claim: another cluster may have seen a higher epoch than the stored one
 * @throws DaemonError API_UNAVAILABLE if the API server does not respond, API_REFUSED if it rejects the write
 */
export async function claimEpoch(
  context: ApiContext,
  retained: RetainedObjects<ClusterSetMemberObject>,
  atLeast: bigint,
  signal?: AbortSignal,
): Promise<EpochClaim> {
  const { cluster, writer, local } = context;
  const { instanceUid } = local;
  if (instanceUid === undefined)
    throw new DaemonError(
      "API_UNAVAILABLE",
      "Cannot claim an epoch: the namespace kube-system was not read yet",
    );
  const refusal = checkOtherIds(context, instanceUid);
  if (refusal !== undefined) return refusal;
  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const found = await readOrCreateOwn(context, retained, signal);
    if (found === undefined) continue;
    if (found.kind !== "member") return found;
    const { member } = found;
    const duplicate = checkInstance(cluster, instanceUid, member);
    if (duplicate !== undefined) return duplicate;
    const previous = readHead(member.status.head);
    const epoch = nextEpoch(previous, uint64(member.spec.minEpoch), atLeast);
    if (epoch >= VERSION_END) throw epochTooHigh(cluster, epoch);
    const nonce = randomBytes(NONCE_BYTES).toString("hex");
    const status = claimedStatus(context, instanceUid, member, { epoch, nonce, seq: 0n, beacon: 0n });
    const { name, labels, annotations } = member.meta;
    const object = { metadata: { name, labels, annotations }, spec: member.spec, status };
    const result = await writer.replaceStatus(CLUSTERSET_MEMBERS, object, member.meta, signal);
    if (result.kind === "written") return { kind: "claimed", epoch, nonce, ...(previous && { previous }) };
    if (result.kind !== "conflict" && result.kind !== "gone") throw cannotWrite(cluster, result);
  }
  throw new DaemonError(
    "API_UNAVAILABLE",
    `Cannot claim an epoch on ClusterSetMember ${cluster}: it changed during each of ${MAX_ATTEMPTS} attempts`,
  );
}

function nextEpoch(previous: HeadMark | undefined, minEpoch: bigint | undefined, atLeast: bigint): bigint {
  const candidates = [(previous?.epoch ?? 0n) + 1n, minEpoch ?? 1n, atLeast];
  return candidates.reduce((highest, epoch) => (epoch > highest ? epoch : highest));
}

function epochTooHigh(cluster: ClusterId, epoch: bigint): DaemonError {
  return new DaemonError(
    "API_REFUSED",
    `Cannot claim epoch ${epoch}: it must be below ${VERSION_END}. Check spec.minEpoch of ClusterSetMember ${cluster}`,
  );
}

interface OwnMember {
  readonly kind: "member";
  readonly member: ClusterSetMemberObject;
}

/** @returns undefined if another client created the object at the same time */
async function readOrCreateOwn(
  context: ApiContext,
  retained: RetainedObjects<ClusterSetMemberObject>,
  signal: AbortSignal | undefined,
): Promise<EpochClaim | OwnMember | undefined> {
  const { client, cluster, writer } = context;
  const path = objectPath(CLUSTERSET_MEMBERS, client.versions.inUse(CLUSTERSET_MEMBERS), cluster);
  const { status, body } = await client.request({ method: "GET", path, ...(signal && { signal }) });
  if (status === 200) return decodeOwn(context, body);
  if (status !== 404) {
    const { message } = fields(body);
    throw new DaemonError(
      status === 429 || status >= 500 ? "API_UNAVAILABLE" : "API_REFUSED",
      `Cannot read ClusterSetMember ${cluster}: HTTP ${status} ${text(message)}; expected 200 or 404`,
    );
  }
  const missing = retained.missing(cluster);
  const object = memberToCreate(cluster, missing?.retained && missing.last);
  const created = await writer.create(CLUSTERSET_MEMBERS, object, signal);
  if (created.kind === "written") return decodeOwn(context, created.object);
  if (created.kind === "gone") return crdMissing();
  if (created.kind === "conflict") return undefined;
  throw cannotWrite(cluster, created);
}

function decodeOwn({ cluster, informers }: ApiContext, raw: unknown): OwnMember {
  const member = decodeClusterSetMember(raw, informers.intern);
  if (member !== undefined) return { kind: "member", member };
  throw new DaemonError(
    "API_UNAVAILABLE",
    `Cannot read ClusterSetMember ${cluster}: the response has no metadata.name`,
  );
}

function crdMissing(): EpochClaim {
  const message = `The CRD ${resourceName(CLUSTERSET_MEMBERS)} is not installed, so this cluster cannot publish changes: apply deploy/crds`;
  return { kind: "absent", message };
}

/** Refuses an id that another cluster uses. */
function checkInstance(
  cluster: ClusterId,
  instanceUid: string,
  { status }: ClusterSetMemberObject,
): EpochClaim | undefined {
  const other = textOrNone(status.instanceUid);
  if (other === undefined || other === instanceUid) return undefined;
  return {
    kind: "refused",
    reason: "DuplicateClusterId",
    message:
      `Cluster id "${cluster}" belongs to the cluster whose namespace kube-system has the uid ${other}; here it is ${instanceUid}. ` +
      `Give this cluster another id. If it replaces the other cluster, run: kubectl delete clustersetmembers.causeway.dev ${cluster}`,
  };
}

/** Refuses the configured id while this cluster is still a member with another id. */
function checkOtherIds({ cluster, informers }: ApiContext, instanceUid: string): EpochClaim | undefined {
  const other = [...informers.members.values()].find(
    ({ meta, status }) =>
      meta.name !== cluster && status.instanceUid === instanceUid && status.verdict !== "left",
  )?.meta.name;
  if (other === undefined) return undefined;
  return {
    kind: "refused",
    reason: "ClusterIdChanged",
    message:
      `This cluster is a member as "${other}", but its configured id is "${cluster}". The id of a member cannot change: ` +
      `restore the old id, or give it up with: kubectl delete clustersetmembers.causeway.dev ${other}`,
  };
}

function claimedStatus(
  { clock }: ApiContext,
  instanceUid: string,
  { status }: ClusterSetMemberObject,
  head: HeadMark,
): JsonObject {
  // The first claim sets the required fields. Later, the ClusterSetMember controller maintains them.
  const first = { verdict: "connected", since: timestamp(clock.wall()), cause: "This cluster" };
  return { ...(status.verdict === undefined && first), ...status, instanceUid, head: headJson(head) };
}

function cannotWrite(cluster: ClusterId, result: Exclude<WriteResult, { kind: "written" }>): DaemonError {
  return new DaemonError(
    result.kind === "refused" ? "API_REFUSED" : "API_UNAVAILABLE",
    `Cannot claim an epoch on ClusterSetMember ${cluster}: ${result.message}`,
  );
}
