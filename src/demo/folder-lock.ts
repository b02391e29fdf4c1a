import { createHash } from "node:crypto";
import { createServer } from "node:net";
import { DaemonError } from "../model/errors.ts";

/**
 * Locks a folder, because a second demo would replace the certificates of the first. The lock is a socket in the abstract
 * namespace of Linux, so it is released when the process ends.
 * @throws DaemonError CONFIG_INVALID if another demo uses the folder
 */
export async function claimFolder(folder: string): Promise<AsyncDisposable> {
  const claim = createServer();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  claim.once("listening", resolve);
  claim.once("error", reject);
  claim.listen(`\0causeway-demo-${createHash("sha256").update(folder).digest("hex").slice(0, 32)}`);
  try {
    await promise;
  } catch (cause) {
    // Only Linux has abstract sockets. On other systems, the folder is not locked.
    if ((cause as NodeJS.ErrnoException).code !== "EADDRINUSE")
      return { [Symbol.asyncDispose]: async () => {} };
    throw new DaemonError(
      "CONFIG_INVALID",
      `Another demo uses ${folder}. Stop it with Ctrl-C, or start this one in another directory.`,
      { cause },
    );
  }
  claim.unref();
  return claim;
}
