import type { EndpointPort } from "../model/record.ts";
import { InternTable } from "../runtime/intern-table.ts";

/** Maximum number of entries in each table. A cluster has fewer distinct zones, nodes, port lists and labels than this. */
const MAX_ENTRIES = 16_384;
/** Values with a longer key are not interned: they are rarely equal, and a peer could send them to fill the memory. */
const MAX_KEY_LENGTH = 256;

/** Returns one shared object for equal strings or lists in decoded records, to save memory. */
export class Interner {
  readonly #texts = new InternTable<string>(MAX_ENTRIES);
  readonly #ports = new InternTable<readonly EndpointPort[]>(MAX_ENTRIES);
  readonly #lists = new InternTable<readonly unknown[]>(MAX_ENTRIES);

  text(value: string): string {
    return intern(this.#texts, value, value);
  }

  ports(ports: readonly EndpointPort[]): readonly EndpointPort[] {
    return intern(this.#ports, keyOfPorts(ports), ports);
  }

  list<Item extends string | readonly string[]>(list: readonly Item[]): readonly Item[] {
    return intern(this.#lists, JSON.stringify(list), list) as readonly Item[];
  }
}

export function keyOfPorts(ports: readonly EndpointPort[]): string {
  return JSON.stringify(
    ports.map(({ name, protocol, port, appProtocol }) => [name, protocol, port, appProtocol]),
  );
}

function intern<T>(table: InternTable<T>, key: string, value: T): T {
  return key.length > MAX_KEY_LENGTH ? value : table.intern(key, value);
}
