import assert from "node:assert/strict";
import type {
  ImportedCluster,
  ImportedEndpoint,
  ImportedService,
} from "../../../src/model/imported-service.ts";
import type { Endpoint, ServiceExportState } from "../../../src/model/record.ts";
import { hasFailed } from "../../../src/resolve/selection/cluster-eligibility.ts";
import { expectedAt, isAllowed, listedIn } from "./rules.ts";

/** The nodes of each cluster. */
export const NODES = ["node-0", "node-1", "node-2"];

/** The node of a pod or machine, by the last number of its IPv4 address. */
export function nodeOf(address: string): string {
  return NODES[Number(address.split(".").at(-1)) % NODES.length]!;
}

function isReadyOn(down: ReadonlySet<string>, { ready, node }: Endpoint): boolean {
  return ready && node !== undefined && down.has(node);
}

/** Marks the export of another cluster, as its daemon does. */
export function withDownNodes(state: ServiceExportState, down: ReadonlySet<string>): ServiceExportState {
  const endpoints = state.endpoints.map((each) =>
    isReadyOn(down, each) ? { ...each, isNodeDown: true as const } : each,
  );
  return { ...state, endpoints };
}

/** Checks that exactly the ready endpoints of this cluster that are on down nodes are marked. */
export function checkOwnMarks({ clusters }: ImportedService, down: ReadonlySet<string>): void {
  for (const { endpoint } of clusters.find(({ own }) => own)?.endpoints ?? [])
    assert.equal(endpoint.isNodeDown ?? false, isReadyOn(down, endpoint), `the mark of ${endpoint.address}`);
}

/**
 * Checks that an endpoint on a down node receives traffic only if no endpoint of its cluster, and none of a working cluster, can
 * take over. Other rules check that a service keeps its last endpoints.
 */
export function checkDownNodesAvoided(imported: ImportedService): void {
  const ports = imported.type === "Headless" ? [undefined] : imported.ports.map(({ name }) => name);
  for (const port of ports) {
    const used = new Set(port === undefined ? listedIn(imported) : expectedAt(imported, port));
    const readyOf = ({ endpoints }: ImportedCluster): readonly ImportedEndpoint[] =>
      endpoints.filter(
        ({ endpoint, ports }) =>
          endpoint.ready &&
          endpoint.family === "IPv4" &&
          (port === undefined || ports.some(({ name }) => name === port)),
      );
    const hasSubstitute = imported.clusters
      .filter((cluster) => isAllowed(cluster) && !hasFailed(cluster.eligibility ?? { kind: "serving" }))
      .some((cluster) => readyOf(cluster).some(({ failure }) => failure === undefined));
    for (const cluster of imported.clusters) {
      const ready = readyOf(cluster).map(({ endpoint }) => endpoint);
      if (!hasSubstitute && ready.every(({ isNodeDown }) => isNodeDown)) continue;
      const wrong = ready.filter(({ isNodeDown, address }) => isNodeDown && used.has(address));
      assert.deepEqual(wrong, [], `endpoints on down nodes receive traffic for ${port ?? "the name"}`);
    }
  }
}
