/** One of the Services that select the pods of a shop. */
export interface ServiceKind {
  readonly name: string;
  /** Which of the server's endpoints get connections while nothing fails. */
  readonly uses: "all" | "some" | "none";
  /** The spec of its FailoverPolicy, for these cluster ids. */
  readonly policy?: (server: string, client: string) => object;
  /** Number of additional endpoints in the client's cluster that never become ready. */
  readonly unreadyOwnEndpoints?: number;
  /** Whether the client resolves the name for each connection, with glibc. Otherwise it uses the ClusterSet IP. */
  readonly isResolved?: true;
}

const tier = (...clusters: readonly string[]) => ({ type: "Clusters", clusters });

export const NO_POLICY: ServiceKind = { name: "no-policy", uses: "all" };

export const BY_NAME: ServiceKind = { name: "by-name", uses: "all", isResolved: true };

export const ACTIVE_PASSIVE: ServiceKind = {
  name: "active-passive",
  uses: "all",
  policy: (server, client) => ({ mode: "ActivePassive", tiers: [tier(server), tier(client)] }),
};

/** Only the server exports this service. */
export const NO_STANDBY: ServiceKind = { name: "no-standby", uses: "all" };

export const ALL_SERVICES: readonly ServiceKind[] = [
  NO_POLICY,
  BY_NAME,
  { name: "one-tier", uses: "all", policy: (server, client) => ({ tiers: [tier(server, client)] }) },
  {
    name: "weights",
    uses: "some",
    policy: (server, client) => ({
      tiers: [tier(server, client)],
      weights: [
        { cluster: server, weight: 60 },
        { cluster: client, weight: 40 },
      ],
    }),
  },
  { name: "own-first", uses: "none", policy: () => ({}) },
  // The own cluster comes first, but has too few ready endpoints for all the traffic.
  { name: "spilling", uses: "some", policy: () => ({}), unreadyOwnEndpoints: 2 },
  ACTIVE_PASSIVE,
  NO_STANDBY,
];
