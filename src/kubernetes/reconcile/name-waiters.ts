import type { WorkQueue } from "./workqueue.ts";

/**
 * Requeues a key when an object changes that has a name which the key needs. Such an object lacks Causeway's labels, and its name
 * is a hash, so the object itself does not show which key is affected.
 */
export class NameWaiters {
  /** Key of the queue by key of the object. An entry ends with the next change of the object, at the latest with its deletion. */
  readonly #waiting = new Map<string, string>();

  constructor(objects: { onChange(handler: (key: string) => void): void }, queue: Pick<WorkQueue, "add">) {
    objects.onChange((objectKey) => {
      const key = this.#waiting.get(objectKey);
      this.#waiting.delete(objectKey);
      if (key !== undefined) queue.add(key);
    });
  }

  /** @param objectKey must be in the cache */
  add(objectKey: string, key: string): void {
    this.#waiting.set(objectKey, key);
  }
}
