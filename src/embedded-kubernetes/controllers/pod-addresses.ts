import { StatusError } from "../api/status-error.ts";
import { AddressRange } from "../api/validation/addresses.ts";

/** Allocates pod addresses round-robin, so that an address is not reused while clients still have it cached. */
export class AddressPool {
  readonly #range: AddressRange;
  readonly #holders = new Map<number, string>();
  #last = 0;

  /** @param cidr range of the addresses. Its first and last addresses are not used. */
  constructor(cidr: string) {
    this.#range = new AddressRange(cidr);
  }

  /** @throws StatusError if no address is free */
  take(holder: string): string {
    const size = this.#range.size - 2;
    if (this.#holders.size >= size)
      throw new StatusError(503, "ServiceUnavailable", `no pod address is free in ${this.#range.cidr}`);
    do this.#last = (this.#last % size) + 1;
    while (this.#holders.has(this.#last));
    this.#holders.set(this.#last, holder);
    return this.#range.at(this.#last);
  }

  /** Records an address that is already in use. Ignores addresses outside the range. */
  reserve(address: string, holder: string): void {
    const index = this.#range.indexOf(address);
    if (index !== undefined) this.#holders.set(index, holder);
  }

  /** Frees an address if this holder has it. */
  release(address: string, holder: string): void {
    const index = this.#range.indexOf(address);
    if (index !== undefined && this.#holders.get(index) === holder) this.#holders.delete(index);
  }
}
