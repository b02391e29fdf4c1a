import type { TrafficRoute } from "../../model/failover.ts";
import type {
  Demotion,
  EndpointRole,
  ImportedCluster,
  ImportedEndpoint,
  ImportedService,
} from "../../model/imported-service.ts";
import { type EndpointPort, type IpFamily, isDraining, type ServiceType } from "../../model/record.ts";
import { memoizeByPorts } from "../merge/merge-ports.ts";

export type Ports = readonly EndpointPort[];

/** Ports of one endpoint that are used in the same way. */
export interface PortPart {
  readonly ports: Ports;
  /** Undefined if the endpoint is used normally. Otherwise its ports are a fallback or unused, see {@link EndpointRole}. */
  readonly role: Exclude<EndpointRole, "removed"> | undefined;
  /** Whether other endpoints have the role `reserve` for these ports. Only set if this endpoint terminates and still serves. */
  readonly hasReserve: boolean;
}

type Split = (ports: Ports) => readonly PortPart[];

const ROLES = [undefined, "lastResort", "reserve", "idle"] as const;
const USES = ROLES.flatMap((role) => [false, true].map((hasReserve) => ({ role, hasReserve })));
const NO_PORTS: ReadonlySet<string> = new Set();
const NO_DEMOTIONS: readonly Demotion[] = [];

/** Returns a function that splits the ports of an endpoint by how they are used. */
export function portSplitter(
  imported: ImportedService,
  cluster: ImportedCluster,
  family: IpFamily,
): (endpoint: ImportedEndpoint) => readonly PortPart[] {
  const reserved = listReservedPorts(imported.failover?.routes ?? [], family);
  const splits = new Map<readonly Demotion[], Split>();
  const splitsOfDraining = new Map<readonly Demotion[], Split>();
  return ({ endpoint, ports, demotions = cluster.demotions ?? NO_DEMOTIONS }) => {
    const draining = isDraining(endpoint);
    const known = draining ? splitsOfDraining : splits;
    let split = known.get(demotions);
    if (split === undefined) {
      split = memoizeByPorts(createSplit(imported.type, demotions, family, draining ? reserved : NO_PORTS));
      known.set(demotions, split);
    }
    return split(ports);
  };
}

function listReservedPorts(routes: readonly TrafficRoute[], family: IpFamily): ReadonlySet<string> {
  const reserved = routes.filter(
    (route) =>
      route.family === family &&
      route.tiers.some(({ clusters }) => clusters.some(({ reserve }) => reserve > 0)),
  );
  return new Set(reserved.flatMap(({ ports }) => ports));
}

function createSplit(
  type: ServiceType,
  all: readonly Demotion[],
  family: IpFamily,
  reserved: ReadonlySet<string>,
): Split {
  const demotions = all.filter((demotion) => demotion.family === family);
  const whole: Split = (ports) => [{ ports, role: undefined, hasReserve: false }];
  // For a headless service, a demotion always has the role `idle`, and applies to all ports.
  if (type === "Headless")
    return demotions.length > 0 ? (ports) => [{ ports, role: "idle", hasReserve: false }] : whole;
  if (demotions.length === 0 && reserved.size === 0) return whole;
  const roles = new Map(demotions.map(({ port, role }) => [port, role]));
  return (ports) => {
    if (ports.length === 0) return whole(ports);
    const parts: PortPart[] = [];
    for (const { role, hasReserve } of USES) {
      const part = ports.filter(({ name }) => roles.get(name) === role && reserved.has(name) === hasReserve);
      if (part.length === ports.length) return [{ ports, role, hasReserve }];
      if (part.length > 0) parts.push({ ports: part, role, hasReserve });
    }
    return parts;
  };
}
