import { compareAtAddress, sortEndpoints } from "../model/network/address.ts";
import type { Endpoint } from "../model/record.ts";

export function mergeShards(shards: readonly (readonly Endpoint[])[]): readonly Endpoint[] {
  const sorted = sortEndpoints(shards.flat());
  return sorted.filter((endpoint, index) => {
    const before = sorted[index - 1];
    return endpoint.address !== before?.address || compareAtAddress(endpoint, before) !== 0;
  });
}

/** Reuses the objects in `before` for endpoints that did not change, so that later code can compare them with `===`. */
export function reuseEqual(endpoints: readonly Endpoint[], before: readonly Endpoint[]): readonly Endpoint[] {
  return endpoints.map((endpoint, at) => {
    const known = before[at];
    return known !== undefined && isEqual(endpoint, known) ? known : endpoint;
  });
}

/**
 * Replaces the endpoints of one shard (the part of a service's endpoints that is in one record) in a sorted list.
 * @returns undefined if the addresses changed, so that the list must be sorted again
 */
export function replaceShard(
  ordered: readonly Endpoint[],
  before: readonly Endpoint[],
  after: readonly Endpoint[],
): readonly Endpoint[] | undefined {
  if (before.length !== after.length) return undefined;
  let next = 0;
  const replaced = ordered.map((endpoint) => {
    if (endpoint !== before[next] || endpoint.address !== after[next]!.address) return endpoint;
    next += 1;
    return after[next - 1]!;
  });
  return next === before.length ? replaced : undefined;
}

/** Compares `ports` with `===`: equal port lists are interned, so they are nearly always the same object. */
function isEqual(a: Endpoint, b: Endpoint): boolean {
  return (
    a.address === b.address &&
    a.ready === b.ready &&
    a.serving === b.serving &&
    a.terminating === b.terminating &&
    a.isNodeDown === b.isNodeDown &&
    a.node === b.node &&
    a.zone === b.zone &&
    a.hostname === b.hostname &&
    a.ports === b.ports
  );
}
