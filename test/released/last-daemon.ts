import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { extractVersion, loadVersion, type Version } from "../sim/failover/against/version.ts";
import { LAST_RELEASE } from "./released.ts";

let loaded: Promise<Version> | undefined;

/** Returns the simulated daemon of the last release. Its source is loaded once for each process. */
export function loadLastRelease(): Promise<Version> {
  if (loaded === undefined) {
    const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-released-`);
    process.once("exit", () => folder.remove());
    extractVersion(folder.path, LAST_RELEASE);
    loaded = loadVersion(folder.path);
  }
  return loaded;
}
