/** Whether the cluster's DNS forwards a zone to the daemon. `/status` shows it in `dns.forwarding`. */
export interface ZoneForwarding {
  readonly zone: string;
  /**
   * - `pending`: there is no result yet;
   * - `verified`: a daemon answers the queries;
   * - `unverified`: the queries fail, but there is no evidence that clients are affected;
   * - `broken`: the queries fail, and clients are affected.
   */
  readonly state: "pending" | "verified" | "unverified" | "broken";
  /** The DNS servers that were queried, as `host:port`. */
  readonly servers: readonly string[];
  /** Why the queries fail; empty if they do not. */
  readonly reason: string;
  /** The cause is that the daemon's DNS Service has no ready pod. */
  readonly lacksDnsPod?: true;
}
