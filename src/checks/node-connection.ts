import { connect } from "node:net";

/** Errors of this process, which say nothing about the node. */
const OWN_ERRORS: ReadonlySet<string | undefined> = new Set([
  "EMFILE",
  "ENFILE",
  "EADDRNOTAVAIL",
  "ENOBUFS",
  "ENOMEM",
]);

/**
 * Opens a TCP connection to a node, and sends no data. Never rejects.
 * @returns whether the node accepted or refused the connection; undefined if this process could not try
 */
export function connectToNode(host: string, port: number, timeoutMs: number): Promise<boolean | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const finish = (result: boolean | undefined): void => {
      clearTimeout(timer);
      resolve(result);
      socket.destroy();
    };
    // After a pause of the process, timers fire before sockets are read. `setImmediate` lets a waiting response come first.
    const timer = setTimeout(() => setImmediate(finish, false), timeoutMs);
    socket.once("connect", () => {
      socket.resetAndDestroy(); // After a normal close, conntrack would keep an entry for two minutes on both nodes.
      finish(true);
    });
    socket.on("error", ({ code }: NodeJS.ErrnoException) =>
      finish(OWN_ERRORS.has(code) ? undefined : code === "ECONNREFUSED" || code === "ECONNRESET"),
    );
  });
}
