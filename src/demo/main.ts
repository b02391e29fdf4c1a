import { DAEMON_COMMAND } from "../config/command-names.ts";
import { DaemonError } from "../model/errors.ts";
import { exitOnBrokenPipe } from "./broken-pipe.ts";
import { compileDaemon, type DaemonExit } from "./daemon-process.ts";
import { DEMO_HELP, readDemoOptions } from "./options.ts";
import { untilDaemonsReady, untilReady } from "./ready.ts";
import { joinWalkthrough, shownPath, walkthrough } from "./walkthrough.ts";

const FOLDER = `${process.cwd()}/.causeway`;

const print = (text: string) => process.stdout.write(`${text}\n`);

/** Runs until Ctrl-C. @returns the exit status */
async function main(): Promise<number> {
  const stop = new AbortController();
  exitOnBrokenPipe(() => stop.abort());
  const options = readDemoOptions(process.argv.slice(2));
  if (options === undefined) {
    process.stdout.write(DEMO_HELP);
    return 0;
  }
  using _stopAtEnd = { [Symbol.dispose]: () => stop.abort() }; // Ends the compile process if the start fails.
  const daemonCompiled = compileDaemon(stop.signal);
  const { startDemo } = await import("./demo.ts"); // Imported here, so that it loads while the daemon is compiled.
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"] as const) process.on(signal, () => stop.abort());
  print("Starting three clusters …");
  await using demo = await startDemo({
    ...options,
    daemonCompiled,
    folder: FOLDER,
    hasLinks: true,
    onDaemonExit: (daemon, exit) => print(exitLine(daemon, exit)),
  });
  await (options.isSeparate ? untilDaemonsReady : untilReady)(demo, stop.signal);
  if (!stop.signal.aborted) {
    const seconds = performance.now() / 1_000;
    print(options.isSeparate ? joinWalkthrough(demo, seconds) : walkthrough(demo, seconds));
    await new Promise((resolve) => stop.signal.addEventListener("abort", resolve));
  }
  print(
    `\nStopping …${options.keepState ? " The state of the clusters is saved. To restore it, start with --keep-state." : ""}`,
  );
  return 0;
}

function exitLine(
  { id, configFile }: { readonly id: string; readonly configFile: string },
  exit: DaemonExit,
): string {
  if (exit.kind === "restarted") return `The daemon of ${id} stopped and was restarted as pid ${exit.pid}.`;
  const config = shownPath(configFile);
  return `The daemon of ${id} ended (${exit.how}). Start it again with: ${DAEMON_COMMAND} --config ${config}`;
}

try {
  process.exitCode = await main();
} catch (error) {
  const isExpected = error instanceof DaemonError; // For example, a wrong option or a port in use.
  process.stderr.write(
    `${isExpected ? error.message : error instanceof Error ? error.stack : String(error)}\n`,
  );
  process.exitCode = isExpected ? 2 : 1;
}
