import type { BlockList, Socket } from "node:net";
import { isEndpointAddress, parseAddress } from "../model/network/address.ts";

const LOCAL_ADDRESSES: Pick<BlockList, "check"> = {
  check(text) {
    const address = typeof text === "string" ? parseAddress(text) : undefined;
    return address === undefined || !isEndpointAddress(address);
  },
};

/**
 * Makes a new socket refuse loopback, link-local and cloud metadata addresses. The check applies after the name is resolved,
 * because a peer controls the DNS records of the names that it announces. grpc-js cannot pass the option `blockList` of
 * `net.Socket`, so this function sets the property in which Node keeps that option.
 */
export function refuseLocalAddresses(socket: Socket): void {
  Object.assign(socket, { blockList: LOCAL_ADDRESSES });
}
