import { endianness } from "node:os";
import ipaddr from "ipaddr.js";

/**
 * Formats an address as in the socket tables of `/proc/net`, such as `0100007F:14B5`. The kernel prints 32-bit words in the
 * byte order of the machine.
 * @returns undefined for an invalid address
 */
export function procNetAddress(address = "", port = 0): string | undefined {
  if (!ipaddr.isValid(address)) return undefined;
  const bytes = Buffer.from(ipaddr.parse(address).toByteArray());
  if (endianness() === "LE") bytes.swap32();
  return `${bytes.toString("hex").toUpperCase()}${procNetPort(port)}`;
}

/** Formats a port as in the socket tables of `/proc/net`, for example `:14B5`. */
export function procNetPort(port: number): string {
  return `:${port.toString(16).toUpperCase().padStart(4, "0")}`;
}
