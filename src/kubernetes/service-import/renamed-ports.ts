import type { Port } from "../../model/record.ts";
import type { SlicePlan } from "../../resolve/outputs/plan-slices.ts";
import type { ServicePort } from "../objects/types.ts";

/** The old name of each renamed port, by protocol and new name: `TCP/web` → `http`. */
type FormerNames = ReadonlyMap<string, string>;

export function formerNames(ports: readonly ServicePort[], wanted: readonly Port[]): FormerNames {
  const names = new Map<string, string>();
  for (const { name, protocol, port } of wanted) {
    const found = ports.find((other) => other.protocol === protocol && other.port === port);
    if (found !== undefined && found.name !== name) names.set(`${protocol}/${name}`, found.name);
  }
  return names;
}

/** Lists each renamed port in a planned EndpointSlice under both names, because kube-proxy finds endpoints by port name. */
export function withFormerNames(plan: SlicePlan, names: FormerNames): SlicePlan {
  const taken = new Set(plan.ports.map(({ name }) => name));
  const more = plan.ports.flatMap((port) => {
    const name = names.get(`${port.protocol}/${port.name}`);
    return name === undefined || taken.has(name) ? [] : [{ ...port, name }];
  });
  if (more.length === 0) return plan;
  return { ...plan, ports: [...plan.ports, ...more], originPorts: plan.originPorts ?? plan.ports };
}
