import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { extractRelease } from "../../test/released/source.ts";
import { loadProgram, type Program } from "../../test/sim/world/program.ts";
import { RELEASE } from "../support/bundles.ts";

/** A change of the code also changes which packets are lost, so the counts of two versions differ by chance. */
const TOLERANCE = { ratio: 1.5, count: 3 };

/** Loads the core of the last release for the simulator. */
export async function loadRelease(): Promise<Program> {
  const folder = mkdtempSync(join(tmpdir(), "causeway-release-"));
  try {
    return await loadProgram(dirname(extractRelease(folder, RELEASE)));
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** The limit for false demotions on lossy links, from the count of the last release. */
export function allowedBeside(releasedCount: number): number {
  return Math.max(TOLERANCE.count, TOLERANCE.ratio * releasedCount);
}
