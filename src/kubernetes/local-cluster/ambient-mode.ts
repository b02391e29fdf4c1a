import { ISTIO_MODE_LABEL } from "../../model/well-known-labels.ts";
import type { Clock } from "../../runtime/clock.ts";
import type { Informers } from "../informer/informers.ts";

/** Each change of the mode rewrites the derived Services of all tenants, so a tenant's label must not be able to change it often. */
const END_DELAY_MS = 600_000;

/**
 * Tracks whether the cluster uses Istio's ambient mode, in which ztunnel chooses the endpoints for clients in the mesh. One
 * namespace is enough, because its clients can connect to the Services of all others.
 */
export class AmbientMode implements Disposable {
  readonly #namespaces = new Set<string>();
  readonly #clock: Clock;
  readonly #onChange: () => void;
  #endTimer: Disposable | undefined;

  constructor({ namespaces }: Informers, clock: Clock, onChange: () => void) {
    this.#clock = clock;
    this.#onChange = onChange;
    namespaces.onChange((name, next) => {
      if (next?.meta.labels[ISTIO_MODE_LABEL] === "ambient") this.#add(name);
      else this.#delete(name);
    });
  }

  get isOn(): boolean {
    return this.#namespaces.size > 0 || this.#endTimer !== undefined;
  }

  [Symbol.dispose](): void {
    this.#endTimer?.[Symbol.dispose]();
  }

  #add(name: string): void {
    const wasOn = this.isOn;
    this.#namespaces.add(name);
    this.#endTimer?.[Symbol.dispose]();
    this.#endTimer = undefined;
    if (!wasOn) this.#onChange();
  }

  #delete(name: string): void {
    if (!this.#namespaces.delete(name) || this.#namespaces.size > 0) return;
    this.#endTimer = this.#clock.setTimer(END_DELAY_MS, () => {
      this.#endTimer = undefined;
      this.#onChange();
    });
  }
}
