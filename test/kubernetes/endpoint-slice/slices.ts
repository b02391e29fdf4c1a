/** Builds planned and written EndpointSlices from short texts. */
import { sliceMetadata } from "../../../src/kubernetes/endpoint-slice/slice-metadata.ts";
import { decodeEndpointSlice } from "../../../src/kubernetes/objects/decode.ts";
import { sliceContent } from "../../../src/kubernetes/objects/slice-content.ts";
import type { EndpointSliceObject } from "../../../src/kubernetes/objects/types.ts";
import type { WritableObject } from "../../../src/kubernetes/reconcile/object-writer.ts";
import type { Conditions, EndpointPort } from "../../../src/model/record.ts";
import {
  HEADLESS_LABEL,
  SERVICE_NAME_LABEL,
  SLICE_MANAGED_BY,
  SLICE_MANAGED_BY_LABEL,
  SOURCE_CLUSTER_LABEL,
  SOURCE_SERVICE_LABEL,
} from "../../../src/model/well-known-labels.ts";
import type { PlannedEndpoint, SlicePlan } from "../../../src/resolve/outputs/plan-slices.ts";
import { makeEndpoint, WEST } from "../../resolve/builders.ts";

export const OWNER = { apiVersion: "v1", kind: "Service", name: "derived", uid: "u1" };
/** Makes a plan one that kube-proxy ignores. */
export const IGNORED = { labels: { [HEADLESS_LABEL]: "" } };

const CONDITIONS: Readonly<Record<string, Conditions>> = {
  ready: { ready: true, serving: true, terminating: false },
  reserve: { ready: false, serving: true, terminating: true },
  idle: { ready: false, serving: false, terminating: false },
};

/** @param names one letter for each port */
export function portsOf(names: string): readonly EndpointPort[] {
  return Array.from(names, (name) => ({ name, protocol: "TCP", port: name.charCodeAt(0) }));
}

/**
 * @param text the name, the ports and the endpoints, as in `a pq ready1 reserve2 idle3 down4`. The origin reports all endpoints as
 *   ready, except those that are `down`
 */
export function planOf(text: string, changes: Partial<SlicePlan> = {}): SlicePlan {
  const [name = "", ports = "", ...endpoints] = text.split(" ");
  const { cluster = WEST, labels = { [SERVICE_NAME_LABEL]: OWNER.name } } = changes;
  return {
    name,
    cluster,
    addressType: "IPv4",
    ports: portsOf(ports),
    endpoints: endpoints.map(endpointOf),
    ...changes,
    labels: {
      [SLICE_MANAGED_BY_LABEL]: SLICE_MANAGED_BY,
      [SOURCE_SERVICE_LABEL]: "cart",
      [SOURCE_CLUSTER_LABEL]: cluster,
      ...labels,
    },
  };
}

function endpointOf(word: string): PlannedEndpoint {
  const state = word.slice(0, -1);
  const conditions = CONDITIONS[state === "down" ? "idle" : state]!;
  const endpoint = makeEndpoint(`10.2.0.${word.at(-1)}`, state === "down" ? conditions : {});
  return {
    endpoint,
    ...conditions,
    node: undefined,
    hostname: undefined,
    zone: undefined,
    forZones: [],
    forNodes: [],
  };
}

export function objectOf(plan: SlicePlan, metadata: object = {}): WritableObject {
  const identity = { namespace: "shop", name: plan.name, uid: plan.name, ownerReferences: [OWNER] };
  return { metadata: { ...identity, ...sliceMetadata(plan, undefined), ...metadata }, ...sliceContent(plan) };
}

/** A plan as the cache has it after its write. */
export function sliceOf(
  text: string,
  changes: Partial<SlicePlan> = {},
  metadata: object = {},
): EndpointSliceObject {
  return decodeEndpointSlice(objectOf(planOf(text, changes), metadata), String, "foreign")!;
}

/** The reverse of {@link planOf}, for an object that is sent. An endpoint that is `down` appears as `idle`. */
export function textOf(object: WritableObject): string {
  const { meta, ports, endpoints } = decodeEndpointSlice(object, String, "all")!;
  const words = endpoints.map(
    ({ address, ready, serving }) => `${ready ? "ready" : serving ? "reserve" : "idle"}${address.at(-1)}`,
  );
  return [meta.name, ports.map(({ name }) => name).join(""), ...words].join(" ").trim();
}
