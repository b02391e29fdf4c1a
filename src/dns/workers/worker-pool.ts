import { DaemonError } from "../../model/errors.ts";
import type { HostPort } from "../../model/network/host-port.ts";
import { ListenError, listenOptions, PORT_ATTEMPTS } from "../sockets/backend.ts";
import { testFfi } from "../sockets/ffi-self-test.ts";
import { openUdp, type UdpSocket } from "../sockets/ffi-socket.ts";
import { needsHosts } from "../sockets/host-addresses.ts";
import { type Libc, loadLibc } from "../sockets/libc.ts";
import type { ToThread } from "./worker-messages.ts";
import { listenError, type SlotOptions, unsupportedError, WorkerSlot } from "./worker-slot.ts";

/**
 * How UDP is served: `dgram` uses Node's sockets, on every system; `ffi` uses system calls for many packets at once, on
 * 64-bit Linux with Node 26; `auto` uses `ffi` if it works, else `dgram`.
 */
export type BackendChoice = "auto" | "dgram" | "ffi";

interface PoolOptions extends SlotOptions {
  readonly count: number;
  readonly backend: BackendChoice;
  readonly loadLibc?: typeof loadLibc;
}

/** Interval at which the addresses of this host are read. One read takes only 0.1 ms. */
const HOSTS_INTERVAL_MS = 1_000;

/** Maximum number of threads for this number of workers. The backend `ffi` needs an additional thread for TCP. */
export function threadCount(workers: number): number {
  return workers + 1;
}

/** The threads that answer queries. A thread that fails is replaced, without an effect on the others. */
export class WorkerPool {
  readonly #slots: readonly WorkerSlot[];
  readonly #sockets: readonly UdpSocket[];
  readonly #libc: Libc | undefined;
  readonly addresses: readonly HostPort[];
  readonly #closing = new AbortController();
  #closed: Promise<void> | undefined;

  private constructor(
    slots: readonly WorkerSlot[],
    addresses: readonly HostPort[],
    libc?: Libc,
    sockets: readonly UdpSocket[] = [],
  ) {
    this.#slots = slots;
    this.addresses = addresses;
    this.#libc = libc;
    this.#sockets = sockets;
  }

  /** @throws DaemonError PORT_TAKEN or CONFIG_INVALID with the address, after closing all sockets */
  static async start(options: PoolOptions): Promise<WorkerPool> {
    if (options.backend === "dgram") return await WorkerPool.#startDgram(options);
    const libc = await (options.loadLibc ?? loadLibc)();
    const problem = libc === undefined ? "it needs 64-bit Linux and Node 26" : testFfi(libc);
    if (libc !== undefined && problem === undefined) return await WorkerPool.#startFfi(options, libc);
    if (options.backend === "ffi") throw unsupportedError(`backend "ffi" does not work here: ${problem}`);
    options.log.info({ reason: problem }, "DNS backend ffi does not work here; using dgram");
    return await WorkerPool.#startDgram(options);
  }

  static async #startDgram(options: PoolOptions): Promise<WorkerPool> {
    const slots = Array.from(
      { length: options.count },
      (_, i) =>
        new WorkerSlot(options, { role: "all", index: i, isFirst: i === 0, isShared: options.count > 1 }),
    );
    const pool = new WorkerPool(slots, await startAll(slots, options.settings.listen));
    if (pool.addresses.some(needsHosts)) void pool.#followHosts(options);
    return pool;
  }

  async #followHosts({ clock, hosts }: PoolOptions): Promise<void> {
    for (;;) {
      await clock.sleep(HOSTS_INTERVAL_MS, this.#closing.signal);
      if (this.#closing.signal.aborted) return;
      const message: ToThread = { kind: "hosts", hosts: hosts() };
      for (const slot of this.#slots) slot.send(message);
    }
  }

  /** Opens TCP first, then UDP on the same ports. */
  static async #startFfi(options: PoolOptions, libc: Libc): Promise<WorkerPool> {
    const { listen } = options.settings;
    for (let attempt = 1; ; attempt += 1) {
      const tcp = new WorkerSlot(options, { role: "tcp", index: 0, isFirst: true, isShared: false });
      const slots = [tcp];
      const sockets: UdpSocket[] = [];
      try {
        const addresses = await startAll([tcp], listen);
        for (const own of openSockets(libc, addresses, options.count)) {
          sockets.push(...own);
          const place = {
            role: "udp",
            index: slots.length,
            isFirst: false,
            isShared: false,
            sockets: own,
          } as const;
          slots.push(new WorkerSlot(options, place));
        }
        await startAll(slots.slice(1), addresses);
        return new WorkerPool(slots, addresses, libc, sockets);
      } catch (error) {
        await closeAll(slots, 0);
        closeSockets(libc, sockets);
        const isTaken = error instanceof DaemonError && error.code === "PORT_TAKEN";
        if (!isTaken || listen.every(({ port }) => port !== 0) || attempt === PORT_ATTEMPTS) throw error;
      }
    }
  }

  get backend(): "dgram" | "ffi" {
    return this.#libc === undefined ? "dgram" : "ffi";
  }

  get restartCount(): number {
    return this.#slots.reduce((sum, { restartCount }) => sum + restartCount, 0);
  }

  get listeningCount(): number {
    return this.#slots.filter(({ isListening }) => isListening).length;
  }

  /** Stops all threads and closes the sockets. Later calls close nothing, because the file descriptors may have been reused. */
  close(graceMs: number): Promise<void> {
    this.#closed ??= this.#close(graceMs);
    return this.#closed;
  }

  async #close(graceMs: number): Promise<void> {
    this.#closing.abort();
    await closeAll(this.#slots, graceMs);
    if (this.#libc !== undefined) closeSockets(this.#libc, this.#sockets);
  }
}

/**
 * Starts the threads one after the other. Each thread binds the actual addresses of the previous thread, so that all share one
 * port even if port 0 was requested.
 * @throws see {@link WorkerPool.start}
 */
async function startAll(
  slots: readonly WorkerSlot[],
  listen: readonly HostPort[],
): Promise<readonly HostPort[]> {
  let addresses = listen;
  try {
    for (const slot of slots) addresses = await slot.start(addresses);
    return addresses;
  } catch (error) {
    await closeAll(slots, 0);
    throw error;
  }
}

/**
 * Opens a socket at each address for each thread.
 * @throws DaemonError PORT_TAKEN or CONFIG_INVALID, after closing all sockets
 */
function openSockets(libc: Libc, addresses: readonly HostPort[], threads: number): UdpSocket[][] {
  const opened: UdpSocket[] = [];
  const isShared = threads > 1;
  const open = (address: HostPort, reusePort: boolean): UdpSocket => {
    const socket = openUdp(libc, address, listenOptions(address, addresses, reusePort));
    opened.push(socket);
    return socket;
  };
  try {
    // Bind each address without SO_REUSEPORT first. With that option, `bind` may succeed if another process uses the address.
    if (isShared)
      closeSockets(
        libc,
        addresses.map((address) => open(address, false)),
      );
    opened.length = 0;
    return Array.from({ length: threads }, () => addresses.map((address) => open(address, isShared)));
  } catch (error) {
    closeSockets(libc, opened);
    throw error instanceof ListenError ? listenError(error) : error;
  }
}

function closeSockets(libc: Libc, sockets: readonly UdpSocket[]): void {
  for (const { fd } of sockets) libc.close(fd);
}

async function closeAll(slots: readonly WorkerSlot[], graceMs: number): Promise<void> {
  await Promise.all(slots.map((slot) => slot.close(graceMs)));
}
