/** Writes the last status of the objects that `uninstall` keeps. Without the daemon, they would show its last state forever. */
import {
  type DesiredCondition,
  nextConditions,
  readConditions,
  timestamp,
  withForeignConditions,
} from "../../../kubernetes/objects/conditions.ts";
import { ignoreNotFound } from "../../../setup/api-error.ts";
import { isOwnMember, type Member } from "../../../setup/members.ts";
import type { ObjectApi } from "../../../setup/object-api.ts";
import type { KubeObject } from "../../../setup/object-types.ts";
import { fields, omit } from "../../../text/json.ts";

const UNINSTALLED = { reason: "Uninstalled", message: "Causeway was uninstalled in this cluster" } as const;
const IN_CONTACT: readonly (string | undefined)[] = [
  "connected",
  "relayed",
  "restarting",
  "suspect",
  "isolated",
];

export async function markAsUninstalled(api: ObjectApi, signal: AbortSignal): Promise<void> {
  const write = async (
    kind: "ClusterSetMember" | "FailoverPolicy",
    { metadata }: KubeObject,
    value: object,
  ) => {
    signal.throwIfAborted();
    await api.patchStatus(kind, metadata, [{ op: "add", path: "/status", value }]).catch(ignoreNotFound);
  };
  for (const member of await api.listIfServed("ClusterSetMember"))
    if (IN_CONTACT.includes(member.status?.verdict))
      await write("ClusterSetMember", member, memberStatus(member));
  for (const policy of await api.listIfServed("FailoverPolicy"))
    if (isTrue(policy, "InEffect")) await write("FailoverPolicy", policy, policyStatus(policy));
}

/** Peers become `unreachable`. With `unknown`, the next daemon would discard `status.head`, which it needs to refuse older records. */
function memberStatus(member: Member): object {
  const path = { type: "PodsReachable", status: "Unknown", ...UNINSTALLED } as const;
  return {
    ...omit(fields(member.status), ["rttMilliseconds", "lagSeconds", "behind"]),
    verdict: isOwnMember(member) ? "left" : "unreachable",
    since: timestamp(Date.now()),
    cause: UNINSTALLED.message,
    ...(isTrue(member, path.type) && { conditions: withCondition(member, path) }),
  };
}

function policyStatus(policy: KubeObject): object {
  return {
    ...omit(fields(policy.status), ["active", "since", "matched", "services"]),
    conditions: withCondition(policy, { type: "InEffect", status: "False", ...UNINSTALLED }),
  };
}

function isTrue(object: KubeObject, type: string): boolean {
  return readConditions(object).some((condition) => condition.type === type && condition.status === "True");
}

function withCondition(object: KubeObject, condition: DesiredCondition): readonly object[] {
  const observed = readConditions(object);
  const next = nextConditions([condition], observed, object.metadata.generation ?? 0, Date.now());
  return withForeignConditions(next, observed);
}
