import { randomBytes } from "node:crypto";
import { createSocket } from "node:dgram";

const LOOPBACK = "127.0.0.1";
const DISCARD_PORT = 9;
const SECRET_BYTES = 8;
const UDP_HEADER_BITS = 64;

/** A datagram that keeps the rules active without a commit to nftables. Reading its secret from the rules needs NET_ADMIN. */
export class Heartbeat {
  readonly #secret = randomBytes(SECRET_BYTES);

  /** The condition for `nft` that only this datagram meets. */
  get match(): string {
    const payload = `@th,${UDP_HEADER_BITS},${SECRET_BYTES * 8}`;
    return `ip daddr ${LOOPBACK} udp dport ${DISCARD_PORT} ${payload} 0x${this.#secret.toString("hex")}`;
  }

  /** @throws unless a rule has dropped the datagram, which Linux reports as EPERM */
  async send(): Promise<void> {
    await using socket = createSocket("udp4");
    const error = await new Promise<NodeJS.ErrnoException | null>((resolve) => {
      socket.on("error", resolve);
      socket.bind(0, LOOPBACK, () => socket.send(this.#secret, DISCARD_PORT, LOOPBACK, resolve));
    });
    if (error?.code !== "EPERM") throw error ?? new Error("no rule has received the heartbeat");
  }
}
