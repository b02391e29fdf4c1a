import { messageOf } from "../../../model/errors.ts";
import { isForbidden } from "../../../setup/api-error.ts";
import type { ObjectApi } from "../../../setup/object-api.ts";
import { usageError } from "../../../setup/usage-error.ts";
import type { Printer } from "../../common/printer.ts";
import type { Kubectl } from "../../kubectl.ts";

/** In the order of their deletion. */
const POLICY_KINDS = ["ValidatingAdmissionPolicyBinding", "ValidatingAdmissionPolicy"] as const;

/**
 * The ValidatingAdmissionPolicy that limits the daemon's token.
 * - `unsupported`: the API server lacks the kind.
 * - `unreadable`: a request to look it up was refused.
 * - `forbidden`: the user may not create it.
 */
type PolicyState = "unsupported" | "unreadable" | "forbidden" | "absent" | "present";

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

export async function readPolicyState({ api }: Kubectl): Promise<PolicyState> {
  try {
    const binding = await api.get("ValidatingAdmissionPolicyBinding", "causeway");
    if (binding === undefined && !(await api.isServed("ValidatingAdmissionPolicyBinding")))
      return "unsupported";
    const rights = await Promise.all(POLICY_KINDS.map((kind) => api.mayCreate(kind)));
    if (rights.includes(false)) return "forbidden";
    return binding === undefined ? "absent" : "present";
  } catch (error) {
    if (isForbidden(error)) return "unreadable";
    throw error;
  }
}

/** A new installation gets the policy. An existing one gets it only on request, because it could refuse writes that worked. */
export function choosePolicy(state: PolicyState, { isNew, isRequested }: Situation): PolicyChoice {
  if (state === "present" || (state === "absent" && (isNew || isRequested)))
    return { isApplied: true, lines: [] };
  const reason = {
    unsupported: "the API server lacks its kind, which came with Kubernetes 1.30",
    unreadable: "the API server has refused a request to look it up",
    forbidden: "you may not create validatingadmissionpolicies and their bindings",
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
    for (const kind of POLICY_KINDS) await api.delete(kind, { name: "causeway" });
  } catch (error) {
    output.progress(`! The admission policy stays, if there is one: ${messageOf(error)}`);
  }
}
