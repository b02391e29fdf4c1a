import type { ImportedCluster, ImportedEndpoint, ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { isPresent } from "../../model/pods.ts";
import { countEndpoints, samplesOf } from "./compact-endpoints.ts";

/** The pods of a cluster when it last got a pod with some port. */
interface Baseline {
  /** All ports of the pods with that port. */
  readonly ports: ReadonlySet<string>;
  /** The result of {@link countSuccessors}. */
  readonly successors: number;
}

/**
 * Notices that the last pods with a port were replaced by pods without it, as after a rollout that renames a container port. It is
 * no replacement if the pods of one port are scaled to zero, because no new pod appears that has only their other ports.
 */
export class ReplacedPorts {
  /** By service, and by cluster and port. Only for clusters that lack a port on some pods, or have no pods. */
  readonly #baselines = new Map<ServiceName, ReadonlyMap<string, Baseline>>();

  /** Must be called with each result of a service. @returns the ports whose pods were replaced in some cluster */
  update(
    service: ServiceName,
    before: ImportedService | undefined,
    after: ImportedService | undefined,
  ): readonly string[] {
    const known = this.#baselines.get(service);
    this.#baselines.delete(service);
    // The loss of the only port is an outage of the whole service.
    if (before === undefined || after === undefined || after.ports.length < 2) return [];
    const baselines = new Map<string, Baseline>();
    const replaced = new Set<string>();
    for (const exporter of after.clusters.filter(mayLackPort)) {
      const old = before.clusters.find(({ cluster }) => cluster === exporter.cluster) ?? exporter;
      for (const { name } of exporter.record.ports) {
        const key = `${exporter.cluster} ${name}`;
        const count = countWith(exporter, name);
        const baseline =
          count > countWith(old, name)
            ? baselineOf(exporter, name)
            : (known?.get(key) ?? baselineOf(old, name));
        if (baseline === undefined) continue;
        baselines.set(key, baseline);
        if (count === 0 && countSuccessors(exporter, name, baseline.ports) > baseline.successors)
          replaced.add(name);
      }
    }
    if (baselines.size > 0) this.#baselines.set(service, baselines);
    return [...replaced];
  }
}

/** The single pods behind a load balancer are not known. */
function mayLackPort(exporter: ImportedCluster): boolean {
  const present = samplesOf(exporter).filter(({ endpoint }) => isPresent(endpoint));
  const isComplete =
    present.length > 0 && present.every(({ ports }) => ports.length >= exporter.record.ports.length);
  return !isComplete && exporter.backingPods === undefined;
}

/** @returns undefined if no pod has the port */
function baselineOf(exporter: ImportedCluster, port: string): Baseline | undefined {
  const pods = samplesOf(exporter).filter((each) => isPodWith(each, port));
  const ports = new Set(pods.flatMap((each) => each.ports.map(({ name }) => name)));
  return pods.length === 0 ? undefined : { ports, successors: countSuccessors(exporter, port, ports) };
}

/** Counts the pods that lack a port, and have no port that its former pods lacked. */
function countSuccessors(exporter: ImportedCluster, port: string, formerPorts: ReadonlySet<string>): number {
  return countEndpoints(
    exporter,
    ({ endpoint, ports }) =>
      isPresent(endpoint) && ports.every(({ name }) => name !== port && formerPorts.has(name)),
  );
}

function countWith(exporter: ImportedCluster, port: string): number {
  return countEndpoints(exporter, (each) => isPodWith(each, port));
}

function isPodWith({ endpoint, ports }: ImportedEndpoint, port: string): boolean {
  return isPresent(endpoint) && ports.some(({ name }) => name === port);
}
