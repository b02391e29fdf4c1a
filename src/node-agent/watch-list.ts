import { existsSync, readFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { get } from "node:https";
import { backoffMs } from "../kubernetes/client/backoff.ts";
import { LineSplitter } from "../kubernetes/client/line-splitter.ts";
import { messageOf } from "../model/errors.ts";
import { FAILED_ADDRESSES_NAME } from "../model/node-agent.ts";
import { systemClock } from "../runtime/clock.ts";
import { log } from "./log.ts";
import type { ReceivedList } from "./received-list.ts";

const SERVICE_ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";
const WATCH_SECONDS = 300;
/** Time limit for the start of a response, and for its end after {@link WATCH_SECONDS}. */
const RESPONSE_MS = 10_000;
const KEEPALIVE_MS = 15_000;
const BACKOFF = { initialMs: 500, maxMs: 8_000 } as const;
/** A ConfigMap has at most 1 MiB, and JSON escapes a byte in up to six. */
const MAX_EVENT_BYTES = 8 * 2 ** 20;

export function isInPod(): boolean {
  return Boolean(process.env.KUBERNETES_SERVICE_HOST) && existsSync(`${SERVICE_ACCOUNT}/token`);
}

/**
 * Watches the ConfigMap until the signal fires. The daemon's client is not used, because it needs too much memory.
 * @throws if the first watch fails, so that an agent without access does not look ready
 */
export async function watchList(list: ReceivedList, signal: AbortSignal): Promise<void> {
  let isReady = false;
  let failures = 0;
  while (!signal.aborted) {
    try {
      const response = await openWatch(signal);
      if (!isReady) log("info", {}, "node agent is ready");
      isReady = true;
      const lines = new LineSplitter(MAX_EVENT_BYTES, (line) => list.receive(JSON.parse(line.toString())));
      for await (const chunk of response) lines.push(chunk as Buffer);
      failures = 0;
    } catch (cause) {
      if (signal.aborted) return;
      if (!isReady)
        throw new Error(`Cannot watch ConfigMap ${FAILED_ADDRESSES_NAME}: ${messageOf(cause)}`, { cause });
      log("warn", { error: messageOf(cause) }, "cannot watch the list of failed addresses");
      failures += 1;
    }
    await systemClock.sleep(backoffMs(failures, BACKOFF, Math.random), signal);
  }
}

/** Without a resource version, a watch begins with the present object. The token is read each time, because it is rotated. */
function openWatch(signal: AbortSignal): Promise<IncomingMessage> {
  const read = (file: string) => readFileSync(`${SERVICE_ACCOUNT}/${file}`, "utf8").trim();
  const query = `watch=true&timeoutSeconds=${WATCH_SECONDS}&fieldSelector=metadata.name%3D${FAILED_ADDRESSES_NAME}`;
  return new Promise((resolve, reject) => {
    const request = get({
      host: process.env.KUBERNETES_SERVICE_HOST,
      port: process.env.KUBERNETES_SERVICE_PORT,
      path: `/api/v1/namespaces/${read("namespace")}/configmaps?${query}`,
      headers: { authorization: `Bearer ${read("token")}`, "user-agent": "causeway-node-agent" },
      ca: read("ca.crt"),
      allowPartialTrustChain: true, // The cluster's CA can be an intermediate.
      agent: false,
      timeout: RESPONSE_MS,
      signal,
    });
    request.on("error", reject);
    request.on("timeout", () => request.destroy(new Error("the API server does not respond")));
    request.on("response", (response) => {
      response.socket.setKeepAlive(true, KEEPALIVE_MS).setTimeout(WATCH_SECONDS * 1_000 + RESPONSE_MS);
      if (response.statusCode === 200) return resolve(response);
      reject(new Error(`the API server responded with status ${response.statusCode}`));
      request.destroy();
    });
  });
}
