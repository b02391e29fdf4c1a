import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import type { HttpSources } from "../../../src/http/server.ts";
import { serveSources } from "../../http/sources.ts";
import type { Reply } from "./fake-api.ts";
import { emptyReply, interceptRequests, requestLine, responseOf } from "./fake-api.ts";

export interface FakeCluster extends AsyncDisposable {
  readonly folder: string;
  /** The arguments of each process of kubectl, and then each API request as `requestLine` formats it. */
  calls(): string;
  /** Only the API requests. */
  requests(): readonly string[];
  /** Process ids of all port forwardings that were started. */
  tunnels(): readonly number[];
  /** Answers the API requests whose line contains `words`, or matches them. A later rule has precedence. */
  answer(words: string | RegExp, reply: Reply): void;
  /** Sets the log of every pod. */
  setLog(text: string): void;
}

const KUBECTL = `#!/bin/sh
cd "\${0%/*}"
echo "$*" >> calls
case "$*" in
  *"{.current-context}") echo east ;;
  *get-contexts*) printf 'east\\nwest\\n' ;;
  *"{.contexts[0].context.namespace}") cat "\${1#--context=}.namespace" 2>/dev/null || true ;;
  *port-forward*)
    echo $$ >> tunnels
    cat "\${5#pod/}.forward" 2>/dev/null || { echo "error: pod not found" >&2; exit 1; }
    exec sleep 1000 ;;
  *" logs "*) cat log ;;
  *" apply "*) cat > /dev/null ;;
esac`;

/**
 * Answers API requests by rules, and puts a script in the place of kubectl, whose port forwardings lead to real status listeners.
 * @param pods data of each daemon by the name of its pod; forwarding fails for a pod without data
 */
export async function fakeCluster(
  pods: Readonly<Record<string, Partial<HttpSources> | undefined>>,
): Promise<FakeCluster> {
  const parts = new AsyncDisposableStack();
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-kubectl-`)).path;
  writeFileSync(`${folder}/kubectl`, KUBECTL, { mode: 0o755 });
  for (const [name, sources] of Object.entries(pods)) {
    if (sources === undefined) continue;
    const { url } = parts.use(await serveSources(sources));
    writeFileSync(`${folder}/${name}.forward`, `Forwarding from ${new URL(url).host} -> 8310\n`);
  }
  parts.adopt(process.env.PATH, (PATH) => void Object.assign(process.env, { PATH }));
  process.env.PATH = `${folder}:${process.env.PATH}`;
  const read = (file: string) => readFileSync(`${folder}/${file}`, { encoding: "utf8", flag: "a+" });
  const rules: (readonly [string | RegExp, Reply])[] = [
    ["/pods labelSelector=app", { items: Object.keys(pods).map(readyPod) }],
    ["/leases/", { spec: { holderIdentity: "leader_1f" } }],
  ];
  const requests: string[] = [];
  parts.use(
    interceptRequests((request, context) => {
      const line = requestLine(request, context);
      requests.push(line);
      const rule = rules.findLast(([words]) =>
        typeof words === "string" ? line.includes(words) : words.test(line),
      );
      return responseOf(rule?.[1] ?? emptyReply(request));
    }),
  );
  const setLog = (text: string) => writeFileSync(`${folder}/log`, text);
  setLog("sent Bearer swordfish \u001b[2J\n");
  return {
    folder,
    answer: (words, reply) => void rules.push([words, reply]),
    setLog,
    calls: () => read("calls") + requests.map((line) => `${line}\n`).join(""),
    requests: () => requests,
    tunnels: () => read("tunnels").match(/\d+/g)?.map(Number) ?? [],
    [Symbol.asyncDispose]: () => parts.disposeAsync(),
  };
}

/** A pod with a memory limit of 64Mi, whose only container has this status. */
export function podWith(container: object, name = "causeway"): object {
  return {
    metadata: { name: "one" },
    spec: { containers: [{ name, ports: [{ name: "gossip" }], resources: { limits: { memory: "64Mi" } } }] },
    status: { phase: "Running", containerStatuses: [{ name, ...container }] },
  };
}

export function readyPod(name: string) {
  return {
    metadata: { name },
    spec: { containers: [{ name: "causeway", ports: [{ name: "gossip" }] }] },
    status: { phase: "Running", containerStatuses: [{ name: "causeway", ready: true, restartCount: 0 }] },
  };
}
