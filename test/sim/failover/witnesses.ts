import type { Endpoint } from "../../../src/model/record.ts";
import { SERVICE_NAME_LABEL } from "../../../src/model/well-known-labels.ts";
import { WITNESS_NAME } from "../../../src/model/witness.ts";
import type { MemoryApi } from "../../kubernetes/memory-api.ts";
import { SLICES } from "../../kubernetes/world.ts";
import { makeEndpoint } from "../../resolve/builders.ts";

/** The last number of a witness's address. No other pod has it. */
const WITNESS_NUMBER = 249;

export function witnessOn(node: number): Endpoint {
  return makeEndpoint(`10.1.${node}.${WITNESS_NUMBER}`, { node: `node-${node}` });
}

export function isWitness({ host }: { readonly host: string }): boolean {
  return host.startsWith("10.1.") && host.endsWith(`.${WITNESS_NUMBER}`);
}

/** Writes the EndpointSlice of the witnesses, as Kubernetes does for a Service without ports. */
export function setWitnesses(api: MemoryApi, witnesses: readonly Endpoint[]): void {
  api.put(SLICES, {
    metadata: {
      namespace: "causeway-system",
      name: WITNESS_NAME,
      labels: { [SERVICE_NAME_LABEL]: WITNESS_NAME },
    },
    addressType: "IPv4",
    endpoints: witnesses.map(({ address, node, ready }) => ({
      addresses: [address],
      nodeName: node!,
      conditions: { ready },
    })),
  });
}
