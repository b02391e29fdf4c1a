import { messageOf } from "../../model/errors.ts";
import type { ObjectApi } from "../../setup/object-api.ts";
import { usageError } from "../../setup/usage-error.ts";
import type { Printer } from "../common/printer.ts";
import { isForbidden, isUnknownKind, type Kubectl, mayCreate } from "../kubectl.ts";

const GROUP = "admissionregistration.k8s.io";
const POLICIES = "validatingadmissionpolicies";
const BINDINGS = "validatingadmissionpolicybindings";

/**
 * The ValidatingAdmissionPolicy that limits the daemon's token.
 * - `unsupported`: the API server lacks the kind.
 * - `forbidden`: the user may not create it.
 */
type PolicyState = "unsupported" | "forbidden" | "absent" | "present";

interface Situation {
  /** Whether the cluster has no daemon yet. */
  readonly isNew: boolean;
  readonly isRequested: boolean;
}

interface PolicyChoice {
  readonly isApplied: boolean;
  /** A line of output that explains why the policy is not applied. */
  readonly lines: readonly string[];
}

export async function readPolicyState(kubectl: Kubectl): Promise<PolicyState> {
  try {
    const binding = await kubectl.run([
      "get",
      `${BINDINGS}.v1.${GROUP}`,
      "causeway",
      "--ignore-not-found",
      "--output=name",
    ]);
    const rights = await Promise.all(
      [POLICIES, BINDINGS].map((kind) => mayCreate(kubectl, `${kind}.${GROUP}`)),
    );
    if (rights.includes(false)) return "forbidden";
    return binding === "" ? "absent" : "present";
  } catch (error) {
    if (isUnknownKind(error)) return "unsupported";
    if (isForbidden(error)) return "forbidden";
    throw error;
  }
}

/** A new installation gets the policy. An existing one gets it only on request, because it could refuse writes that worked. */
export function choosePolicy(state: PolicyState, { isNew, isRequested }: Situation): PolicyChoice {
  if (state === "present" || (state === "absent" && (isNew || isRequested)))
    return { isApplied: true, lines: [] };
  const reason = {
    unsupported: "the API server lacks its kind, which came with Kubernetes 1.30",
    forbidden: `you may not create ${POLICIES} and their bindings`,
    absent: "to add it, read `causeway docs security`, and repeat the command with --admission-policy",
  }[state];
  if (isRequested) throw usageError(`Cannot apply the admission policy: ${reason}`);
  return {
    isApplied: false,
    lines: [`- the admission policy for the daemon's token is not applied: ${reason}`],
  };
}

/** A policy that stays has no effect without the daemon's account, so a failure is only reported. */
export async function removePolicy(api: ObjectApi, output: Printer): Promise<void> {
  try {
    for (const resource of [BINDINGS, POLICIES]) await api.delete(pathOf(resource));
  } catch (error) {
    output.progress(`! The admission policy stays, if there is one: ${messageOf(error)}`);
  }
}

function pathOf(resource: string): string {
  return `/apis/${GROUP}/v1/${resource}/causeway`;
}
