import { CONFIG_MAPS, NAMESPACES, SERVICE_ACCOUNTS } from "../api/kinds/resources.ts";
import type { Context } from "./context.ts";

/**
 * Creates the default ServiceAccount and the ConfigMap with the CA in each namespace. Empties terminating namespaces.
 * @param caPem CA certificate of the API server
 */
export function startNamespaces({ storage, queue, parts }: Context, caPem: string | undefined): void {
  const enqueue = queue.register("namespaces", reconcile);
  parts.use(storage.subscribe(NAMESPACES, ({ object }) => enqueue(object.metadata.name), { initial: true }));
  parts.use(
    storage.subscribe(undefined, ({ type, object }) => {
      const { namespace } = object.metadata;
      if (type === "DELETED" && namespace !== undefined) enqueue(namespace);
    }),
  );

  function reconcile(name: string): undefined {
    const namespace = storage.get(NAMESPACES, { name });
    if (namespace?.metadata.deletionTimestamp !== undefined) deleteContents(name);
    else if (namespace !== undefined) createDefaults(name);
  }

  function createDefaults(namespace: string): void {
    const account = { namespace, name: "default" };
    if (!storage.get(SERVICE_ACCOUNTS, account)) storage.create(SERVICE_ACCOUNTS, { metadata: account });
    if (caPem === undefined) return;
    const metadata = { namespace, name: "kube-root-ca.crt" };
    const present = storage.get(CONFIG_MAPS, metadata);
    const data = { "ca.crt": caPem };
    if (!present) storage.create(CONFIG_MAPS, { metadata, data });
    else if (present.data?.["ca.crt"] !== caPem) storage.update(CONFIG_MAPS, { ...present, data });
  }

  function deleteContents(namespace: string): void {
    const contents = storage
      .resources()
      .filter(({ namespaced }) => namespaced)
      .flatMap(({ resource }) =>
        storage.list(resource, { namespace }).map(({ metadata }) => ({ resource, metadata })),
      );
    for (const { resource, metadata } of contents)
      if (metadata.deletionTimestamp === undefined) storage.delete(resource, metadata);
    if (contents.length === 0) storage.finalizeNamespace(namespace, []);
  }
}
