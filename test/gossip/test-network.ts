import type { Accept, Link, LinkListener, Transport } from "../../src/gossip/context/transport.ts";
import type { ClusterId } from "../../src/model/names.ts";
import type { Clock } from "../../src/runtime/clock.ts";
import { testIdentity } from "../support/test-identities.ts";

const DIAL_TIMEOUT_MS = 3_000;

/** Connects daemons in one process. As in a real transport, `dial`, `send` and `close` return before a listener is called. */
export class TestNetwork {
  readonly #accepts = new Map<string, { cluster: ClusterId; accept: Accept }>();
  readonly #clock: Clock;
  readonly #cuts = new Set<string>();
  readonly open = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  listen(address: string, cluster: ClusterId, accept: Accept): void {
    this.#accepts.set(address, { cluster, accept });
  }

  /** Drops all packets between two hosts. A link that has lost one stays silent. */
  cut(a: string, b: string): void {
    this.#cuts.add(`${a} ${b}`).add(`${b} ${a}`);
  }

  isCut(a: string, b: string): boolean {
    return this.#cuts.has(`${a} ${b}`);
  }

  heal(): void {
    this.#cuts.clear();
  }

  transportOf(cluster: ClusterId, host: string = cluster): Transport {
    return {
      dial: ({ address, channel }, listener) => {
        const ends: { listener?: LinkListener; peer?: LinkListener; isOver: boolean } = {
          listener,
          isOver: false,
        };
        let isSilent = false;
        const later = (task: () => void): void => {
          isSilent ||= this.isCut(host, address.split(":")[0]!);
          if (!isSilent) void this.#clock.sleep(1).then(task);
        };
        const close = (): void =>
          later(() => {
            if (ends.isOver) return;
            ends.isOver = true;
            ends.listener?.closed({ kind: "closed", reason: "closed" });
            ends.peer?.closed({ kind: "closed", reason: "closed" });
          });
        this.open.add(close);
        const linkTo = (to: "listener" | "peer"): Link => ({
          send: (bytes) => {
            later(() => !ends.isOver && ends[to]?.frame(bytes));
            return true;
          },
          close,
        });
        later(() => {
          const found = this.#accepts.get(address);
          if (found === undefined) {
            listener.closed({ kind: "failed", error: new Error("Connection refused") });
            return;
          }
          const answer = found.accept(peerOf(cluster), channel, linkTo("listener"));
          if ("kind" in answer) {
            listener.closed(answer);
            return;
          }
          ends.peer = answer;
          listener.opened(peerOf(found.cluster));
        });
        if (isSilent)
          this.#clock.setTimer(DIAL_TIMEOUT_MS, () =>
            listener.closed({ kind: "failed", error: new Error("Connection timed out") }),
          );
        return linkTo("peer");
      },
    };
  }
}

export function peerOf(cluster: ClusterId) {
  const { leaf, notAfterMs } = testIdentity(cluster);
  return { cluster, leaf, notAfterMs, remoteAddress: `${cluster}:1` };
}
