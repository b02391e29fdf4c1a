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
  readonly responseStatus?: { readonly code?: number };
  readonly annotations?: Readonly<Record<string, string>>;
}

export const READS: ReadonlySet<string> = new Set(["get", "list", "watch"]);

/** Leaves out a last line that the server has not finished. */
export function readAuditLog(file: string): readonly AuditEvent[] {
  const lines = readFileSync(file, "utf8").split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line) as AuditEvent);
}

/** Returns the daemon's requests to its API server. None is missing, because the server logs a request before it responds. */
export function auditEvents(cluster: TestCluster, sinceMs = 0): readonly AuditEvent[] {
  return readAuditLog(join(cluster.facts.folder, "audit.log"))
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
