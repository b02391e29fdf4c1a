import { isDeepStrictEqual } from "node:util";
import type { FailoverPolicy } from "../../model/failover.ts";
import { byText, isClusterId, nameOf, type ServiceName } from "../../model/names.ts";
import { selectorText } from "../../model/selector.ts";
import {
  type PolicyReport,
  reportPolicy,
  type ServiceReport,
} from "../../resolve/report/policy/policy-status.ts";
import type { PolicyMember } from "../../resolve/report/policy/policy-warnings.ts";
import { percent } from "../../resolve/traffic/failover-text.ts";
import type { JsonObject } from "../../text/json.ts";
import { fields, isSameJson, items, text, textOrNone } from "../../text/json.ts";
import type { RetainedObjects } from "../crd-removal/retained-objects.ts";
import { nextConditions, timestamp, withForeignConditions } from "../objects/conditions.ts";
import { pruneFields } from "../objects/crd-schema.ts";
import { FAILOVER_POLICIES, keyOf } from "../objects/resources.ts";
import type { ClusterSetMemberObject, FailoverPolicyObject } from "../objects/types.ts";
import { URGENT_WAIT } from "../reconcile/concurrency-limiter.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { DONE, ReconcileOutcome, type ReconcileResult, STALE } from "../reconcile/reconcile-result.ts";
import { WorkQueue } from "../reconcile/workqueue.ts";
import { readLocation } from "../restore/restored-member.ts";
import { MatchedServices } from "./matched-services.ts";

/** Minimum interval between two writes of a status. The status contains traffic shares, which change whenever a pod changes. */
const REWRITE_MS = 2_000;
/**
 * Delay between a change of an imported service and the status update of its policies. The status is computed from all services
 * of a policy, and this work must not delay the writes that move traffic.
 */
const REPORT_DELAY_MS = 500;

/** Writes the status of the FailoverPolicies. */
export class FailoverPolicyController {
  readonly queue: WorkQueue;
  readonly #context: ControllerContext;
  readonly #matched = new MatchedServices();
  readonly #members: RetainedObjects<ClusterSetMemberObject>;
  /** The policies whose status waits for urgent writes, and the latest time for each. */
  readonly #waitingUntilMs = new Map<string, number>();

  constructor(context: ControllerContext, members: RetainedObjects<ClusterSetMemberObject>) {
    this.#context = context;
    this.#members = members;
    this.queue = new WorkQueue({
      ...context,
      name: "policies",
      reconcile: (key, signal) => this.#reconcile(key, signal),
      limits: { ...context.limits, rewriteMs: REWRITE_MS },
    });
    // The resolver applies a new spec in a later turn. Until then, the status would describe the previous one.
    context.informers.policies.onChange((key, next, previous) => {
      const afterMs = next?.meta.generation === previous?.meta.generation ? 0 : REPORT_DELAY_MS;
      this.queue.add(key, { priority: "background", afterMs });
    });
    members.onChange((_name, next, previous) => {
      if (!isDeepStrictEqual(next && toPolicyMember(next), previous && toPolicyMember(previous)))
        this.enqueueAll();
    });
    for (const imported of context.resolver.table.values()) this.#matched.update(imported.service, imported);
    this.enqueueAll();
  }

  enqueueAll(): void {
    for (const { meta } of this.#context.informers.policies.values())
      this.queue.add(keyOf(meta), { priority: "background" });
  }

  servicesResolved(services: Iterable<ServiceName>): void {
    const keys = new Set<string>();
    for (const service of services)
      for (const key of this.#matched.update(service, this.#context.resolver.table.get(service)))
        keys.add(key);
    for (const key of keys) this.queue.add(key, { priority: "background", afterMs: REPORT_DELAY_MS });
  }

  async #reconcile(key: string, signal: AbortSignal): Promise<ReconcileResult> {
    const { isLeader, crds, informers, writer, clock } = this.#context;
    if (this.#postpone(key) || !isLeader()) return DONE;
    const schema = await crds.schemaOf(FAILOVER_POLICIES);
    const object = informers.policies.get(key);
    if (object === undefined || object.meta.deleting) return DONE;
    if (!writer.cacheHasOwnWrites(FAILOVER_POLICIES, key, object.meta)) return STALE;
    const status = pruneFields(policyStatus(this.#report(object), object, clock.wall()), schema?.status);
    if (isSameJson(status, object.status)) return DONE;
    const { namespace, name, labels, annotations } = object.meta;
    const written = { metadata: { namespace, name, labels, annotations }, spec: object.spec, status };
    const outcome = new ReconcileOutcome();
    outcome.addUnlessGone(
      `FailoverPolicy ${key}`,
      await writer.replaceStatus(FAILOVER_POLICIES, written, object.meta, signal),
    );
    return outcome.toResult();
  }

  /** Requeues a policy while a failover is being written. Each status would read all services, and be outdated at once. */
  #postpone(key: string): boolean {
    const { limiter, clock } = this.#context;
    const latestMs = this.#waitingUntilMs.getOrInsert(key, clock.now() + URGENT_WAIT.maxMs);
    const mustWait = limiter.hasUrgentKeys && clock.now() < latestMs;
    if (mustWait) this.queue.add(key, { priority: "background", afterMs: REPORT_DELAY_MS });
    else this.#waitingUntilMs.delete(key);
    return mustWait;
  }

  #report({ meta, policy, problems }: FailoverPolicyObject): PolicyReport {
    const { table } = this.#context.resolver;
    const services = [...this.#matched.of(keyOf(meta))]
      .sort(byText)
      .flatMap((service) => table.get(service) ?? []);
    return reportPolicy({
      policy,
      problems,
      services,
      members: [...this.#members.values()].flatMap(toPolicyMember),
      self: this.#context.cluster,
    });
  }
}

function toPolicyMember(member: ClusterSetMemberObject): PolicyMember | [] {
  const { name, labels } = member.meta;
  return isClusterId(name) ? { cluster: name, ...readLocation(member), labels } : [];
}

function policyStatus(
  { conditions, active, matched, services }: PolicyReport,
  { meta, conditions: observed, status, policy, spec }: FailoverPolicyObject,
  nowMs: number,
): JsonObject {
  const observedServices = new Map(items(status.services).map((each) => [fields(each).name, fields(each)]));
  const inEffect = services.map((service) => serviceJson(service, observedServices.get(service.name), nowMs));
  const since = inEffect
    .map((each) => text(each.since))
    .sort()
    .at(-1);
  const next = nextConditions(conditions, observed, meta.generation, nowMs);
  return {
    target: clip(policy === undefined ? text(fields(fields(spec).targetRef).name) : targetText(policy)),
    active: clip(active),
    ...(since !== undefined && { since }),
    matched,
    services: inEffect,
    conditions: withForeignConditions(next, observed).map((each): JsonObject => ({ ...each })),
  };
}

/** The name of the ServiceImport, or the selector in the syntax of kubectl. */
function targetText({ target }: FailoverPolicy): string {
  return target.kind === "import" ? nameOf(target.service) : selectorText(target.selector);
}

/** @param observed the entry of this service in the policy's current status */
function serviceJson(
  { name, active, clusters }: ServiceReport,
  observed: JsonObject | undefined,
  nowMs: number,
): JsonObject {
  const shares = clusters.slice(0, MAX_CLUSTERS).map(({ cluster, reachedRatio, reserve, leftOut }) => ({
    cluster,
    sharePercent: percent(reachedRatio),
    reserve,
    ...(leftOut > 0 && { leftOut }),
  }));
  // `since` changes only if a cluster starts or stops receiving traffic. A change of the percentages does not count.
  const isSame = observed !== undefined && clustersInUse(observed.clusters) === clustersInUse(shares);
  const since = (isSame && textOrNone(observed.since)) || timestamp(nowMs);
  return { name, active: clip(active), since, clusters: shares };
}

function clustersInUse(shares: unknown): string {
  const used = items(shares).map(fields);
  return used.flatMap(({ cluster, sharePercent }) => (sharePercent === 0 ? [] : text(cluster))).join();
}

/** Limits of the status in the FailoverPolicy CRD. */
const MAX_CLUSTERS = 64;
const MAX_TEXT = 1_024;

function clip(text: string): string {
  return text.slice(0, MAX_TEXT);
}
