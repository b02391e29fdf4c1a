import type { ImportedCluster, ImportedEndpoint, ImportedService } from "../../model/imported-service.ts";
import type { ServiceName } from "../../model/names.ts";
import { isPresent } from "../../model/pods.ts";
import { countEndpoints, samplesOf } from "./compact-endpoints.ts";

/** The names of all ports that the pods with some port had, when their cluster last got such a pod. */
type Baseline = ReadonlySet<string>;

/**
 * Notices that the last pods with a port were replaced by pods without it, as after a rollout that renames a container port. Pods without
 * the port are no replacement if such pods ran from the start, because they may belong to another workload.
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
        if (count === 0 && hasSuccessor(exporter, name, baseline)) replaced.add(name);
      }
    }
    if (baselines.size > 0) this.#baselines.set(service, baselines);
    return [...replaced];
  }
}

/** Whether a cluster has no pods, or a pod that lacks a port. False behind a load balancer, where the ports of each pod are unknown. */
function mayLackPort(exporter: ImportedCluster): boolean {
  const present = samplesOf(exporter).filter(({ endpoint }) => isPresent(endpoint));
  const isComplete =
    present.length > 0 && present.every(({ ports }) => ports.length >= exporter.record.ports.length);
  return !isComplete && exporter.backingPods === undefined;
}

/** @returns undefined if no pod has the port, or some pods already look like successors */
function baselineOf(exporter: ImportedCluster, port: string): Baseline | undefined {
  const pods = samplesOf(exporter).filter((each) => isPodWith(each, port));
  const ports = new Set(pods.flatMap((each) => each.ports.map(({ name }) => name)));
  return pods.length === 0 || hasSuccessor(exporter, port, ports) ? undefined : ports;
}

/** Whether a pod lacks the port, and has only other ports of the baseline. */
function hasSuccessor(exporter: ImportedCluster, port: string, baseline: Baseline): boolean {
  return samplesOf(exporter).some(
    ({ endpoint, ports }) =>
      isPresent(endpoint) && ports.every(({ name }) => name !== port && baseline.has(name)),
  );
}

function countWith(exporter: ImportedCluster, port: string): number {
  return countEndpoints(exporter, (each) => isPodWith(each, port));
}

function isPodWith({ endpoint, ports }: ImportedEndpoint, port: string): boolean {
  return isPresent(endpoint) && ports.some(({ name }) => name === port);
}
