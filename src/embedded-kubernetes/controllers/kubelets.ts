import { isDeepStrictEqual } from "node:util";
import type { Pod, PodStatus } from "../api/kinds/pod-types.ts";
import { NODES, PODS } from "../api/kinds/resources.ts";
import type { Condition, Node } from "../api/kinds/types.ts";
import { type Context, keyOf, mergeConditions, parseKey, timestamp } from "./context.ts";
import { AddressPool } from "./pod-addresses.ts";

export interface PodDelays {
  /** Time from scheduling until the containers run. */
  readonly startMs: number;
  /** Time from the start of the containers until the pod is ready. */
  readonly readyMs: number;
  /** Time from the deletion request until the pod is removed. The pod's grace period limits it. */
  readonly stopMs: number;
}

type Stage = "creating" | "running" | "ready";

/** Times on the monotonic clock. */
interface PodState {
  readonly boundAtMs: number;
  stoppingAtMs?: number;
  ips: readonly string[];
}

/** Simulates the kubelets of all nodes: pods get addresses, run, become ready and stop, without containers. */
export function startKubelets(context: Context, podCidrs: readonly string[], delays: PodDelays): void {
  const { storage, clock, queue, parts } = context;
  const pools = podCidrs.map((cidr) => new AddressPool(cidr));
  const states = new Map<string, PodState>();
  const enqueue = queue.register("kubelets", reconcile);
  parts.use(
    storage.subscribe(
      PODS,
      ({ type, object }) => {
        if (type === "DELETED") forget(object);
        else if (object.spec.nodeName) enqueue(keyOf(object.metadata));
      },
      { initial: true },
    ),
  );

  parts.use(
    storage.subscribe(NODES, ({ type }) => {
      if (type !== "ADDED") for (const { metadata } of storage.list(PODS)) enqueue(keyOf(metadata));
    }),
  );

  function reconcile(key: string): number | undefined {
    const pod = storage.get(PODS, parseKey(key));
    if (!pod?.spec.nodeName) return undefined;
    const node = storage.get(NODES, { name: pod.spec.nodeName });
    const state = states.get(pod.metadata.uid) ?? track(pod);
    if (node === undefined || pod.metadata.deletionTimestamp !== undefined) return stop(pod, state);
    const ageMs = clock.now() - state.boundAtMs;
    const readyAtMs = delays.startMs + delays.readyMs;
    const stage = ageMs < delays.startMs ? "creating" : ageMs < readyAtMs ? "running" : "ready";
    if (stage !== "creating" && state.ips.length === 0)
      state.ips = pools.map((pool) => pool.take(pod.metadata.uid));
    const ips = pod.spec.hostNetwork ? [addressOf(node)] : state.ips;
    const status = statusOf(pod, node, stage, stage === "creating" ? [] : ips, timestamp(clock));
    if (!isDeepStrictEqual(status, pod.status)) storage.updateStatus(PODS, { ...pod, status });
    if (stage === "ready") return undefined;
    return (stage === "creating" ? delays.startMs : readyAtMs) - ageMs;
  }

  /** A pod that has addresses from an earlier run of the controllers keeps them, and is ready at once. */
  function track({ metadata, status }: Pod): PodState {
    const ips = (status?.podIPs ?? []).map(({ ip }) => ip);
    for (const ip of ips) for (const pool of pools) pool.reserve(ip, metadata.uid);
    const ageMs = ips.length > 0 ? delays.startMs + delays.readyMs : 0;
    const state: PodState = { boundAtMs: clock.now() - ageMs, ips };
    states.set(metadata.uid, state);
    return state;
  }

  function stop({ metadata }: Pod, state: PodState): number | undefined {
    state.stoppingAtMs ??= clock.now();
    const graceMs = Math.min(delays.stopMs, (metadata.deletionGracePeriodSeconds ?? 0) * 1_000);
    const remainingMs = state.stoppingAtMs + graceMs - clock.now();
    if (remainingMs > 0) return remainingMs;
    storage.delete(PODS, metadata, { gracePeriodSeconds: 0, preconditions: { uid: metadata.uid } });
    return undefined;
  }

  function forget({ metadata }: Pod): void {
    for (const ip of states.get(metadata.uid)?.ips ?? [])
      for (const pool of pools) pool.release(ip, metadata.uid);
    states.delete(metadata.uid);
  }
}

function addressOf({ status }: Node): string {
  return status?.addresses?.find(({ type }) => type === "InternalIP")?.address ?? "";
}

function statusOf(pod: Pod, node: Node, stage: Stage, ips: readonly string[], now: string): PodStatus {
  const condition = (type: string, isTrue: boolean): Condition => ({
    type,
    status: isTrue ? "True" : "False",
  });
  // As in Kubernetes, the pods of a node that is not ready are not ready either.
  const isNodeDown = node.status?.conditions?.some(
    ({ type, status }) => type === "Ready" && status !== "True",
  );
  const conditions = [
    condition("PodScheduled", true),
    condition("Initialized", true),
    condition("ContainersReady", stage === "ready"),
    condition("Ready", stage === "ready" && !isNodeDown),
  ];
  const startTime = pod.status?.startTime ?? now;
  const hostIP = addressOf(node);
  const isRunning = stage !== "creating";
  return {
    ...pod.status,
    phase: isRunning ? "Running" : "Pending",
    conditions: mergeConditions(pod.status?.conditions, conditions, now),
    startTime,
    ...(hostIP ? { hostIP, hostIPs: [{ ip: hostIP }] } : {}),
    ...(ips[0] ? { podIP: ips[0], podIPs: ips.map((ip) => ({ ip })) } : {}),
    containerStatuses: pod.spec.containers.map(({ name, image = "" }) => ({
      name,
      image,
      imageID: "",
      ready: stage === "ready",
      started: isRunning,
      restartCount: 0,
      state: isRunning ? { running: { startedAt: startTime } } : { waiting: { reason: "ContainerCreating" } },
    })),
  };
}
