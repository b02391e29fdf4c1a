/** An explanation describes both IP families once if they agree. */
import type { Explanation } from "./explain.ts";
import type { ExplainedEndpoint } from "./explain-endpoint.ts";

type Routes = Explanation["places"];

/** Joins routes that differ only in their IP family. */
export function joinRoutes(routes: Routes): Routes {
  const groups = Map.groupBy(routes, (route) => JSON.stringify({ ...route, family: "" }));
  return Array.from(groups.values(), (same) => ({
    ...same[0]!,
    family: same.map(({ family }) => family).join(" and "),
  }));
}

/** @returns the endpoints that need their own line, and the IPv6 endpoints that are used just like the IPv4 ones */
export function joinEndpoints(endpoints: readonly ExplainedEndpoint[]): {
  readonly listed: readonly ExplainedEndpoint[];
  readonly alike: readonly ExplainedEndpoint[];
} {
  const { ipv4 = [], ipv6 = [] } = Object.groupBy(endpoints, ({ address }) =>
    address.includes(":") ? "ipv6" : "ipv4",
  );
  const usesOf = (all: readonly ExplainedEndpoint[]) =>
    all
      .map((each) => JSON.stringify({ ...each, address: "", originalAddress: "" }))
      .sort()
      .join();
  // If some endpoints of the cluster are not used, the reader needs to know which.
  const isUniform = new Set(endpoints.map(({ decision, because }) => decision + because)).size === 1;
  return isUniform && usesOf(ipv4) === usesOf(ipv6)
    ? { listed: ipv4, alike: ipv6 }
    : { listed: endpoints, alike: [] };
}
