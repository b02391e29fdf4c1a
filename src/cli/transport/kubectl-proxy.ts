import { accessSync, constants, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import type { ApiRequest } from "../../kubernetes/client/client.ts";
import { messageOf } from "../../model/errors.ts";
import { ApiError, isLoginRefused, LOG_IN_AGAIN, messageIn } from "../../setup/api-error.ts";
import type { Kubectl } from "../kubectl.ts";
import { proxyError, wasNotProcessed } from "./kubectl-errors.ts";
import { type KubectlProcess, TimeoutError, withTerminal } from "./kubectl-process.ts";
import { type ProxyResponse, sendToSocket } from "./socket-request.ts";

/** Limits memory: a kubeconfig can have hundreds of contexts. Beyond this number, the least recently used proxy ends. */
const MAX_PROXIES = 64;
/** The proxy's default is meant for the same paths, but also matches other objects in a namespace that is called `pods`. */
const REJECTED_PATHS = "^/api/[^/]+/(namespaces/[^/]+/pods/[^/]+/(exec|attach)|nodes/[^/]+/proxy)";

/** The proxies that accept requests, the least recently used first. */
const usable = new Set<KubectlProxy>();

/** One process of `kubectl proxy`, on a Unix socket that only this user can open. It logs in once for all requests. */
export class KubectlProxy implements Disposable {
  readonly process: KubectlProcess;
  readonly #socketPath: string;
  readonly #parts: DisposableStack;
  #hasLoggedIn = false;
  #pendingCount = 0;

  private constructor(process: KubectlProcess, socketPath: string, parts: DisposableStack) {
    this.process = process;
    this.#socketPath = socketPath;
    this.#parts = parts;
    usable.add(this);
    if (usable.size > MAX_PROXIES) usable.values().next().value?.retire();
  }

  static async start(kubectl: Kubectl): Promise<KubectlProxy> {
    using parts = new DisposableStack();
    const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-`)).path;
    const socketPath = `${folder}/api`;
    // A server's URL can have a path, for example with Rancher.
    const args = [
      "proxy",
      `--unix-socket=${socketPath}`,
      "--append-server-path",
      `--reject-paths=${REJECTED_PATHS}`,
    ];
    const { process } = await kubectl.serve(args, /^Starting to serve on (.+)\n/m, { folder });
    parts.use(process);
    // A wrapper may run kubectl in a container, or as another user.
    accessSync(socketPath, constants.W_OK);
    return new KubectlProxy(process, socketPath, parts.move());
  }

  get isUsable(): boolean {
    return usable.has(this) && this.process.isRunning;
  }

  /** Whether the server has accepted the login for a request. */
  get hasLoggedIn(): boolean {
    return this.#hasLoggedIn;
  }

  /** @throws ApiError if the login fails, or the server does not answer */
  async send(request: ApiRequest, timeoutMs: number): Promise<ProxyResponse> {
    if (usable.delete(this)) usable.add(this);
    this.#pendingCount += 1;
    try {
      const exchange = () => this.#exchange(request, timeoutMs);
      return await (this.process.readsTerminal && !this.#hasLoggedIn ? withTerminal(exchange) : exchange());
    } catch (error) {
      // This process would keep a dead connection, or a token that the user has since replaced in the kubeconfig.
      if (!wasNotProcessed(error)) this.retire();
      throw error;
    } finally {
      this.#pendingCount -= 1;
      if (!this.isUsable) this.retire();
    }
  }

  /** Ends the process after its pending requests. */
  retire(): void {
    usable.delete(this);
    if (this.#pendingCount === 0) this.#parts.dispose();
  }

  get isDisposed(): boolean {
    return this.#parts.disposed;
  }

  [Symbol.dispose](): void {
    usable.delete(this);
    this.#parts.dispose();
  }

  async #exchange(request: ApiRequest, timeoutMs: number): Promise<ProxyResponse> {
    const { process } = this;
    const timeout = new AbortController();
    using _ = setInterval(() => {
      if (!process.isPrompting) timeout.abort();
    }, timeoutMs);
    const response = await sendToSocket(this.#socketPath, request, timeout.signal).catch((cause: unknown) => {
      throw timeout.signal.aborted
        ? new TimeoutError("kubectl", timeoutMs, this.#hasLoggedIn)
        : new ApiError("noAnswer", `kubectl proxy: ${messageOf(cause)}`, { cause });
    });
    process.endPrompt();
    if (response.isFromProxy) throw proxyError(process.loginOutput + messageIn(response.body));
    if (isLoginRefused(response)) throw new ApiError("login", LOG_IN_AGAIN);
    this.#hasLoggedIn = true;
    return response;
  }
}
