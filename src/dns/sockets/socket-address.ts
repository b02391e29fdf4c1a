import { isIPv6 } from "node:net";

import ipaddr from "ipaddr.js";

import type { HostPort } from "../../model/network/host-port.ts";
import { AF_INET, AF_INET6 } from "./libc.ts";

/** Space for one address. It is enough for `struct sockaddr_in` (16 bytes) and `sockaddr_in6` (28 bytes). */
export const SOCKET_ADDRESS_BYTES = 32;
const IPV4_BYTES = 16;
const IPV6_BYTES = 28;
const PORT = 2;
const IPV4_ADDRESS = 4;
const IPV6_ADDRESS = 8;

export function writeSocketAddress(view: DataView, at: number, { host, port }: HostPort): number {
  const isV6 = isIPv6(host);
  for (let i = 0; i < SOCKET_ADDRESS_BYTES; i += 1) view.setUint8(at + i, 0);
  view.setUint16(at, isV6 ? AF_INET6 : AF_INET, true);
  view.setUint16(at + PORT, port);
  const start = at + (isV6 ? IPV6_ADDRESS : IPV4_ADDRESS);
  for (const [i, byte] of ipaddr.parse(host).toByteArray().entries()) view.setUint8(start + i, byte);
  return isV6 ? IPV6_BYTES : IPV4_BYTES;
}

export function readSocketAddress(view: DataView, at: number): HostPort {
  return { host: addressText(view, at), port: view.getUint16(at + PORT) };
}

export function addressText(view: DataView, at: number): string {
  const isV6 = view.getUint16(at, true) === AF_INET6;
  const start = at + (isV6 ? IPV6_ADDRESS : IPV4_ADDRESS);
  const bytes = Array.from({ length: isV6 ? 16 : 4 }, (_, i) => view.getUint8(start + i));
  return ipaddr.fromByteArray(bytes).toString();
}
