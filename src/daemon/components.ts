import type { Logger } from "pino";
import type { NodeCheck } from "../checks/node-check.ts";
import type { PathCheck } from "../checks/path-check.ts";
import type { Config } from "../config/config.ts";
import type { ClusterDnsCheck } from "../dns/cluster-dns-check.ts";
import type { RequestRate } from "../dns/respond/request-rate.ts";
import type { SelfCheck } from "../dns/self-check.ts";
import type { DnsServer } from "../dns/server.ts";
import type { Gossip } from "../gossip/driver.ts";
import type { GrpcServer } from "../grpc/server.ts";
import type { TlsCredentials } from "../grpc/tls-credentials.ts";
import type { KubeClient } from "../kubernetes/client/client.ts";
import type { Kubernetes } from "../kubernetes/kubernetes.ts";
import type { ClusterId } from "../model/names.ts";
import type { Prober } from "../probe/prober.ts";
import type { Shift } from "../resolve/report/traffic-shift.ts";
import type { ChangeRecorder } from "../tracing/change-recorder.ts";
import type { ImportGrants } from "../trust/import-grants.ts";
import type { XdsServer } from "../xds/server.ts";
import type { WithdrawnImports } from "./facts/withdrawn-imports.ts";
import type { OutsideZone } from "./outside-zone.ts";
import type { Replica } from "./replica.ts";
import type { Resolver } from "./resolver.ts";

/**
 * The components of the daemon. A component is absent until it has started; /status, /metrics and /readyz show those that exist.
 */
export interface Components {
  readonly config: Config;
  readonly log: Logger;
  /** Fires when the daemon must stop. */
  readonly signal: AbortSignal;
  /** Wall-clock time. */
  readonly startedAtMs: number;
  readonly shifts: Map<Shift["direction"], number>;
  cluster?: ClusterId;
  credentials?: TlsCredentials;
  dns?: DnsServer;
  selfCheck?: SelfCheck;
  clusterDnsChecks?: readonly ClusterDnsCheck[];
  dnsLoad?: RequestRate;
  /** Stays absent without `outside.listen`. */
  outside?: OutsideZone;
  client?: Pick<KubeClient, "server" | "health">;
  kubernetes?: Kubernetes;
  resolver?: Resolver;
  changes?: ChangeRecorder;
  prober?: Prober;
  /** Stays absent if the check is off. */
  pathCheck?: PathCheck;
  /** Why the path check could not start. */
  pathCheckProblem?: string;
  /** Stays absent if xDS is off. */
  xds?: XdsServer;
  /** Stays absent if the check is off. */
  nodeCheck?: NodeCheck;
  gossip?: Gossip;
  grants?: ImportGrants;
  withdrawnImports?: WithdrawnImports;
  grpc?: GrpcServer;
  replica?: Replica;
  /** Why the leader could not reserve an epoch in the Kubernetes API. It needs this number to publish changes. */
  claimProblem?: string;
}
