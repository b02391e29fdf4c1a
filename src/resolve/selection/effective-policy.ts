import {
  DEFAULT_RULES,
  type FailoverPolicy,
  type FailoverRules,
  type FailoverSource,
  type PassedOver,
} from "../../model/failover.ts";
import { byText, nameOf, type ServiceName } from "../../model/names.ts";
import { isSelected, type Labels } from "../../model/selector.ts";
import { InternTable } from "../../runtime/intern-table.ts";
import { isSameJson } from "../../text/json.ts";

/** The policy that applies to a service. */
export interface EffectivePolicy {
  readonly source: FailoverSource;
  readonly rules: FailoverRules;
  readonly passedOver: readonly PassedOver[];
  /** Creation of the FailoverPolicy (wall clock, ms). Its hold does not apply to earlier failures. */
  readonly createdAtMs?: number;
}

/** Without a policy, traffic goes to every ready endpoint of every reachable cluster (KEP-1645). */
export const NO_POLICY: EffectivePolicy = {
  source: { kind: "members" },
  rules: {
    ...DEFAULT_RULES,
    tiers: [],
    mode: "activePassive",
    reserve: { from: "allTiers" },
    recoveryDelay: { initialMs: 5_000, maxMs: 30_000 },
    returnMs: 0,
  },
  passedOver: [],
};

/** Without a policy that orders the clusters, all of them are in this tier. */
export const ONE_TIER = { index: 0, title: "every cluster" } as const;

interface PolicyInput {
  readonly service: ServiceName;
  /** Accepted policies of the service's namespace. A change of them must create a new list. */
  readonly policies: readonly FailoverPolicy[];
  /** Labels of the ServiceImport. */
  readonly labels: Labels;
  /** `trafficDistribution` of the Service. If it is set, `fallback` does not apply. */
  readonly trafficDistribution: string | undefined;
  /** The configured default policy. */
  readonly fallback: FailoverRules | undefined;
}

interface Choice {
  readonly labels: Labels;
  readonly policy: EffectivePolicy | undefined;
}

/** More services than a namespace has. */
const MAX_CHOICES = 20_000;
/** The last choice for each service among a list of policies. Without it, each changed pod would read all policies of its namespace. */
const choices = new WeakMap<readonly FailoverPolicy[], InternTable<Choice>>();

export function findEffectivePolicy(input: PolicyInput): EffectivePolicy {
  const policy = input.policies.length === 0 ? undefined : chooseOnce(input);
  if (policy !== undefined) return policy;
  if (input.fallback === undefined || input.trafficDistribution !== undefined) return NO_POLICY;
  return { source: { kind: "default" }, rules: input.fallback, passedOver: [] };
}

function chooseOnce(input: PolicyInput): EffectivePolicy | undefined {
  const { service, labels, policies } = input;
  const known = choices.getOrInsertComputed(policies, () => new InternTable<Choice>(MAX_CHOICES));
  const last = known.get(service);
  if (last !== undefined && isSameJson(last.labels, labels)) return last.policy;
  known.delete(service);
  return known.intern(service, { labels, policy: choose(input) }).policy;
}

function choose(input: PolicyInput): EffectivePolicy | undefined {
  const [policy, ...others] = input.policies.filter((each) => isFor(each, input)).sort(byPriority);
  if (policy === undefined) return undefined;
  const passedOver = others.map(({ name, target }): PassedOver => {
    return { name, because: target.kind === policy.target.kind ? "older" : "named" };
  });
  const { name, rules, createdAtMs } = policy;
  return { source: { kind: "policy", name }, rules, passedOver, createdAtMs };
}

function isFor(
  { namespace, target }: FailoverPolicy,
  { service, labels }: Pick<PolicyInput, "service" | "labels">,
): boolean {
  if (target.kind === "import") return target.service === service;
  return service === `${namespace}/${nameOf(service)}` && isSelected(labels, target.selector);
}

/** Sorts policies that name the service before policies that select it by labels, and then the oldest first. */
function byPriority(a: FailoverPolicy, b: FailoverPolicy): number {
  const isNamed = (policy: FailoverPolicy) => Number(policy.target.kind === "import");
  return isNamed(b) - isNamed(a) || a.createdAtMs - b.createdAtMs || byText(a.name, b.name);
}
