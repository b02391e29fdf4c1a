import type { ServiceName } from "../../../src/model/names.ts";
import type { HostPort } from "../../../src/model/network/host-port.ts";
import type { MemoryApi } from "../../kubernetes/memory-api.ts";

/** What only the script knows about the clients of a cluster. `sim:failover -- --against` needs it to tell better from worse. */
export interface ClientFacts {
  /** The share of the clients' connections to an endpoint that fail now. Default: 0. */
  lossAt?(endpoint: HostPort, service: ServiceName): number;
  /** Whether an endpoint should have traffic while it works. Default: the local ones if there is a FailoverPolicy, and otherwise all. */
  isPreferred?(address: string, service: ServiceName): boolean;
  /** What the script has done last, in words. It must not depend on the daemon. */
  describe?(): string;
}

/** A world or a scene sets the facts for the API server of its clients' cluster. */
export const CLIENT_FACTS = new WeakMap<MemoryApi, ClientFacts>();
