import { copyFileSync, mkdirSync, mkdtempDisposableSync, realpathSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { writeBundle } from "../../deploy/release/bundle.ts";
import { PROJECT } from "../../deploy/release/project.ts";
import { LAST_RELEASE } from "../../test/released/released.ts";
import { extractRelease, importReleased } from "../../test/released/source.ts";

/** The last release, with which benchmarks compare today's code. */
export const RELEASE = LAST_RELEASE;
const ENTRY_POINT = "src/cli/image-main.js";

/** Paths of two daemons, each bundled as in its container image. */
export interface Bundles extends Disposable {
  readonly own: string;
  readonly released: string;
  /** The same bundle without the daemon's flags for Node.js, to run a command. */
  readonly releasedCommand: string;
}

/** Bundles today's code, and that of {@link RELEASE} with the release's own bundler. */
export async function buildBundles(): Promise<Bundles> {
  const folder = mkdtempDisposableSync(`${realpathSync(tmpdir())}/causeway-bundles-`);
  const [source, own] = [`${folder.path}/source`, `${folder.path}/own`];
  // The bundler copies libraries by their paths relative to `source`, which begin with `..`. The copies must stay in the folder.
  const released = `${folder.path}/released${source}`;
  mkdirSync(source);
  extractRelease(source, RELEASE);
  copyFileSync(`${PROJECT}/LICENSE`, `${source}/LICENSE`);
  const bundler = (await import(`${source}/deploy/release/bundle.ts`)) as {
    writeBundle(into: string, target: "image"): Promise<void>;
  };
  await Promise.all([writeBundle(own, "image"), bundler.writeBundle(released, "image")]);
  const { NODE_FLAGS } = await importReleased<{ NODE_FLAGS: readonly string[] }>(
    source,
    "demo/daemon-process.ts",
  );
  writeLauncher(`${folder.path}/released.mjs`, `${released}/${ENTRY_POINT}`, NODE_FLAGS);
  return {
    own: `${own}/${ENTRY_POINT}`,
    released: `${folder.path}/released.mjs`,
    releasedCommand: `${released}/${ENTRY_POINT}`,
    [Symbol.dispose]: () => folder.remove(),
  };
}

/** The demo starts Node with today's flags. The launcher replaces that process by one with the flags of the release. */
function writeLauncher(file: string, program: string, flags: readonly string[]): void {
  // `execve` closes the IPC channel, by which a daemon notices that the benchmark was interrupted.
  const watchdog = `setInterval(() => process.ppid === ${process.pid} || process.exit(), 5000).unref()`;
  const args = JSON.stringify([
    process.execPath,
    ...flags,
    `--import=data:text/javascript,${watchdog}`,
    program,
  ]);
  writeFileSync(file, `process.execve(process.execPath, [...${args}, ...process.argv.slice(2)]);\n`);
}
