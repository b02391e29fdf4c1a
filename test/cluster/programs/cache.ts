import {
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  utimesSync,
} from "node:fs";
import { homedir } from "node:os";
import { join } from "node:path";

/** A folder that was not used for this time is removed. */
const KEEP_UNUSED_MS = 30 * 24 * 3_600_000;

/** Folder for results that take long to build. It is in the user's cache, outside of the repository. */
function cacheFolder(): string {
  return join(process.env.XDG_CACHE_HOME ?? join(homedir(), ".cache"), "causeway", "programs");
}

/**
 * Creates a folder once. A failed attempt leaves nothing behind. Of two concurrent attempts, the first result is kept.
 * @param key identifies the content of the folder, which never changes
 * @param make fills a new folder
 * @returns its path
 */
export async function cached(key: string, make: (into: string) => Promise<void>): Promise<string> {
  const cache = cacheFolder();
  const folder = join(cache, key);
  if (!existsSync(folder)) {
    mkdirSync(cache, { recursive: true });
    removeUnused(cache);
    // Unpacking an archive can give a folder an old time. The outer folder keeps a parallel build from removing it as unused.
    using building = mkdtempDisposableSync(join(cache, "building-"));
    const fresh = join(building.path, "result");
    mkdirSync(fresh);
    await make(fresh);
    markAsUsed(fresh);
    moveIntoPlace(fresh, folder);
  }
  markAsUsed(folder);
  return folder;
}

function markAsUsed(folder: string): void {
  const now = new Date();
  utimesSync(folder, now, now);
}

function moveIntoPlace(fresh: string, folder: string): void {
  try {
    renameSync(fresh, folder);
  } catch (error) {
    if (!existsSync(folder)) throw error;
  }
}

function removeUnused(cache: string): void {
  const oldestMs = Date.now() - KEEP_UNUSED_MS;
  for (const name of readdirSync(cache)) {
    const folder = join(cache, name);
    const usedMs = statSync(folder, { throwIfNoEntry: false })?.mtimeMs; // A parallel build may have renamed it.
    if (usedMs !== undefined && usedMs < oldestMs) rmSync(folder, { recursive: true, force: true });
  }
}
