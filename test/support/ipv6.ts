import { networkInterfaces } from "node:os";

const hasLoopback = Object.values(networkInterfaces()).some((all) =>
  all?.some(({ address }) => address === "::1"),
);

/** Options of a test that uses IPv6 sockets. Many containers have no IPv6 address. */
export const NEEDS_IPV6 = { skip: !hasLoopback && "needs the address ::1" };

/** Each loopback address, with the options of a test that uses it. */
export const LOOPBACKS = [
  ["127.0.0.1", {}],
  ["::1", NEEDS_IPV6],
] as const;
