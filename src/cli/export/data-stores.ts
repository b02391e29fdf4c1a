/** Guesses which Services are data stores. Each cluster usually has its own, so their clients must not fail over. */
import { keyOf } from "../../kubernetes/objects/resources.ts";
import type { ServiceObject } from "../../kubernetes/objects/types.ts";
import type { KubeObject } from "../../setup/object-types.ts";
import { fields, items, type JsonObject } from "../../text/json.ts";
import { LabelIndex } from "../common/label-index.ts";

const USUAL_PORTS: ReadonlyMap<unknown, string> = new Map(
  Object.entries({
    ActiveMQ: [61_616],
    Cassandra: [9_042],
    ClickHouse: [8_123],
    CockroachDB: [26_257],
    CouchDB: [5_984],
    Elasticsearch: [9_200],
    etcd: [2_379],
    Hazelcast: [5_701],
    Kafka: [9_092],
    Memcached: [11_211],
    MongoDB: [27_017],
    MQTT: [1_883, 8_883],
    MySQL: [3_306],
    NATS: [4_222],
    Neo4j: [7_687],
    "Oracle Database": [1_521],
    PgBouncer: [6_432],
    PostgreSQL: [5_432],
    ProxySQL: [6_033],
    Pulsar: [6_650],
    RabbitMQ: [5_671, 5_672],
    Redis: [6_379, 26_379],
    "SQL Server": [1_433],
    ZooKeeper: [2_181],
  }).flatMap(([program, ports]) => ports.map((port) => [port, program] as const)),
);

/** What a Pod, or the template of a workload, shows of its data. */
export interface PodTraits {
  readonly namespace: string | undefined;
  readonly labels: JsonObject;
  readonly isOfStatefulSet: boolean;
  readonly hasClaim: boolean;
  readonly ports: readonly JsonObject[];
}

/** @param object a Pod, or an object with `spec.template`, such as a Deployment. The traits of any other object match no Service */
export function readPodTraits(object: KubeObject): PodTraits {
  const pod = fields(object.kind === "Pod" ? object : fields(object.spec).template);
  const [metadata, spec] = [fields(pod.metadata), fields(pod.spec)];
  const kinds = [object.kind, ...items(metadata.ownerReferences).map((owner) => fields(owner).kind)];
  return {
    namespace: object.metadata.namespace,
    labels: fields(metadata.labels),
    isOfStatefulSet: kinds.includes("StatefulSet"),
    hasClaim: items(spec.volumes).some((volume) => fields(volume).persistentVolumeClaim),
    ports: items(spec.containers).flatMap((container) => items(fields(container).ports).map(fields)),
  };
}

/** Returns the keys of the Services that look like data stores, each with the reason as the end of a sentence. */
export function findDataStores(
  services: readonly ServiceObject[],
  pods: readonly PodTraits[],
): ReadonlyMap<string, string> {
  const index = new LabelIndex(
    pods,
    ({ labels }) => labels,
    ({ namespace }) => namespace,
  );
  const found = new Map<string, string>();
  for (const service of services) {
    const sign = whyDataStore(service, index);
    if (sign !== undefined) found.set(keyOf(service.meta), sign);
  }
  return found;
}

function whyDataStore(
  { meta, target, ports }: ServiceObject,
  pods: LabelIndex<PodTraits>,
): string | undefined {
  if (target === undefined) return undefined;
  const selected = pods.select(meta.namespace, target.selector);
  if (selected.some(({ isOfStatefulSet }) => isOfStatefulSet)) return "its pods belong to a StatefulSet";
  if (selected.some(({ hasClaim }) => hasClaim)) return "its pods mount a PersistentVolumeClaim";
  const targets: readonly unknown[] = Object.values(target.ports);
  const named = selected.flatMap((pod) => pod.ports.filter(({ name }) => targets.includes(name)));
  const numbers = [...ports.map(({ port }) => port), ...targets, ...named.map((port) => port.containerPort)];
  const usual = numbers.find((number) => USUAL_PORTS.has(number));
  return usual === undefined ? undefined : `it has port ${Number(usual)}, as ${USUAL_PORTS.get(usual)} does`;
}
