import { isEndpointAddress, parseAddress } from "../../model/network/address.ts";

/** `host:port` or `[v6]:port`. */
const HOST = /^(?:\[([^\]]+)\]|([^:]+)):\d+$/;
/** Names that getaddrinfo reads as an IPv4 address: `127.1`, `0x7f000001`, `2130706433`. */
const NUMERIC_NAME = /(^|\.)(\d+|0x[0-9a-f]*)\.?$/i;
/** Usual names of such addresses. The transport checks the address behind any other name (`DialTarget.isRemoteOnly`). */
const LOCAL_NAME =
  /(^|\.)localhost\.?$|^(localhost\.localdomain|ip6-(localhost|loopback)|metadata\.google\.internal)\.?$/i;

/**
 * Whether a `host:port` leads to this machine or its network segment instead of another cluster: a loopback, link-local,
 * unspecified, multicast or cloud metadata address, a usual name of one, or a numeric name.
 */
export function isLocalAddress(hostPort: string): boolean {
  const [, v6, name = ""] = HOST.exec(hostPort) ?? [];
  const address = parseAddress(v6 ?? name);
  if (address !== undefined) return !isEndpointAddress(address);
  return v6 !== undefined || NUMERIC_NAME.test(name) || LOCAL_NAME.test(name);
}
