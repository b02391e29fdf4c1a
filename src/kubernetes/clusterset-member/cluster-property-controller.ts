import { isReachable, isRecent, type MemberView } from "../../model/member.ts";
import { CLUSTER_PROPERTIES } from "../objects/resources.ts";
import type { ClusterPropertyObject } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { DONE, ReconcileOutcome, type ReconcileResult, STALE } from "../reconcile/reconcile-result.ts";
import { WorkQueue } from "../reconcile/workqueue.ts";

/** The ClusterProperty that holds a cluster's id (KEP-2149). */
export const CLUSTER_ID_PROPERTY = "cluster.clusterset.k8s.io";
/** The ClusterProperty that holds the name of the clusterset. It exists only while the cluster is a member. */
export const CLUSTERSET_PROPERTY = "clusterset.k8s.io";

type Membership = "joining" | "member" | "left";

/** Time to wait for a refusal after the start. If another cluster has the same id, peers refuse this cluster within this time. */
const MAX_REFUSAL_DELAY_MS = 10_000;

/**
 * Decides whether this cluster is a member, which requires a unique id (KEP-2149, "Uniqueness"). It is a member once it is
 * connected to another member. It is also a member after {@link MAX_REFUSAL_DELAY_MS}, if no peer has refused it recently.
 * @param forMs how long this daemon has run
 * @param nowMs wall clock
 */
export function membershipOf(views: readonly MemberView[], forMs: number, nowMs: number): Membership {
  const own = views.find(({ self }) => self);
  if (own === undefined) return "joining";
  if (own.verdict === "left") return "left";
  const isConnected = views.some(
    ({ self, verdict }) => !self && verdict !== "unknown" && isReachable(verdict),
  );
  const refusals = [
    own.latestRefusals?.get("DuplicateClusterId"),
    ...views.map(({ latestRefusals }) => latestRefusals?.get("RefusedByPeer")),
  ];
  const isRefused = refusals.some((refusal) => refusal !== undefined && isRecent(refusal.atMs, nowMs));
  return isConnected || (forMs >= MAX_REFUSAL_DELAY_MS && !isRefused) ? "member" : "joining";
}

/** Maintains the configured ClusterProperties (KEP-2149, "Lifespan"). */
export class ClusterPropertyController {
  readonly queue: WorkQueue;
  readonly #context: ControllerContext;
  readonly #values: ReadonlyMap<string, string>;
  readonly #sinceMs: number;
  #membership: Membership = "joining";

  /** @param values the value of each property to maintain, by name */
  constructor(context: ControllerContext, values: ReadonlyMap<string, string>) {
    const { informers, clock } = context;
    this.#context = context;
    this.#values = values;
    this.#sinceMs = clock.now();
    this.queue = new WorkQueue({
      ...context,
      name: "properties",
      reconcile: (name, signal) => this.#reconcile(name, signal),
    });
    // Enqueue all properties: the clusterset property is created only after the id property exists.
    informers.properties.onChange((name) => {
      if (this.#values.has(name)) this.enqueueAll();
    });
    informers.properties.onState((state) => {
      if (state === "synced") this.enqueueAll();
    });
    this.enqueueAll();
  }

  membersChanged(members: readonly MemberView[]): void {
    const { clock } = this.#context;
    const before = this.#membership;
    this.#membership = membershipOf(members, clock.now() - this.#sinceMs, clock.wall());
    if (this.#membership !== before) this.enqueueAll();
  }

  enqueueAll(): void {
    for (const name of this.#values.keys()) this.queue.add(name);
  }

  async #reconcile(name: string, signal: AbortSignal): Promise<ReconcileResult> {
    const { informers, writer, isLeader } = this.#context;
    const { properties } = informers;
    const found = properties.get(name);
    if (!isLeader() || properties.state !== "synced" || found?.meta.deleting) return DONE;
    if (!writer.cacheHasOwnWrites(CLUSTER_PROPERTIES, name, found?.meta)) return STALE;
    const outcome = new ReconcileOutcome();
    const wanted = this.#valueOf(name, found);
    if (wanted !== undefined && wanted !== found?.value) {
      const metadata = found
        ? { name, labels: found.meta.labels, annotations: found.meta.annotations }
        : { name };
      const result = await writer.save(
        CLUSTER_PROPERTIES,
        { metadata, spec: { value: wanted } },
        found?.meta,
        signal,
      );
      outcome.add(`ClusterProperty ${name}`, result);
    } else if (wanted === undefined && found !== undefined && found.value === this.#values.get(name)) {
      // Delete the property only if it has the configured value. Another value means that this cluster has joined another
      // clusterset.
      outcome.addUnlessGone(
        `ClusterProperty ${name}`,
        await writer.remove(CLUSTER_PROPERTIES, name, found.meta, signal),
      );
    }
    return outcome.toResult();
  }

  /** Returns the desired value of a property; undefined if the property must not exist now. */
  #valueOf(name: string, found: ClusterPropertyObject | undefined): string | undefined {
    if (name !== CLUSTERSET_PROPERTY) return this.#values.get(name);
    if (this.#membership === "left") return undefined;
    const id = this.#context.informers.properties.get(CLUSTER_ID_PROPERTY);
    const isMember = this.#membership === "member" && id?.value === this.#values.get(CLUSTER_ID_PROPERTY);
    return found !== undefined || isMember ? this.#values.get(name) : undefined;
  }
}
