import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import type { HttpSources } from "../../../src/http/server.ts";
import { serveSources } from "../../http/sources.ts";

export interface FakeCluster extends AsyncDisposable {
  readonly folder: string;
  /** Arguments of each call of kubectl. */
  calls(): string;
  /** What these calls have read from standard input. */
  inputs(): string;
  /** Process ids of all port forwardings that were started. */
  tunnels(): readonly number[];
  /** Answers the calls whose arguments or input contain `words` with an object, or fails them with a message. A later rule has precedence. */
  answer(words: string, response: object | boolean | string): void;
  /** Like {@link answer}, for a call that prints text. */
  answerText(words: string, text: string): void;
}

const KUBECTL = `#!/bin/sh
cd "\${0%/*}"
echo "$*" >> calls
case "$*" in *--filename=-*) input=$(cat); echo "$input" >> inputs; set -- "$@" "$input" ;; esac
found=
for rule in rule-*; do
  [ -f "$rule" ] && IFS= read -r words < "$rule" && case "$*" in *"$words"*) found=$rule ;; esac
done
case $found in *.json) exec tail -n +2 $found ;; *.error) tail -n +2 $found >&2; exit 1 ;; esac
case "$*" in
  *"{.current-context}") echo east ;;
  *get-contexts*) printf 'east\\nwest\\n' ;;
  *"{.contexts[0].context.namespace}") cat "\${1#--context=}.namespace" 2>/dev/null || true ;;
  *port-forward*)
    echo $$ >> tunnels
    cat "\${5#pod/}.forward" 2>/dev/null || { echo "error: pod not found" >&2; exit 1; }
    exec sleep 1000 ;;
  *"get clustersetmembers"*) cat "\${1#--context=}.members" 2>/dev/null || echo '{"items":[]}' ;;
  *labelSelector*) cat pods.json ;;
  */daemonsets/*) echo "Error from server (NotFound)" >&2; exit 1 ;;
  */leases/*) echo '{"spec":{"holderIdentity":"leader_1f"}}' ;;
  *" logs "*) printf 'sent Bearer swordfish \\033[2J\\n' ;;
  *"--ignore-not-found --output=json") ;;
  *) echo '{"items":[]}' ;;
esac`;

/**
 * Puts a script in the place of kubectl, whose port forwardings lead to real status listeners.
 * @param pods data of each daemon by the name of its pod; forwarding fails for a pod without data
 */
export async function fakeCluster(
  pods: Readonly<Record<string, Partial<HttpSources> | undefined>>,
): Promise<FakeCluster> {
  const parts = new AsyncDisposableStack();
  const folder = parts.use(mkdtempDisposableSync(`${tmpdir()}/causeway-kubectl-`)).path;
  writeFileSync(`${folder}/kubectl`, KUBECTL, { mode: 0o755 });
  writeFileSync(`${folder}/pods.json`, JSON.stringify({ items: Object.keys(pods).map(readyPod) }));
  for (const [name, sources] of Object.entries(pods)) {
    if (sources === undefined) continue;
    const { url } = parts.use(await serveSources(sources));
    writeFileSync(`${folder}/${name}.forward`, `Forwarding from ${new URL(url).host} -> 8310\n`);
  }
  parts.adopt(process.env.PATH, (PATH) => void Object.assign(process.env, { PATH }));
  process.env.PATH = `${folder}:${process.env.PATH}`;
  const read = (file: string) => readFileSync(`${folder}/${file}`, { encoding: "utf8", flag: "a+" });
  let ruleCount = 0;
  const addRule = (words: string, suffix: "json" | "error", text: string) => {
    ruleCount += 1;
    writeFileSync(`${folder}/rule-${String(ruleCount).padStart(3, "0")}.${suffix}`, `${words}\n${text}`);
  };
  return {
    folder,
    answer: (words, response) =>
      typeof response === "string"
        ? addRule(words, "error", response)
        : addRule(words, "json", JSON.stringify(response)),
    answerText: (words, text) => addRule(words, "json", text),
    calls: () => read("calls"),
    inputs: () => read("inputs"),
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
