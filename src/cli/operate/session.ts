import { Readable } from "node:stream";
import { messageOf } from "../../model/errors.ts";
import { CLI_COMMAND } from "../../runtime/command-names.ts";
import { Kubectl, NAMESPACE } from "../kubectl.ts";
import { poll } from "../poll.ts";
import { DaemonClient, type DaemonClientOptions } from "./daemon-client.ts";
import type { Printer } from "./printer.ts";
import { MARKS, shellCommand } from "./text.ts";

export const DEFAULT_STATUS_PORT = 8310;

export interface SessionOptions extends Omit<DaemonClientOptions, "timeoutMs"> {
  /** `undefined` stands for the current context. */
  readonly contexts: readonly (string | undefined)[];
  readonly kubeconfig: string | undefined;
  readonly requestTimeoutMs: number;
  /** Maximum time to wait for a state. */
  readonly waitTimeoutMs: number;
}

export interface NoAnswer {
  readonly context: string;
  readonly health: "unknown";
  readonly error: string;
}

export type Answer<T> = (T & { readonly context: string; readonly error?: undefined }) | NoAnswer;

/** Limits processes and memory: each cluster needs a kubectl process, and its status can have tens of megabytes. */
const MAX_CONCURRENT_CLUSTERS = 8;

/** One run of a command: its clusters and its output. */
export class Session implements AsyncDisposable {
  readonly options: SessionOptions;
  readonly output: Printer;
  #daemons: Promise<readonly DaemonClient[]> | undefined;

  constructor(options: SessionOptions, output: Printer) {
    this.options = options;
    this.output = output;
  }

  /** Fires at Ctrl-C, SIGTERM and SIGHUP. */
  get signal(): AbortSignal {
    return this.options.signal;
  }

  /** One client for each context, in the order of `--contexts`. */
  daemons(): Promise<readonly DaemonClient[]> {
    const { contexts, requestTimeoutMs: timeoutMs } = this.options;
    this.#daemons ??= Promise.all(
      contexts.map(
        async (context) =>
          new DaemonClient(await Kubectl.open(context, { timeoutMs }), { ...this.options, timeoutMs }),
      ),
    );
    return this.#daemons;
  }

  /** Runs a query for each context. An error in one cluster becomes its answer, and does not affect the others. */
  async queryAll<T extends object>(
    query: (daemon: DaemonClient) => Promise<T>,
  ): Promise<readonly Answer<T>[]> {
    const answerOf = async (daemon: DaemonClient): Promise<Answer<T>> => {
      try {
        return { context: daemon.context, ...(await query(daemon)) };
      } catch (error) {
        return { context: daemon.context, health: "unknown", error: oneLine(error) };
      }
    };
    const answers = await Readable.from(await this.daemons())
      .map(answerOf, { concurrency: MAX_CONCURRENT_CLUSTERS })
      .toArray();
    this.signal.throwIfAborted();
    return answers as Answer<T>[];
  }

  /** Repeats `read` until its result is final or the time is over. @returns the last result */
  async poll<T>(
    read: () => Promise<T>,
    isFinal: (result: T) => boolean,
    timeoutMs = this.options.waitTimeoutMs,
  ): Promise<T> {
    const last = await poll(read, (result) => this.signal.aborted || isFinal(result), timeoutMs / 1_000);
    this.signal.throwIfAborted();
    return last;
  }

  /** Formats another command of this program for the same daemon, for the user to copy. */
  suggest(context: string, ...words: readonly string[]): string {
    const { namespace, statusPort } = this.options;
    const flags = [
      ...this.#contextFlags(context),
      ...(namespace === NAMESPACE ? [] : ["--daemon-namespace", namespace]),
      ...(statusPort === DEFAULT_STATUS_PORT ? [] : ["--status-port", String(statusPort)]),
    ];
    return `${CLI_COMMAND} ${shellCommand(...words, ...flags)}`;
  }

  suggestKubectl(context: string, ...words: readonly string[]): string {
    return shellCommand("kubectl", ...this.#contextFlags(context), ...words);
  }

  /** Includes `--kubeconfig`, because the same context name can mean another cluster in the default kubeconfig. */
  #contextFlags(context: string): readonly string[] {
    const { kubeconfig } = this.options;
    return ["--context", context, ...(kubeconfig === undefined ? [] : ["--kubeconfig", kubeconfig])];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const daemons = (await this.#daemons?.catch(() => undefined)) ?? [];
    await Promise.all(daemons.map((daemon) => daemon[Symbol.asyncDispose]()));
  }
}

/** Returns the message of an error as one line. Messages of kubectl can have several lines. */
export function oneLine(error: unknown): string {
  return messageOf(error).trim().replaceAll("\n", " ");
}

/** Formats a block of lines for each answer, with an empty line between the blocks. */
export function answerLines<T>(
  answers: readonly Answer<T>[],
  toLines: (answer: T & { readonly context: string }) => readonly string[],
): readonly string[] {
  return answers
    .flatMap((answer) => ["", ...(answer.error === undefined ? toLines(answer) : [noAnswerLine(answer)])])
    .slice(1);
}

export function noAnswerLine({ context, error }: NoAnswer): string {
  return `${MARKS.unknown} ${context}: ${error}`;
}
