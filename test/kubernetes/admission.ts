/** Admission webhooks for the API server in memory. */
import type { Clock } from "../../src/runtime/clock.ts";
import { fields, items, type JsonObject } from "../../src/text/json.ts";
import { type MemoryFault, type MemoryRequest, status } from "./memory-api.ts";

/** The default of a webhook's `timeoutSeconds`. */
export const WEBHOOK_TIMEOUT_MS = 10_000;
export const FINALIZER = "example.com/backup";

/** A webhook for Services that never responds, with `failurePolicy: Fail`. */
export function hangServiceWrites(clock: Clock): MemoryFault {
  const timeout = status(
    500,
    "InternalError",
    'failed calling webhook "policy.example.com": context deadline exceeded',
  );
  return ({ verb, resource }) =>
    resource === "services" && verb !== "list"
      ? clock.sleep(WEBHOOK_TIMEOUT_MS).then(() => timeout)
      : undefined;
}

/** Gives Services a `trafficDistribution`, and their ports an `appProtocol`, unless they have one. */
export function addServiceDefaults({ resource, body }: MemoryRequest): JsonObject {
  if (resource !== "services") return body;
  const spec = fields(body.spec);
  const ports = items(spec.ports).map((port) => ({ appProtocol: "example.com/any", ...fields(port) }));
  return { ...body, spec: { trafficDistribution: "PreferClose", ...spec, ports } };
}
