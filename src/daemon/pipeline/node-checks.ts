import type { Logger } from "pino";
import type { Config } from "../../config/config.ts";
import { completeHandshake, type Handshakes } from "../../health/handshake/handshakes.ts";
import { pickReferences } from "../../health/node-choice.ts";
import { NodeCheck } from "../../health/own-nodes.ts";
import { type LeaseAccess, UnrepairedNodes } from "../../health/unrepaired-nodes.ts";
import { WitnessCheck } from "../../health/witnesses.ts";
import type { Informer } from "../../kubernetes/informer/informer.ts";
import type { SliceIndex } from "../../kubernetes/informer/slice-index.ts";
import { NodeSample } from "../../kubernetes/local-cluster/node-sample.ts";
import type { EndpointSliceObject, NodeObject } from "../../kubernetes/objects/types.ts";
import type { ExportNodes } from "../../kubernetes/service-export/export-nodes.ts";
import { isEndpointAddress, parseAddress } from "../../model/network/address.ts";
import type { CheckedNode, NodeState, NodesByState } from "../../model/node.ts";
import type { Endpoint, IpFamily } from "../../model/record.ts";
import { WITNESS_NAME } from "../../model/witness.ts";
import { samplesOf } from "../../resolve/table/compact-endpoints.ts";
import type { Table } from "../../resolve/table/table.ts";
import { type Clock, systemClock } from "../../runtime/clock.ts";
import { listText } from "../../text/printable.ts";
import type { ClusterContext } from "../process/context.ts";
import { isInCluster } from "../process/in-cluster.ts";
import { pickControlPods, podFamilies } from "./control-pods.ts";
import type { Pipeline } from "./pipeline.ts";

const MAX_LOGGED = 10;
const NONE: ReadonlySet<string> = new Set();

export interface NodeCheckContext extends Pick<ClusterContext, "config" | "log" | "client" | "kubernetes"> {
  readonly replica: Pick<ClusterContext["replica"], "namespace"> & LeaseAccess;
  readonly pipeline: Pick<Pipeline, "resolver" | "health">;
}

/**
 * Outside a pod, the check is off, whatever the settings are: the nodes of the demo and of the embedded API server have made-up
 * addresses, which can be real hosts of the user's network.
 */
export function isNodeCheckOn(config: Config, environment: NodeJS.ProcessEnv = process.env): boolean {
  return (
    isInCluster(config, environment) &&
    config.checks.nodes === "on" &&
    config.gossip.failureDetection === "fast"
  );
}

/** Starts to check the nodes of this cluster's exports. Returns undefined if the check is off. */
export function openNodeCheck(
  context: NodeCheckContext,
  exportNodes: ExportNodes,
  handshakes: Handshakes | undefined,
): NodeChecks | undefined {
  return isNodeCheckOn(context.config)
    ? new NodeChecks(context, exportNodes, handshakes, podFamilies())
    : undefined;
}

/** Runs the check of the machines and that of the witnesses, and applies their results to the exports. */
export class NodeChecks implements Disposable {
  readonly #machines: NodeCheck;
  readonly #witnesses: WitnessCheck | undefined;
  readonly #context: NodeCheckContext;
  readonly #exportNodes: ExportNodes;
  /** The last results of `#machines`. */
  #down: ReadonlySet<string> = new Set();
  #returned: ReadonlySet<string> = new Set();
  #logged: ReadonlySet<string> = new Set();

  constructor(
    context: NodeCheckContext,
    exportNodes: ExportNodes,
    handshakes: Pick<Handshakes, "attempt"> | undefined,
    families: readonly IpFamily[],
    clock: Clock = systemClock,
  ) {
    const { config, client, kubernetes, replica } = context;
    const { informers } = kubernetes;
    this.#context = context;
    this.#exportNodes = exportNodes;
    this.#machines = new NodeCheck({
      clock,
      nodes: followCheckedNodes(informers.nodes, exportNodes, families),
      namesInUse: () => exportNodes.names,
      isApiAvailable: () => !client.health.isDown,
      handshake: handshakes?.attempt ?? completeHandshake,
      port: config.checks.portOnNodes,
      podsOn: (node) => (handshakes ? exportNodes.podsOn(node) : []),
      controlPods: () => (handshakes ? pickControlPods(informers, replica.namespace, families) : []),
      onChanged: (down, returned) => {
        [this.#down, this.#returned] = [down, returned];
        this.#apply();
      },
    });
    // Without half-open handshakes, no pod could show that only its witness has failed.
    if (handshakes === undefined) return;
    const unrepaired = new UnrepairedNodes(replica, (name) => informers.nodes.get(name) !== undefined);
    informers.nodes.onChange((name, next) => {
      if (next === undefined) unrepaired.names.delete(name);
    });
    context.pipeline.health.unrepairedNodes = unrepaired.names;
    this.#witnesses = new WitnessCheck({
      clock,
      witnesses: followWitnesses(informers.sliceIndex, replica.namespace, families),
      namesInUse: () => exportNodes.namesWithPods,
      handshake: handshakes.attempt,
      podsOn: (node) => exportNodes.podsOn(node),
      restored: listMarkedNodes(context.pipeline.resolver.table),
      unrepaired,
      onChanged: () => this.#apply(),
    });
    this.#apply();
  }

  /** The states of the machines, in which a node is also down if its witness is. */
  get states(): NodesByState {
    const { dead = NONE, held = NONE, lapsed = NONE, coverage } = this.#witnesses ?? {};
    const states = {
      ...this.#machines.states,
      ...(coverage && { witnesses: coverage, lapsed: [...lapsed] }),
    };
    if (dead.size + held.size === 0) return states;
    const down = this.#down.union(dead).union(held);
    const deadMachines = this.#down.difference(this.#returned);
    const others = (state: NodeState) => states[state].filter((name) => !down.has(name));
    return {
      ...states,
      responding: others("responding"),
      inconclusive: others("inconclusive"),
      blocked: others("blocked"),
      down: [...down],
      held: [...down.difference(deadMachines).difference(dead)],
      withSilentWitness: [...dead.difference(deadMachines)],
    };
  }

  get refusing(): readonly string[] {
    return this.#machines.refusing;
  }

  get isReadyNodeDown(): boolean {
    return this.#machines.isReadyNodeDown;
  }

  get isPortOpen(): boolean | undefined {
    return this.#machines.isPortOpen;
  }

  [Symbol.dispose](): void {
    this.#machines[Symbol.dispose]();
    this.#witnesses?.[Symbol.dispose]();
  }

  #apply(): void {
    const { dead = NONE, held = NONE } = this.#witnesses ?? {};
    const cutOff = dead.union(held).difference(this.#down);
    const returned = this.#returned.union(held.difference(this.#down)).difference(dead);
    this.#context.pipeline.resolver.setReturnedNodes(returned);
    this.#exportNodes.setDown(this.#down, cutOff);
    const down = this.#down.union(cutOff);
    logChanges(this.#context.log, this.#logged, down, cutOff);
    this.#logged = down;
  }
}

function listMarkedNodes(table: Table): ReadonlySet<string> {
  const own = Iterator.from(table.values()).flatMap(({ clusters }) => clusters.filter(({ own }) => own));
  return new Set(
    own.flatMap(samplesOf).flatMap(({ endpoint }) => (endpoint.isNodeDown ? [endpoint.node!] : [])),
  );
}

/**
 * Returns a function that lists the ready witnesses by node. Its result is the same object until their EndpointSlices change. It is
 * undefined if the witnesses are off: while their Service exists, Kubernetes keeps at least an empty slice.
 */
function followWitnesses(
  sliceIndex: SliceIndex,
  namespace: string,
  families: readonly IpFamily[],
): () => ReadonlyMap<string, CheckedNode> | undefined {
  let known: readonly EndpointSliceObject[] = [];
  const toWitness = (endpoint: Endpoint) => {
    const { node: name, zone = "", address, family, ready } = endpoint;
    const isUsable = ready && name !== undefined && families.includes(family) && isEndpointAddress(endpoint);
    return isUsable ? [[name, { name, zone, address, isReady: true }] as const] : [];
  };
  let witnesses: ReadonlyMap<string, CheckedNode> = new Map();
  return () => {
    const slices = sliceIndex.ofService(`${namespace}/${WITNESS_NAME}`);
    if (slices.length !== known.length || slices.some((slice, at) => slice !== known[at]))
      witnesses = new Map(slices.flatMap(({ endpoints }) => endpoints.flatMap(toWitness)));
    known = slices;
    return slices.length === 0 ? undefined : witnesses;
  };
}

/** Returns a function that lists the nodes in use and the references. Changes of other nodes leave its result the same object. */
export function followCheckedNodes(
  informer: Pick<Informer<NodeObject>, "get" | "values" | "onChange">,
  exportNodes: Pick<ExportNodes, "names">,
  families: readonly IpFamily[],
): () => ReadonlyMap<string, CheckedNode> {
  const references = new NodeSample(informer, (some) =>
    pickReferences(listCheckedNodes(some, families).values()).flatMap(({ name }) => informer.get(name) ?? []),
  );
  let inUse: ReadonlySet<string> = new Set();
  let nodes: ReadonlyMap<string, CheckedNode> | undefined;
  informer.onChange((name, next) => {
    if (references.change(name, next) || inUse.has(name)) nodes = undefined;
  });
  return () => {
    if (nodes === undefined || inUse !== exportNodes.names) {
      inUse = exportNodes.names;
      const used = [...inUse].flatMap((name) => informer.get(name) ?? []);
      nodes = listCheckedNodes([...used, ...references.nodes], families);
    }
    return nodes;
  };
}

/**
 * Lists the nodes that have an InternalIP of one of the pod's IP families. A kubelet writes its own addresses, so those that no
 * endpoint may have, such as a metadata service, are skipped.
 */
export function listCheckedNodes(
  nodes: Iterable<NodeObject>,
  families: readonly IpFamily[],
): ReadonlyMap<string, CheckedNode> {
  const checked = new Map<string, CheckedNode>();
  for (const {
    meta: { name },
    zone,
    internalAddresses,
    isReady,
  } of nodes) {
    const found = internalAddresses
      .flatMap((text) => parseAddress(text) ?? [])
      .find((each) => families.includes(each.family) && isEndpointAddress(each));
    if (found !== undefined) checked.set(name, { name, zone, address: found.address, isReady });
  }
  return checked;
}

function logChanges(
  log: Logger,
  before: ReadonlySet<string>,
  down: ReadonlySet<string>,
  cutOff: ReadonlySet<string>,
): void {
  const [added, ended] = [down.difference(before), before.difference(down)];
  const [failed, silent] = [added.difference(cutOff), added.intersection(cutOff)];
  const fieldsOf = (names: ReadonlySet<string>) => ({ nodes: listText([...names], MAX_LOGGED) });
  if (failed.size > 0) log.warn(fieldsOf(failed), "nodes do not respond; their endpoints are demoted");
  if (silent.size > 0)
    log.warn(fieldsOf(silent), "witnesses do not respond; the pods on their nodes are demoted");
  if (ended.size > 0) log.info(fieldsOf(ended), "nodes are no longer marked as down");
}
