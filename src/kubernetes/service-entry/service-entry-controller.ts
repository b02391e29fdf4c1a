import { hash } from "node:crypto";
import { isServiceName, namespaceOf, parseServiceName, type ServiceName } from "../../model/names.ts";
import { MANAGED_BY, MANAGED_BY_LABEL } from "../../model/well-known-labels.ts";
import type { ClusterWarning } from "../../problems/facts.ts";
import { KeyIndex } from "../../runtime/key-index.ts";
import { canonicalText, fields, items, text } from "../../text/json.ts";
import type { Informer } from "../informer/informer.ts";
import { decodeMeta, isMarkedManaged } from "../objects/decode-metadata.ts";
import { keyOf, objectKey, resourceName, SERVICE_ENTRIES } from "../objects/resources.ts";
import type { ObjectMeta } from "../objects/types.ts";
import type { ControllerContext } from "../reconcile/controller-context.ts";
import { isLargeImport } from "../reconcile/large-runs.ts";
import type { Priority } from "../reconcile/priority.ts";
import { ReconcileOutcome, type ReconcileResult } from "../reconcile/reconcile-result.ts";
import { SkippedRuns } from "../reconcile/skipped-runs.ts";
import { WorkQueue } from "../reconcile/workqueue.ts";
import { derivedKey, importOf } from "../service-import/derived-service.ts";
import { type ServiceEntrySpec, serviceEntrySpecs, serviceInEntryName } from "./service-entry-spec.ts";

interface ServiceEntryObject {
  readonly meta: ObjectMeta;
  readonly isManaged: boolean;
  /** The services that the name or the hosts of the ServiceEntry refer to. Only services of the same namespace count. */
  readonly services: readonly ServiceName[];
  readonly specDigest: string;
}

const UNAVAILABLE = {
  absent: "The Kubernetes API does not have this kind; install Istio, or set istio.serviceEntries to none",
  forbidden: "The daemon may not list this kind; apply deploy/with/istio/rbac.yaml",
} as const;

const AMBIENT_WARNING: ClusterWarning = {
  reason: "ServiceEntriesInAmbient",
  object: "istio.serviceEntries",
  message:
    "In Istio's ambient mode, a ServiceEntry and a derived Service compete for each ClusterSet IP, so connections can fail: stop writing ServiceEntries and delete them, see deploy/with/istio/sidecars.md. Sidecars then lose mutual TLS to imports",
};

/**
 * Writes an Istio ServiceEntry for each import with a ClusterSet IP, because sidecars ignore imported EndpointSlices. The
 * controller starts its own informer, so that the daemon sends no request for this kind unless the controller is enabled.
 */
export class ServiceEntryController {
  readonly queue: WorkQueue;
  readonly #context: ControllerContext;
  readonly #dnsZone: string;
  readonly #entries: Informer<ServiceEntryObject>;
  readonly #skipped: SkippedRuns;
  readonly #keysByService = new KeyIndex<ServiceName>();
  readonly #errors = new Map<ServiceName, string>();

  constructor(context: ControllerContext, dnsZone: string) {
    const { informers } = context;
    this.#context = context;
    this.#dnsZone = dnsZone;
    this.queue = new WorkQueue({
      ...context,
      name: "serviceEntries",
      reconcile: (key, signal, priority) => this.#reconcile(parseServiceName(key), signal, priority),
      isLarge: (key) => isLargeImport(context.resolver.table.get(parseServiceName(key))),
    });
    this.#skipped = new SkippedRuns(this.queue);
    this.#entries = informers.start(SERVICE_ENTRIES, (raw) => this.#decode(raw));
    this.#entries.onChange((key, next, previous) => this.#entryChanged(key, next, previous));
    this.#entries.onState(() => this.enqueueAll());
    informers.services.onChange((_key, next) => {
      const service = importOf(next);
      if (service !== undefined) this.queue.add(service);
    });
    informers.imports.onChange((key, next) => {
      if ((next === undefined || next.meta.deleting) && isServiceName(key)) this.queue.add(key);
    });
  }

  enqueueAll(): void {
    if (this.#context.isLeader()) this.#skipped.enqueue();
    for (const { service } of this.#context.resolver.table.values())
      this.queue.add(service, { priority: "background" });
    for (const service of this.#keysByService.values()) this.queue.add(service, { priority: "background" });
  }

  /** @param priorities a service that is not in this map has the default priority */
  servicesResolved(services: Iterable<ServiceName>, priorities?: ReadonlyMap<ServiceName, Priority>): void {
    for (const service of services)
      this.queue.add(service, { priority: priorities?.get(service) ?? "default" });
  }

  /** Whether the kind is missing or forbidden, so that no ServiceEntry is written. */
  get isUnavailable(): boolean {
    return this.#entries.state in UNAVAILABLE;
  }

  /** Whether the last write for a service was refused, or another ServiceEntry has its host. Only the leader knows that. */
  isUnwritten(service: ServiceName): boolean {
    return this.#context.isLeader() && this.#errors.has(service);
  }

  warnings(): readonly ClusterWarning[] {
    const { meshProxy } = this.#context.local.dataPlane.traits;
    return [...(meshProxy?.conflictsWithServiceEntries ? [AMBIENT_WARNING] : []), ...this.#listUnwritten()];
  }

  #listUnwritten(): readonly ClusterWarning[] {
    const reason = "ServiceEntryNotWritten";
    const { state } = this.#entries;
    if (state === "absent" || state === "forbidden")
      return [{ reason, object: resourceName(SERVICE_ENTRIES), message: UNAVAILABLE[state] }];
    if (!this.#context.isLeader()) return [];
    return Array.from(this.#errors, ([object, message]) => ({ reason, object, message }));
  }

  /** @returns undefined for a ServiceEntry that refers to no service of the clusterset, so that it is not cached */
  #decode(raw: unknown): ServiceEntryObject | undefined {
    const meta = decodeMeta(raw, this.#context.informers.intern, "all");
    if (meta === undefined) return undefined;
    const { spec } = fields(raw);
    const named = serviceInEntryName(meta.name);
    const isManaged = named !== undefined && isMarkedManaged(raw);
    const suffix = `.${meta.namespace}.svc.${this.#dnsZone}`;
    const hosts = isManaged ? [] : items(fields(spec).hosts).map(text);
    const names = hosts.flatMap((host) => (host.endsWith(suffix) ? host.slice(0, -suffix.length) : []));
    const services = [named ?? "", ...names].map((name) => `${meta.namespace}/${name}`).filter(isServiceName);
    return services.length === 0 ? undefined : { meta, isManaged, services, specDigest: digestOf(spec) };
  }

  #entryChanged(
    key: string,
    next: ServiceEntryObject | undefined,
    previous: ServiceEntryObject | undefined,
  ): void {
    for (const service of previous?.services ?? []) {
      this.#keysByService.delete(service, key);
      this.queue.add(service);
    }
    for (const service of next?.services ?? []) {
      this.#keysByService.add(service, key);
      this.queue.add(service);
    }
  }

  async #reconcile(service: ServiceName, signal: AbortSignal, priority: Priority): Promise<ReconcileResult> {
    if (!this.#context.isLeader()) this.#skipped.record(service, priority, () => this.#isApplied(service));
    const outcome = new ReconcileOutcome();
    const mayWrite = this.#context.isLeader() && this.#entries.state === "synced";
    const conflict = mayWrite ? await this.#reconcileEntries(service, outcome, signal) : undefined;
    const result = outcome.toResult();
    const error = result.kind === "refused" ? result.reason : conflict;
    if (error === undefined) this.#errors.delete(service);
    else this.#errors.set(service, error);
    return result;
  }

  /** Whether the ServiceEntries of a service have the planned endpoints. */
  #isApplied(service: ServiceName): boolean {
    const { resolver, cluster } = this.#context;
    const imported = resolver.table.get(service);
    const specs = imported && serviceEntrySpecs(imported, cluster, this.#dnsZone);
    return [...(specs ?? [])].every(
      ([name, spec]) =>
        this.#entries.get(objectKey(namespaceOf(service), name))?.specDigest === digestOf(spec),
    );
  }

  /** @returns a message if a ServiceEntry of another controller has the name or the host that the service needs */
  async #reconcileEntries(
    service: ServiceName,
    outcome: ReconcileOutcome,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { informers, local, cluster } = this.#context;
    if (local.namespaceState(namespaceOf(service)) !== "present") return undefined;
    const found = [...this.#keysByService.keysOf(service)].flatMap((key) => this.#entries.get(key) ?? []);
    const imported = this.#context.resolver.table.get(service);
    // Keep the ServiceEntries while the ServiceImport exists. After a restart, the service may be missing only because the
    // exporting cluster has not synced yet.
    const written = informers.imports.get(service);
    if (imported === undefined && written?.isManaged && !written.meta.deleting) return undefined;
    const specs = imported && serviceEntrySpecs(imported, cluster, this.#dnsZone);
    if (specs === undefined || specs.size === 0) {
      await this.#remove(found, outcome, signal);
      return undefined;
    }
    const foreign = found.find(({ isManaged }) => !isManaged);
    if (foreign !== undefined) {
      await this.#remove(found, outcome, signal);
      return `ServiceEntry ${foreign.meta.name} has the host or the name that this import needs; delete it to let Causeway write one`;
    }
    const derived = informers.services.get(derivedKey(service));
    if (!derived?.isManaged) return undefined;
    // A port can move from the first ServiceEntry to a later one. Write in reverse order and delete unused ServiceEntries last,
    // so that the port is always in one of them.
    for (const [name, spec] of [...specs].reverse())
      await this.#write(name, spec, derived.meta, outcome, signal);
    const unused = found.filter(({ meta }) => !specs.has(meta.name));
    if (outcome.toResult().kind === "done") await this.#remove(unused, outcome, signal);
    return undefined;
  }

  /** @param owner the Service that has the ClusterSet IP. Kubernetes deletes the ServiceEntry with it, even without the daemon */
  async #write(
    name: string,
    spec: ServiceEntrySpec,
    owner: ObjectMeta,
    outcome: ReconcileOutcome,
    signal: AbortSignal,
  ): Promise<void> {
    const { writer } = this.#context;
    const key = objectKey(owner.namespace, name);
    const found = this.#entries.get(key);
    if (!writer.cacheHasOwnWrites(SERVICE_ENTRIES, key, found?.meta)) {
      outcome.retryStale(`ServiceEntry ${key}`);
      return;
    }
    if (found?.isManaged === false) return;
    const isSame = found?.specDigest === digestOf(spec) && found.meta.owners[0]?.uid === owner.uid;
    if (isSame && writer.generated.isAppliedTo(found.meta)) return;
    const metadata = {
      namespace: owner.namespace,
      name,
      labels: { ...found?.meta.labels, [MANAGED_BY_LABEL]: MANAGED_BY },
      annotations: found?.meta.annotations ?? {},
      ownerReferences: [{ apiVersion: "v1", kind: "Service", name: owner.name, uid: owner.uid }],
    };
    const result = await writer.save(SERVICE_ENTRIES, { metadata, spec }, found?.meta, signal);
    outcome.add(`ServiceEntry ${key}`, result);
  }

  /** Deletes the given ServiceEntries, except those of other controllers. One that a finalizer holds keeps only its host. */
  async #remove(
    entries: readonly ServiceEntryObject[],
    outcome: ReconcileOutcome,
    signal: AbortSignal,
  ): Promise<void> {
    const { writer } = this.#context;
    for (const { meta, isManaged, specDigest } of entries) {
      const { namespace, name, labels, annotations, deleting } = meta;
      const spec = {
        hosts: [`${serviceInEntryName(name)}.${namespace}.svc.${this.#dnsZone}`],
        resolution: "STATIC",
      };
      const key = keyOf(meta);
      const isEmptied =
        specDigest === digestOf(spec) || !writer.cacheHasOwnWrites(SERVICE_ENTRIES, key, meta);
      if (!isManaged || (deleting && isEmptied)) continue;
      const result = await (deleting
        ? writer.replace(
            SERVICE_ENTRIES,
            { metadata: { namespace, name, labels, annotations }, spec },
            meta,
            signal,
          )
        : writer.remove(SERVICE_ENTRIES, key, meta, signal));
      outcome.addUnlessGone(`ServiceEntry ${key}`, result);
    }
  }
}

function digestOf(spec: unknown): string {
  return hash("sha256", canonicalText(spec), "base64");
}
