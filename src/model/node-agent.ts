import { fields, text, timeMs } from "../text/json.ts";
import { isEndpointAddress, parseAddress } from "./network/address.ts";

/** Name of the ConfigMap in which the leader lists failed addresses. It is in the namespace of the node agent. */
export const FAILED_ADDRESSES_NAME = "causeway-failed-addresses";
/** Name of the agent's DaemonSet, service account and default namespace. */
export const NODE_AGENT_NAME = "causeway-node-agent";
/** Exit status of an agent that cannot use the kernel, `nft` or `conntrack`. */
export const NODE_AGENT_UNUSABLE_STATUS = 3;

export const MAX_FAILED_ADDRESSES = 5_000;
/** A list that the leader has not renewed for this time counts as empty. */
export const LIST_EXPIRY_MS = 120_000;

export interface AddressList {
  readonly addresses: readonly string[];
  /** Wall clock of the leader; 0 if the list has no valid time. */
  readonly renewedAtMs: number;
}

/** Reads the ConfigMap, and leaves out each line that is not the address of an endpoint. */
export function readAddressList(configMap: unknown): AddressList {
  const data = fields(fields(configMap).data);
  const addresses = text(data.addresses)
    .split("\n", MAX_FAILED_ADDRESSES)
    .flatMap((line) => parseAddress(line) ?? [])
    .filter(isEndpointAddress)
    .map(({ address }) => address);
  return { addresses, renewedAtMs: timeMs(data.renewTime) ?? 0 };
}
