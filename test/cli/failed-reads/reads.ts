import { KubectlTransport } from "../../../src/cli/transport/kubectl-transport.ts";
import type { ApiRequest } from "../../../src/kubernetes/client/client.ts";
import { type CommandResult, causeway } from "../../support/run-command.ts";
import { Refusal, requestLine, responseOf } from "../common/fake-api.ts";

export const MARKER = "staged failure";
export const FAILURE = new Refusal(500, MARKER);

/** Records the reads of one run of a command. */
export class Reads {
  readonly all: string[] = [];
  readonly #counts = new Map<string, number>();
  readonly #fault: string | undefined;

  /** @param fault the read that fails, as a former run has recorded it */
  constructor(fault?: string) {
    this.#fault = fault;
  }

  record(line: string): "fails" | "succeeds" {
    this.#counts.set(line, (this.#counts.get(line) ?? 0) + 1);
    this.all.push(`${line}#${this.#counts.get(line)}`);
    return this.all.at(-1) === this.#fault ? "fails" : "succeeds";
  }
}

/** The reads of the run to which a transport belongs. */
const readsOfTransport = new WeakMap<KubectlTransport, Reads>();

/** Runs a command, and records what it reads from the API servers. */
export async function runWith(reads: Reads, args: readonly string[]): Promise<CommandResult> {
  const { prototype } = KubectlTransport;
  const send = Reflect.get(prototype, "request");
  prototype.request = async function (this: KubectlTransport, request: ApiRequest) {
    // A failed run can leave work behind, which the real transport refuses too.
    if (readsOfTransport.getOrInsert(this, reads) !== reads) return responseOf("The command has ended");
    if (request.method === "GET" || request.path.endsWith("reviews")) {
      const line = requestLine(request, this.kubectl.context).replaceAll(/verify-\w{8}/g, "verify-RUN");
      if (reads.record(line) === "fails") return FAILURE.response;
    }
    return send.call(this, request);
  };
  try {
    return await causeway(...args, "--request-timeout=100s");
  } finally {
    prototype.request = send;
  }
}
