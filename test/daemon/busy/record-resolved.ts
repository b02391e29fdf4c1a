import type { ServiceName } from "../../../src/model/names.ts";
import type { SimulatedDaemon } from "../../sim/failover/daemon.ts";

/** Returns a set to which each service is added that the daemon resolves from now on. */
export function recordResolved({ pipeline }: SimulatedDaemon): Set<ServiceName> {
  const resolved = new Set<ServiceName>();
  const { memory } = pipeline.resolver;
  const record = memory.record.bind(memory);
  memory.record = (service, imported) => {
    resolved.add(service);
    return record(service, imported);
  };
  return resolved;
}
