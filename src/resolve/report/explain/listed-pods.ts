import type { ImportedService } from "../../../model/imported-service.ts";
import { attachedObject } from "../attachment-report.ts";
import type { Explanation } from "./explain.ts";
import type { ExplainedEndpoint } from "./explain-endpoint.ts";

/**
 * Adds to the explanation of an import that a Service with the mode `all-pods` still lists the pods that the import leaves out.
 * @param views those of such Services
 */
export function withListedPods(explanation: Explanation, views: readonly ImportedService[]): Explanation {
  if (views.length === 0) return explanation;
  const notes = new Map<string, string>();
  for (const { service, clusters } of views)
    for (const { endpoint, listed } of clusters.flatMap(({ endpoints }) => endpoints)) {
      const withName = endpoint.hostname === undefined ? "" : ", with its name";
      if (listed) notes.getOrInsert(endpoint.address, `${attachedObject(service)} still lists it${withName}`);
    }
  const complete = (endpoint: ExplainedEndpoint): ExplainedEndpoint => {
    const note = endpoint.decision === "chosen" ? undefined : notes.get(endpoint.address);
    return note === undefined ? endpoint : { ...endpoint, because: `${endpoint.because}; ${note}` };
  };
  const clusters = explanation.clusters.map((each) => ({ ...each, endpoints: each.endpoints.map(complete) }));
  return { ...explanation, clusters };
}
