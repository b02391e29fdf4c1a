import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import type * as errors from "../../../../src/model/errors.ts";
import type { ImportedService } from "../../../../src/model/imported-service.ts";
import type * as allProblems from "../../../../src/problems/find-problems.ts";
import type { Problem } from "../../../../src/problems/problem.ts";
import type * as serviceProblems from "../../../../src/problems/service-problems.ts";
import type * as statusFacts from "../../../http/facts.ts";
import { LAST_RELEASE } from "../../../released/released.ts";
import { extractRelease, importReleased } from "../../../released/source.ts";
import { SimulatedDaemon } from "../daemon.ts";

export const ROOT = fileURLToPath(new URL("../../../..", import.meta.url));
const DAEMON_FILE = "test/sim/failover/daemon.ts";
/** The function as it was before a recording replaced it. */
const START_TODAY = SimulatedDaemon.start.bind(SimulatedDaemon);

/** The daemon of today, or of a release. Each release has its own `SimulatedDaemon`, which knows where its source files are. */
export interface Version {
  readonly start: typeof SimulatedDaemon.start;
  /** The problems that `status` would list, without those of the sockets, which are not simulated. */
  listProblems(daemon: SimulatedDaemon, nowMs: number): readonly Problem[];
}

/** Whether the second commit is the first one, or follows it in the Git history. */
export function isAtOrBefore(commit: string, later: string): boolean {
  return spawnSync("git", ["merge-base", "--is-ancestor", commit, later], { cwd: ROOT }).status === 0;
}

/** Writes the source and the tests of a release into a folder. @throws Error if the commit is unknown or too old */
export function extractVersion(folder: string, release: string): void {
  if (release.startsWith("-") || !isAtOrBefore(LAST_RELEASE, release)) {
    const expected = `a commit of this clone, from the last release (${LAST_RELEASE}) on`;
    throw new Error(`--against must be ${expected}: got ${JSON.stringify(release)}`);
  }
  extractRelease(folder, release, ["test"]);
}

/** @param folder the result of {@link extractVersion}, or by default this clone */
export async function loadVersion(folder = ROOT): Promise<Version> {
  if (!existsSync(`${folder}/${DAEMON_FILE}`)) throw new Error(`${folder} lacks ${DAEMON_FILE}`);
  // If one of these files moves, add its new path to the call.
  const { findProblems } = await importReleased<typeof allProblems>(folder, "problems/find-problems.ts");
  const { importProblems } = await importReleased<typeof serviceProblems>(
    folder,
    "problems/service-problems.ts",
  );
  const { facts } = await importReleased<typeof statusFacts>(folder, "../test/http/facts.ts");
  const healthy = facts();
  const ofImports = new WeakMap<ImportedService, readonly Problem[]>();
  return {
    start: folder === ROOT ? START_TODAY : await importStart(folder),
    listProblems: ({ pipeline, kubernetes, table, nodeChecks }, nowMs) =>
      findProblems(
        {
          ...healthy,
          self: { ...healthy.self, pause: pipeline.resolver.pause },
          members: pipeline.members(),
          ...(nodeChecks && { nodes: nodeChecks.states }),
          // Up to 0.14.0, `Kubernetes` itself has the methods of `reports`.
          clusterWarnings: [...(kubernetes.reports ?? kubernetes).warnings(), ...pipeline.warnings()],
          nowMs,
        },
        [...table.values()].flatMap((each) =>
          ofImports.getOrInsertComputed(each, (imported) => importProblems({ imported })),
        ),
      ),
  };
}

async function importStart(folder: string): Promise<Version["start"]> {
  // The simulated API server throws today's DaemonError, which the release must recognise as its own.
  const [released, today] = await Promise.all(
    [folder, ROOT].map((root) => importReleased<typeof errors>(root, "model/errors.ts")),
  );
  Object.defineProperty(released!.DaemonError, Symbol.hasInstance, {
    configurable: true,
    value(this: typeof errors.DaemonError, value: object): boolean {
      const isOfToday = this === released!.DaemonError && value instanceof today!.DaemonError;
      return isOfToday || Object.prototype.isPrototypeOf.call(this.prototype, value);
    },
  });
  return (await import(`${folder}/${DAEMON_FILE}`)).SimulatedDaemon.start;
}
