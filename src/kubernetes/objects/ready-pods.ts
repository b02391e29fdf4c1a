import { parseAddress } from "../../model/network/address.ts";
import { fields, items, text } from "../../text/json.ts";
import { readHealth } from "./reached-endpoints.ts";
import type { EndpointSliceObject } from "./types.ts";

/** Accepts only names without the separators of {@link packReadyPods} (space and `=`). The API server does not validate `targetRef`. */
const POD_NAME = /^[-._a-z0-9]{1,253}$/;

/** Encodes the address and Pod name of each ready endpoint in one string, to save memory. Undefined if no ready endpoint names a Pod. */
export function packReadyPods(endpoints: unknown): string | undefined {
  const pairs: string[] = [];
  for (const endpoint of items(endpoints)) {
    const { addresses, targetRef } = fields(endpoint);
    const { kind, name } = fields(targetRef);
    if (kind !== "Pod" || !POD_NAME.test(text(name)) || !readHealth(endpoint).ready) continue;
    const parsed = parseAddress(text(items(addresses)[0]));
    if (parsed !== undefined) pairs.push(`${parsed.address}=${text(name)}`);
  }
  return pairs.length === 0 ? undefined : pairs.sort().join(" ");
}

/** Returns the Pod names of the ready endpoints of a slice, by address. */
export function readyPodsIn({ readyPods }: EndpointSliceObject): ReadonlyMap<string, string> {
  return new Map(readyPods?.split(" ").map((pair) => pair.split("=") as [address: string, name: string]));
}
