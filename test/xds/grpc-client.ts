import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

/**
 * A program that calls the target in its last argument, eight calls at a time. It waits at most 50 ms for them, and pauses for
 * 20 ms. For each finished call, it prints the number of the call, its start in ms since the Unix epoch, and the response or
 * `failed` with the error.
 */
export interface ClientProgram {
  readonly name: string;
  readonly command: readonly [string, ...string[]];
}

export const NODE_CLIENT: ClientProgram = {
  name: "@grpc/grpc-js-xds",
  command: [process.execPath, fileURLToPath(new URL("node-client.ts", import.meta.url))],
};

export interface Call {
  readonly number: number;
  readonly startMs: number;
  readonly result: string;
}

/** Returns the output of `causeway xds-bootstrap` for a server on loopback. */
export function bootstrapFor(port: number, node: string): string {
  const cli = fileURLToPath(new URL("../../src/cli/main.ts", import.meta.url));
  const args = [cli, "xds-bootstrap", "--server", `127.0.0.1:${port}`, "--node", node];
  return execFileSync(process.execPath, args, { encoding: "utf8" });
}

export class GrpcClient implements AsyncDisposable {
  readonly name: string;
  /** In the order in which they finished. */
  readonly calls: Call[] = [];
  readonly #child: ChildProcess;

  constructor({ name, command: [program, ...args] }: ClientProgram, bootstrap: string, target: string) {
    this.name = name;
    // The client has no other variables, so it uses no proxy. The server is an IP address without credentials, so the client
    // queries neither a resolver nor a metadata service.
    const env = { GRPC_XDS_BOOTSTRAP_CONFIG: bootstrap };
    this.#child = spawn(program, [...args, target], { env, stdio: ["pipe", "pipe", "inherit"] });
    createInterface(this.#child.stdout!).on("line", (line) => {
      const [number, startMs, ...result] = line.split(" ");
      this.calls.push({ number: Number(number), startMs: Number(startMs), result: result.join(" ") });
    });
  }

  get failures(): readonly string[] {
    return [
      ...new Set(this.calls.map(({ result }) => result).filter((result) => result.startsWith("failed"))),
    ];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (this.#child.kill("SIGKILL")) await once(this.#child, "exit");
  }
}
