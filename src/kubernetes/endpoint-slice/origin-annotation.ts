import type { Conditions, Endpoint, EndpointPort } from "../../model/record.ts";
import { ATTACHED_CLUSTER_LABEL } from "../../model/well-known-labels.ts";
import type { PlannedEndpoint, SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import { fields, isSameJson, parseJson } from "../../text/json.ts";
import { readEndpointPorts } from "../objects/decode-endpoints.ts";

/**
 * Ports and conditions as the origin (the exporting cluster) reported them. The slice has other values if the daemon renamed
 * ports or marked endpoints as not ready. An annotation of the slice stores the reported values, for use after a restart.
 */
interface OriginValues {
  /** Absent if the slice has the reported ports. */
  readonly ports?: readonly EndpointPort[];
  /** One entry for each endpoint, in the order of the slice. Absent if the slice has the reported conditions. */
  readonly conditions?: readonly Conditions[];
  /** Indexes of the endpoints whose nodes are down. */
  readonly nodeDown?: ReadonlySet<unknown>;
}

const READY = 1;
const SERVING = 2;
const TERMINATING = 4;

/** Returns the annotation for a planned slice; undefined if the slice has the reported values and needs no annotation. */
export function originText(plan: SlicePlan): string | undefined {
  if (ATTACHED_CLUSTER_LABEL in plan.labels) return undefined; // Nothing is restored from the slices of an attached Service.
  const conditions = plan.endpoints.every(hasOriginConditions)
    ? undefined
    : plan.endpoints.map(({ endpoint }) => conditionsDigit(endpoint)).join("");
  const ports = plan.originPorts;
  const down = plan.endpoints.flatMap(({ endpoint }, at) => (endpoint.isNodeDown ? at : []));
  const nodeDown = down.length === 0 ? undefined : down;
  if (conditions === undefined && ports === undefined && nodeDown === undefined) return undefined;
  return JSON.stringify({ v: 1, ports, conditions, nodeDown });
}

/** Whether an annotation has the values that a planned slice needs. */
export function isSameOrigin(text: string | undefined, plan: SlicePlan): boolean {
  const wanted = originText(plan);
  if (text === undefined || wanted === undefined || text === wanted) return text === wanted;
  const parsed = parseJson(text);
  return parsed !== undefined && isSameJson(parsed, JSON.parse(wanted));
}

/**
 * Reads the annotation. If an edit has made it invalid, serving endpoints count as ready. The daemon itself may have marked them
 * as not ready, and an edit must not leave a service without endpoints.
 * @param endpoints the endpoints of the slice, in the same order
 */
export function readOrigin(
  text: string | undefined,
  endpoints: readonly Endpoint[],
): { readonly origin: OriginValues; readonly problem?: string } {
  if (text === undefined) return { origin: {} };
  const { v, ports, conditions, nodeDown } = fields(parseJson(text));
  const read = {
    ...(Array.isArray(ports) && { ports: readEndpointPorts(ports) }),
    ...(Array.isArray(nodeDown) && { nodeDown: new Set(nodeDown) }),
  };
  if (v !== 1) return withServingAsReady("it must be JSON with v=1", endpoints, {});
  if (conditions === undefined) return { origin: read };
  if (
    typeof conditions !== "string" ||
    !/^[0-7]*$/.test(conditions) ||
    conditions.length !== endpoints.length
  ) {
    const problem = `its conditions must be ${endpoints.length} digits from 0 to 7`;
    return withServingAsReady(problem, endpoints, read);
  }
  return {
    origin: { ...read, conditions: Array.from(conditions, (digit) => conditionsOf(Number(digit))) },
  };
}

function withServingAsReady(
  problem: string,
  endpoints: readonly Endpoint[],
  origin: OriginValues,
): { readonly origin: OriginValues; readonly problem: string } {
  const conditions = endpoints.map(({ ready, serving, terminating }) =>
    ready || serving ? { ready: true, serving: true, terminating: false } : { ready, serving, terminating },
  );
  return { origin: { ...origin, conditions }, problem: `${problem}; endpoints that serve count as ready` };
}

function hasOriginConditions({ endpoint, ready, serving, terminating }: PlannedEndpoint): boolean {
  return endpoint.ready === ready && endpoint.serving === serving && endpoint.terminating === terminating;
}

function conditionsDigit({ ready, serving, terminating }: Conditions): number {
  return (ready ? READY : 0) + (serving ? SERVING : 0) + (terminating ? TERMINATING : 0);
}

function conditionsOf(digit: number): Conditions {
  return {
    ready: (digit & READY) !== 0,
    serving: (digit & SERVING) !== 0,
    terminating: (digit & TERMINATING) !== 0,
  };
}
