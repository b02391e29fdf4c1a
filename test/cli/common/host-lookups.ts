import { Resolver } from "node:dns/promises";
import type { TestContext } from "node:test";

/** Replaces DNS for one test, so that no query leaves the machine. @returns the IPv4 addresses by host name, for the test to fill */
export function mockHostLookups({ mock }: TestContext): Map<string, readonly string[]> {
  const addresses = new Map<string, readonly string[]>();
  mock.method(Resolver.prototype, "resolve4", async (host: string) => addresses.get(host) ?? []);
  mock.method(Resolver.prototype, "resolve6", async () => []);
  return addresses;
}
