import type { Logger } from "pino";
import type { probeEndpoint } from "../../health/probes/probe-endpoint.ts";
import type { KubeClient } from "../../kubernetes/client/client.ts";
import { DaemonError } from "../../model/errors.ts";
import { EMBEDDED_VERSION_SUFFIX } from "../../model/names.ts";
import { fields, text } from "../../text/json.ts";

/**
 * Sends probes only once the API server is known to be a real one. The endpoints of the demo and of the embedded API server are
 * made up, and can be real hosts of the user's network. Unlike the checks, probes also work outside a pod: a policy asks for them.
 */
export function guardProbes(
  probe: typeof probeEndpoint,
  client: Pick<KubeClient, "request">,
  log: Logger,
): typeof probeEndpoint {
  let isReal: Promise<boolean> | undefined;
  const readIsReal = async (signal: AbortSignal): Promise<boolean> => {
    const version = await readVersion(client, signal);
    if (version === "") isReal = undefined; // The next probe asks again.
    const isEmbedded = version.endsWith(EMBEDDED_VERSION_SUFFIX);
    if (isEmbedded) log.warn("probes are not sent: the pod addresses of the embedded API server are made up");
    return version !== "" && !isEmbedded;
  };
  return async (request, signal) => {
    isReal ??= readIsReal(signal);
    return (await isReal) ? probe(request, signal) : undefined;
  };
}

/** @returns an empty text if the server did not report its version */
async function readVersion(client: Pick<KubeClient, "request">, signal: AbortSignal): Promise<string> {
  try {
    const { body } = await client.request({ method: "GET", path: "/version", signal });
    return text(fields(body).gitVersion);
  } catch (error) {
    if (error instanceof DaemonError || signal.aborted) return "";
    throw error;
  }
}
