import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { TestCluster } from "./test-cluster.ts";

/** A request of the daemon in the API server's audit log. */
export interface AuditEvent {
  readonly verb: string;
  readonly requestURI: string;
  readonly requestReceivedTimestamp: string;
  /** When the response was complete. */
  readonly stageTimestamp: string;
  readonly objectRef?: {
    readonly apiGroup?: string;
    readonly resource?: string;
    readonly subresource?: string;
    readonly namespace?: string;
    readonly name?: string;
  };
  readonly annotations?: Readonly<Record<string, string>>;
}

const READS: ReadonlySet<string> = new Set(["get", "list", "watch"]);

/** Returns the daemon's requests to its API server. None is missing, because the server logs a request before it responds. */
export function auditEvents(cluster: TestCluster, sinceMs = 0): readonly AuditEvent[] {
  const lines = readFileSync(join(cluster.facts.folder, "audit.log"), "utf8").trimEnd().split("\n");
  return lines
    .map((line) => JSON.parse(line) as AuditEvent)
    .filter((event) => Date.parse(event.requestReceivedTimestamp) >= sinceMs)
    .filter(({ requestURI }) => !requestURI.includes("dryRun=")); // Tests send these with the daemon's token.
}

/** Write requests of the daemon, such as `update clustersetmembers/status east`. */
export function writes(cluster: TestCluster, sinceMs: number): readonly string[] {
  return auditEvents(cluster, sinceMs)
    .filter(({ verb }) => !READS.has(verb))
    .map(({ verb, objectRef = {} }) => {
      const { resource, subresource, name } = objectRef;
      return `${verb} ${resource}${subresource === undefined ? "" : `/${subresource}`} ${name}`;
    });
}
