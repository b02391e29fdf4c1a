import { fields, items, type JsonObject, text } from "../../../../src/text/json.ts";

/** What Linkerd knows about one port of a Service. A backend is `<address>:<port>`. */
interface Stream {
  /** The backends that the destination controller knows, by endpoint id. */
  entries: ReadonlyMap<string, string>;
  /** The backends that the proxy of a long-running client knows. */
  readonly proxy: Set<string>;
}

interface Entry {
  readonly id: string;
  readonly backend: string;
  readonly pod: string | undefined;
}

/**
 * Models how Linkerd's destination controller reads EndpointSlices, and what it sends to a proxy. The model follows `port_publisher.go` and
 * `diffAddresses` in controller/api/destination/watcher of linkerd2, edge-26.8.3, but omits the filters for zones, nodes and IP families.
 */
export class LinkerdModel {
  readonly #hasPod: (name: string) => boolean;
  /** The current EndpointSlices, by name. */
  readonly #slices = new Map<string, JsonObject>();
  /** The key is `<Service name> <port name>`. */
  readonly #streams = new Map<string, Stream>();

  /** @param hasPod returns whether the Pod `<namespace>/<name>` currently exists */
  constructor(hasPod: (name: string) => boolean) {
    this.#hasPod = hasPod;
  }

  /** Returns the sorted backends that the proxy of a running client has for a Service port. */
  backendsOf(service: string, port: string): readonly string[] {
    return [...(this.#streams.get(`${service} ${port}`)?.proxy ?? [])].sort();
  }

  /** The ready backends in the slices of a Service, sorted. */
  readyBackendsOf(service: string, port: string): readonly string[] {
    const entries = this.#entriesOf(`${service} ${port}`);
    return [...new Set(entries.map(({ backend }) => backend))].sort();
  }

  /** Processes a created or updated slice. As in Linkerd, an id that leaves this slice is removed even if another slice still has it. */
  put(slice: JsonObject): void {
    const before = this.#slices.get(nameOf(slice)) ?? {};
    this.#slices.set(nameOf(slice), slice);
    for (const key of new Set([...streamsOf(before), ...streamsOf(slice)]))
      this.#publish(key, entriesIn(before, key), this.#withExistingPods(entriesIn(slice, key)));
  }

  /**
   * Processes a deleted slice. As in Linkerd, an endpoint is not removed if its Pod no longer exists.
   * @param isExempt if true, such endpoints are removed too
   */
  delete(slice: JsonObject, isExempt = false): void {
    this.#slices.delete(nameOf(slice));
    for (const key of streamsOf(slice)) {
      const entries = entriesIn(slice, key);
      this.#publish(key, isExempt ? entries : this.#withExistingPods(entries), []);
    }
  }

  /**
   * Updates the controller's endpoints, and sends the changes to the proxy. The controller identifies an endpoint by its id, but the proxy
   * by its address and port. So if two ids have the same address and port, removing one id removes the backend from the proxy.
   */
  #publish(key: string, removed: readonly Entry[], added: readonly Entry[]): void {
    const stream = this.#streams.getOrInsert(key, { entries: new Map(), proxy: new Set() });
    const next = new Map(stream.entries);
    for (const { id } of removed) next.delete(id);
    for (const { id, backend } of added) next.set(id, backend);
    for (const [id, backend] of next) if (!stream.entries.has(id)) stream.proxy.add(backend);
    for (const [id, backend] of stream.entries) if (!next.has(id)) stream.proxy.delete(backend);
    stream.entries = next;
  }

  #entriesOf(key: string): readonly Entry[] {
    return [...this.#slices.values()].flatMap((slice) => entriesIn(slice, key));
  }

  #withExistingPods(entries: readonly Entry[]): readonly Entry[] {
    return entries.filter(({ pod }) => pod === undefined || this.#hasPod(pod));
  }
}

function nameOf({ metadata }: JsonObject): string {
  return text(fields(metadata).name);
}

/** The keys of the streams to which a slice contributes, in the order of its ports. */
function streamsOf({ metadata, ports }: JsonObject): readonly string[] {
  const service = text(fields(fields(metadata).labels)["kubernetes.io/service-name"]);
  return items(ports).map((port) => `${service} ${text(fields(port).name)}`);
}

/** Returns only the ready endpoints, because Linkerd ignores all others. */
function entriesIn(slice: JsonObject, key: string): readonly Entry[] {
  const { port } = fields(items(slice.ports)[streamsOf(slice).indexOf(key)]);
  if (port === undefined) return [];
  return items(slice.endpoints)
    .map(fields)
    .filter(({ conditions }) => fields(conditions).ready !== false)
    .map(({ addresses, hostname, targetRef }) => {
      const backend = `${text(items(addresses)[0])}:${Number(port)}`;
      if (targetRef === undefined) return { id: `${backend} ${text(hostname)}`, backend, pod: undefined };
      const pod = `${text(fields(targetRef).namespace)}/${text(fields(targetRef).name)}`;
      return { id: `${pod} ${text(slice.addressType)}`, backend, pod };
    });
}
