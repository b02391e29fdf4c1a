import { isIP } from "node:net";
import type { HostPort } from "../model/network/host-port.ts";

const ADDRESS = /^(?:\[([^\]]{1,64})\]|([^:[\]]{1,253})):([0-9]{1,5})$/;
const HOST_NAME = /^[A-Za-z0-9_-]{1,63}(\.[A-Za-z0-9_-]{1,63})*\.?$/;

/** Parses `host:port`, with IPv6 addresses in brackets; undefined for anything else. */
export function parseAddress(text: string): HostPort | undefined {
  const [, bracketed, plain, digits] = ADDRESS.exec(text) ?? [];
  const port = Number(digits);
  if (!(port >= 1 && port <= 65_535)) return undefined;
  if (bracketed !== undefined) return isIP(bracketed) === 6 ? { host: bracketed, port } : undefined;
  return plain !== undefined && HOST_NAME.test(plain) ? { host: plain, port } : undefined;
}
