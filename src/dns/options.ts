import type { Logger } from "pino";
import type { HostPort } from "../model/network/host-port.ts";
import type { Clock } from "../runtime/clock.ts";
import type { DnsLimits } from "./dns-limits.ts";
import type { QueryLogSettings } from "./respond/query-log.ts";
import type { RateLimitSettings } from "./respond/rate-limit.ts";
import type { Delegation } from "./respond/responder.ts";
import type { loadLibc } from "./sockets/libc.ts";
import type { ZoneContent } from "./table/name-answers.ts";
import type { BackendChoice } from "./workers/worker-pool.ts";
import type { Spawn } from "./workers/worker-slot.ts";

/** Options of the DNS server. `config/dns-settings.ts` defines their defaults and valid ranges. They are not validated here. */
export interface DnsOptions {
  /** IP addresses and ports, for UDP and TCP. `::` also accepts IPv4 if no IPv4 address with the same port is listed. */
  readonly listen: readonly HostPort[];
  /** DNS zones. Each zone has the same names. */
  readonly zones?: readonly string[];
  readonly ttlSeconds?: number;
  /** TTL of negative answers; `respond/responder.ts` applies it. */
  readonly negativeTtlSeconds?: number;
  /** Addresses of `ns.dns.<zone>`, the name server of the zones; default: `defaultNameServers`. */
  readonly nameServers?: readonly string[];
  /** Default: the names of `clusterset.local`. */
  readonly content?: ZoneContent;
  readonly delegation?: Delegation;
  /** Number of threads that answer UDP. */
  readonly workers?: number;
  readonly backend?: BackendChoice;
  readonly limits?: Partial<DnsLimits>;
  /**
   * Address ranges of permitted clients, such as `10.0.0.0/8`. Packets of other clients are dropped. Default: all. The ranges
   * must contain the addresses in `listen` (loopback for a wildcard), because the self-check sends its queries from them.
   */
  readonly allow?: readonly string[];
  /** Default: no limit. One or two resolvers send all queries of a cluster, so they would exceed a limit per client. */
  readonly rateLimit?: RateLimitSettings;
  readonly queryLog?: QueryLogSettings;
  readonly log: Logger;
  /** Only tests set this option and the following ones. */
  readonly clock?: Clock;
  readonly loadLibc?: typeof loadLibc;
  /** Returns the current addresses of this host. */
  readonly hosts?: () => readonly string[];
  readonly spawn?: Spawn;
}
