import type { Port } from "../../model/record.ts";
import type { SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import type { ServiceState } from "./service-view.ts";

/** The other names that a port has or can get in the derived Service, by protocol and wanted name: `TCP/web` → `http`. */
export type OtherNames = ReadonlyMap<string, ReadonlySet<string>>;

export function otherNames(ports: ServiceState["ports"], wanted: readonly Port[]): OtherNames {
  const names = new Map<string, Set<string>>();
  for (const { name, protocol, port } of wanted)
    for (const other of ports)
      if (other.protocol === protocol && other.port === port && other.name !== name)
        names.getOrInsert(`${protocol}/${name}`, new Set()).add(other.name);
  return names;
}

/** Lists each renamed port in a planned EndpointSlice under all its names, because kube-proxy finds endpoints by port name. */
export function withOtherNames(plan: SlicePlan, names: OtherNames): SlicePlan {
  if (names.size === 0) return plan;
  const byName = new Map(plan.ports.map((port) => [port.name, port]));
  for (const port of plan.ports)
    for (const name of names.get(`${port.protocol}/${port.name}`) ?? [])
      byName.getOrInsert(name, { ...port, name });
  if (byName.size === plan.ports.length) return plan;
  return { ...plan, ports: [...byName.values()], originPorts: plan.originPorts ?? plan.ports };
}
