import type { Conditions, Endpoint } from "../../model/record.ts";
import { hashText } from "../../resolve/selection/hash.ts";
import { fields, items, text } from "../../text/json.ts";
import type { EndpointSliceObject } from "./types.ts";

/** The endpoints of a slice that get traffic, by {@link addressKey}. The value is true for a ready endpoint. */
export type ReachedEndpoints = ReadonlyMap<number, boolean>;

type Listed = Conditions & Pick<Endpoint, "address">;

/** Whether kube-proxy sends traffic to an endpoint: it is ready, or serves while it terminates (KEP-1669). */
export function isReached({ ready, serving, terminating }: Conditions): boolean {
  return ready || (serving && terminating);
}

/** Hashes an address to 31 bits. A collision is harmless: it causes an unnecessary write of a slice. */
export function addressKey(address: string): number {
  return hashText(address) >>> 1;
}

/** Encodes each endpoint that gets traffic in two characters, to save memory: the result is cached for every slice. */
export function packReached(endpoints: readonly Listed[]): string {
  return pack(endpoints.filter(isReached));
}

/** Encodes the endpoints that get no traffic. */
export function packIdle(endpoints: readonly Listed[]): string {
  return pack(endpoints.filter((endpoint) => !isReached(endpoint)));
}

function pack(endpoints: readonly Listed[]): string {
  const units = endpoints.flatMap(({ address, ready }) => {
    const value = addressKey(address) * 2 + Number(ready);
    return [Math.floor(value / 2 ** 16), value % 2 ** 16];
  });
  return String.fromCharCode(...units); // One call: a concatenated string takes more memory.
}

function unpack(packed: string): ReachedEndpoints {
  const endpoints = new Map<number, boolean>();
  for (let at = 0; at < packed.length; at += 2) {
    const value = packed.charCodeAt(at) * 2 ** 16 + packed.charCodeAt(at + 1);
    endpoints.set(Math.floor(value / 2), value % 2 === 1);
  }
  return endpoints;
}

export function reachedIn({ reached, endpoints }: EndpointSliceObject): ReachedEndpoints {
  return unpack(reached ?? packReached(endpoints));
}

/** The endpoints of a slice that get no traffic, by {@link addressKey}. */
export function idleIn({ idle, endpoints }: EndpointSliceObject): Iterable<number> {
  return unpack(idle ?? packIdle(endpoints)).keys();
}

export function readReached(endpoints: unknown): readonly Listed[] {
  return items(endpoints).map((endpoint) => ({
    address: text(items(fields(endpoint).addresses)[0]),
    ...readHealth(endpoint),
  }));
}

/** A missing condition means ready, serving and not terminating (discovery.k8s.io/v1, EndpointConditions). */
export function readHealth(endpoint: unknown): Conditions {
  const { ready, serving, terminating } = fields(fields(endpoint).conditions);
  return { ready: ready !== false, serving: serving !== false, terminating: terminating === true };
}
