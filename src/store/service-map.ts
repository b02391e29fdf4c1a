import { namespaceOf, type ServiceName } from "../model/names.ts";
import { KeyIndex } from "../runtime/key-index.ts";

/** A map that lists the services of one namespace without reading the others. */
export class ServiceMap<Value> {
  readonly #values = new Map<ServiceName, Value>();
  readonly #byNamespace = new KeyIndex<string, ServiceName>();

  get size(): number {
    return this.#values.size;
  }

  has(service: ServiceName): boolean {
    return this.#values.has(service);
  }

  get(service: ServiceName): Value | undefined {
    return this.#values.get(service);
  }

  set(service: ServiceName, value: Value): void {
    if (!this.has(service)) this.#byNamespace.add(namespaceOf(service), service);
    this.#values.set(service, value);
  }

  delete(service: ServiceName): void {
    if (this.#values.delete(service)) this.#byNamespace.delete(namespaceOf(service), service);
  }

  keys(): IterableIterator<ServiceName> {
    return this.#values.keys();
  }

  keysIn(namespace: string): readonly ServiceName[] {
    return [...this.#byNamespace.keysOf(namespace)];
  }

  values(): IterableIterator<Value> {
    return this.#values.values();
  }
}
