import type { Finding } from "../../model/health.ts";
import type { EndpointFailure, ImportedEndpoint } from "../../model/imported-service.ts";
import { formatHostPort } from "../../model/network/host-port.ts";
import type { Endpoint, EndpointPort } from "../../model/record.ts";

/** Finds what the health check has concluded about an endpoint. Without a port, only findings about its node apply. */
export type FindingOf = (
  endpoint: Pick<Endpoint, "address" | "family" | "node">,
  port: Pick<EndpointPort, "name" | "port"> | undefined,
) => Finding | undefined;

/** Combines all evidence about a ready endpoint. For each port, the failure that leaves it out most surely applies. */
export function failuresOf(
  { endpoint, ports }: ImportedEndpoint,
  hasProbeFailed: boolean,
  findingOf: FindingOf | undefined,
): Pick<ImportedEndpoint, "failure" | "failedPorts"> | undefined {
  if (endpoint.isNodeDown) return { failure: "nodeDown" };
  const all = (ports.length > 0 ? ports : [undefined]).map((port): EndpointFailure | undefined => {
    const finding = findingOf?.(endpoint, port?.protocol === "TCP" ? port : undefined);
    if (finding !== undefined && !finding.isRecovering) return finding.cause;
    return hasProbeFailed ? "probeFailed" : finding && "recovering";
  });
  const [first] = all;
  if (all.every((each) => each === first)) return first && { failure: first };
  const failedPorts = ports.flatMap(({ port, protocol }, at) =>
    all[at] === undefined ? [] : { port, protocol, failure: all[at] },
  );
  const worst = all.includes(undefined) ? undefined : all.includes("recovering") ? "recovering" : first;
  return { failedPorts, ...(worst && { failure: worst }) };
}

/** @param portName undefined for clients that use any port of an address: the endpoint then fails only if all ports do */
export function failureAt(
  { failure, failedPorts, ports }: ImportedEndpoint,
  portName: string | undefined,
): EndpointFailure | undefined {
  if (failedPorts === undefined || portName === undefined) return failure;
  const used = ports.find(({ name }) => name === portName);
  return failedPorts.find(({ port, protocol }) => port === used?.port && protocol === used.protocol)?.failure;
}

/** @param unresponsive `IP:port`, because several endpoints can have the same address */
export function isUnresponsive(
  unresponsive: ReadonlySet<string>,
  host: string,
  ports: readonly EndpointPort[],
): boolean {
  return unresponsive.size > 0 && ports.some(({ port }) => unresponsive.has(formatHostPort({ host, port })));
}
