import type { AttachedService } from "../../../src/model/attached-service.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { Endpoint } from "../../../src/model/record.ts";
import { attachImport } from "../../../src/resolve/attach/attach-import.ts";
import { attachmentText } from "../../../src/resolve/report/attachment-report.ts";
import { reportAttachment } from "../../../src/resolve/report/report-attachment.ts";
import { resolveService } from "../../../src/resolve/resolve.ts";
import { toEndpoints } from "../../daemon/resolver/return-fixture.ts";
import { CART, EAST, HTTP, makeEndpoint, makeInput, makeState, NORTH, WEST } from "../builders.ts";

export const OWN = makeEndpoint("10.1.0.1");
export const west = makeState(WEST, {}, [makeEndpoint("10.2.0.1")]);
export const north = makeState(NORTH, {}, [makeEndpoint("10.3.0.1")]);
export const east = (...endpoints: readonly Endpoint[]) => makeState(EAST, {}, endpoints);
export const SIX_IN_WEST = makeState(WEST, {}, toEndpoints("rrrrrr", 2));

export function cart(more: Partial<AttachedService> = {}): AttachedService {
  const request = { kind: "valid", import: CART } as const;
  const own = { ownEndpoints: [OWN], trafficDistribution: undefined };
  return { service: CART, request, ports: [HTTP], ipFamilies: ["IPv4"], ...own, ...more };
}

/** Where the traffic goes, and then the problems. */
export function describe(attached: AttachedService, ...input: Parameters<typeof makeInput>): string {
  const imported = resolveService(makeInput(...input));
  const report = reportAttachment(CART, attached.request, imported, attachImport(attached, imported, EAST));
  return [
    attachmentText(report),
    ...report.problems.map(({ reason, message }) => `${reason}: ${message}`),
  ].join("\n");
}

export const only = (...clusters: readonly ClusterId[]) => ({
  request: { kind: "valid", import: CART, clusters } as const,
});
export const preferring = (...clusters: readonly ClusterId[]) => ({
  tiers: [{ kind: "clusters", clusters } as const],
});
export const NO_SELECTOR = { ownEndpoints: undefined };

export function attach(attached: AttachedService, ...input: Parameters<typeof makeInput>) {
  return attachImport(attached, resolveService(makeInput(...input)), EAST);
}
