import { suggestion } from "../config/suggest.ts";
import { VERSION } from "../daemon/version.ts";
import { DaemonError } from "../model/errors.ts";
import { usageError } from "./options.ts";
import { print, printError } from "./output.ts";

/** The exports of a command's module. */
export interface Command {
  readonly HELP: string;
  /** @returns the exit status */
  readonly run: (args: string[]) => Promise<number> | number;
}

interface Entry {
  readonly summary: string;
  readonly load: () => Promise<Command>;
}

const EXIT_FAILED = 1;
const EXIT_USAGE = 2;

/** All commands except `demo` and `daemon`, which the shell script `causeway` starts with their own Node.js options. */
const COMMANDS: Readonly<Record<string, Entry>> = {
  status: { summary: "show problems and peers", load: () => import("./inspect/status.ts") },
  trace: { summary: "show the time of each step of a change", load: () => import("./inspect/trace.ts") },
  ui: { summary: "serve the status page for a browser", load: () => import("./inspect/ui.ts") },
  peers: { summary: "show which cluster reaches which", load: () => import("./inspect/peers.ts") },
  explain: {
    summary: "show where the traffic of a service goes, and why",
    load: () => import("./inspect/explain.ts"),
  },
  whatif: {
    summary: "predict the loss of clusters, regions or zones",
    load: () => import("./inspect/whatif.ts"),
  },
  check: {
    summary: "check an installation, and show how to repair it",
    load: () => import("./check/check.ts"),
  },
  verify: {
    summary: "prove that names and packets work between clusters",
    load: () => import("./verify/verify.ts"),
  },
  "verify-probe": {
    summary: "run in the pods that verify creates",
    load: () => import("./verify/probe-server.ts"),
  },
  gather: { summary: "save the data for a bug report", load: () => import("./inspect/gather.ts") },
  drain: { summary: "move traffic away from a cluster", load: () => import("./drills/drain.ts") },
  undrain: { summary: "end a drain", load: () => import("./drills/undrain.ts") },
  "game-day": {
    summary: "rehearse five failures, and compare them with the forecast",
    load: () => import("./drills/game-day.ts"),
  },
  install: { summary: "install or update Causeway in a cluster", load: () => import("./install/install.ts") },
  join: { summary: "make clusters accept each other", load: () => import("./install/join.ts") },
  identity: {
    summary: "print the object by which other clusters accept this one",
    load: () => import("./install/identity.ts"),
  },
  certificate: {
    summary: "show or renew the certificate of a cluster",
    load: () => import("./install/certificate.ts"),
  },
  "rotate-ca": { summary: "replace the CA of a cluster", load: () => import("./install/rotate-ca.ts") },
  uninstall: { summary: "remove Causeway from a cluster", load: () => import("./install/uninstall.ts") },
  joiner: {
    summary: "join the clusters of Cluster API as they come and go",
    load: () => import("./cluster-api/command.ts"),
  },
  manifests: {
    summary: "print the Kubernetes manifests, or write them to a folder",
    load: () => import("./install/manifests.ts"),
  },
};

const HELP = `Causeway: cross-cluster service discovery for Kubernetes

Usage: causeway COMMAND [OPTION …]

  demo         run three clusters on this machine, to try Causeway
  daemon       run the daemon of one cluster
${Object.entries(COMMANDS)
  .map(([name, { summary }]) => `  ${name.padEnd(12)} ${summary}`)
  .join("\n")}

causeway COMMAND --help describes a command. Installed with npm, kubectl finds the same commands as \`kubectl causeway\`.`;

/**
 * Runs the command that the first argument names, and prints its error if it fails.
 * @returns the exit status
 */
export async function runCommand([name = "help", ...args]: readonly string[]): Promise<number> {
  try {
    return await dispatch(name, args);
  } catch (thrown) {
    const error = thrown instanceof Error ? thrown : new Error(String(thrown));
    if ("code" in error && String(error.code).startsWith("ERR_PARSE_ARGS_")) {
      printError(`${error.message}\ncauseway ${name} --help lists the options.`);
      return EXIT_USAGE;
    }
    printError(error instanceof DaemonError ? error.message : String(error.stack));
    return error instanceof DaemonError && error.code === "CONFIG_INVALID" ? EXIT_USAGE : EXIT_FAILED;
  }
}

async function dispatch(name: string, args: string[]): Promise<number> {
  if (["help", "--help", "-h"].includes(name)) print(HELP);
  else if (["version", "--version"].includes(name)) print(VERSION);
  else {
    const entry = Object.hasOwn(COMMANDS, name) ? COMMANDS[name] : undefined;
    if (entry === undefined)
      throw usageError(`Command "${name}" ${suggestion(name, ["demo", "daemon", ...Object.keys(COMMANDS)])}`);
    const command = await entry.load();
    if (!args.includes("--help") && !args.includes("-h")) return command.run(args);
    print(command.HELP.trimEnd());
  }
  return 0;
}
