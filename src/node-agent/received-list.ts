import { type AddressList, LIST_EXPIRY_MS, readAddressList } from "../model/node-agent.ts";
import type { Clock } from "../runtime/clock.ts";
import { fields, text } from "../text/json.ts";

/** The leader's list as this node has last received it. */
export class ReceivedList {
  readonly #clock: Clock;
  #list: AddressList = { addresses: [], renewedAtMs: 0 };
  #expiresMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get addresses(): readonly string[] {
    return this.#clock.now() < this.#expiresMs ? this.#list.addresses : [];
  }

  /** Applies an event of the watch. */
  receive(event: unknown): void {
    const { type, object } = fields(event);
    if (type === "ERROR") throw new Error(text(fields(object).message));
    const list = readAddressList(type === "DELETED" ? undefined : object);
    if (list.renewedAtMs !== this.#list.renewedAtMs) {
      // A renewal during the watch is new, even if the clocks of the leader and this node differ.
      const isRenewal = type === "MODIFIED" && list.renewedAtMs > 0;
      const ageMs = isRenewal ? 0 : Math.abs(this.#clock.wall() - list.renewedAtMs);
      this.#expiresMs = this.#clock.now() + LIST_EXPIRY_MS - ageMs;
    }
    this.#list = list;
  }
}
