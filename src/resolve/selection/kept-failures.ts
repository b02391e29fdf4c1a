/** Local pods that have failed the health check, and cannot be left out. They count as working in every plan, and are only reported. */
import { CAUSES } from "../../model/health.ts";
import type { ImportedCluster, ImportedEndpoint, KeptFailure } from "../../model/imported-service.ts";
import type { EndpointPort } from "../../model/record.ts";
import { failureAt } from "./endpoint-failures.ts";
import { isOnDownNode } from "./port-groups.ts";

/**
 * Returns the failure of a local pod that cannot be left out. Refusals that may be intended are reported separately.
 * @param ports those that the clients use, with the numbers at which the pod listens
 */
export function findKeptFailure(
  checked: ImportedEndpoint,
  ports: readonly EndpointPort[],
): readonly KeptFailure[] {
  if (checked.mayBeIntended) return [];
  const { address } = checked.endpoint;
  const used = checked.ports.filter((each) =>
    ports.some(({ port, protocol }) => port === each.port && protocol === each.protocol),
  );
  const failed = used.flatMap(({ name, port }) => {
    const cause = CAUSES.find((each) => each === failureAt(checked, name));
    return cause === undefined ? [] : { address, cause, port };
  });
  const [first] = failed;
  if (first === undefined) return [];
  return [failed.length < ports.length ? first : { address, cause: first.cause }];
}

/**
 * Keeps all local pods of a node-local service in use, because no other pod could take their clients. Only refusals are reported: a client
 * may reach the pod on its own node although this daemon does not.
 */
export function withNodeLocalPodsKept(own: ImportedCluster): ImportedCluster {
  const keptFailures = own.endpoints
    .flatMap((each) => findKeptFailure(each, each.ports))
    .filter(({ cause }) => cause === "refuses");
  const endpoints = own.endpoints.map((each) => {
    const { failure: _failure, failedPorts: _failedPorts, mayBeIntended: _mayBeIntended, ...working } = each;
    return isOnDownNode(each) ? each : working;
  });
  return { ...own, endpoints, ...(keptFailures.length > 0 && { keptFailures }) };
}
