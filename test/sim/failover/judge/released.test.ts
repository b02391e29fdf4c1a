import assert from "node:assert/strict";
import { mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { extractRelease, whyNoRelease } from "../../../released/source.ts";
import { CLIENT_STEPS, ClientWorld } from "../client-world.ts";
import { JudgeError } from "../judge-scene.ts";
import type { Product } from "../scene.ts";
import type { Rule } from "./judge.ts";

// Version 0.2.0 has faults that its own simulation did not find. The judge must find them there, or it has become blind.

const FAULTS: readonly { seed: number; fault: string; rule: Rule; message: RegExp }[] = [
  {
    seed: 2,
    fault: "a tier in panic uses a dead cluster",
    rule: "guarantee",
    message: /ClusterSet IP.*clusterDown/,
  },
  { seed: 2, fault: "traffic to a dead cluster is not critical", rule: "reported", message: /ClusterSet IP/ },
  {
    seed: 11,
    fault: "outside clients with IPv6 use the passive cluster",
    rule: "preferred",
    message: /outside.*2001:db8::/,
  },
  {
    seed: 28,
    fault: "outside clients use a cluster that lacks their port",
    rule: "ports",
    message: /port https/,
  },
  { seed: 2, fault: "Istio and xDS get different shares", rule: "shares", message: /south.asia/ },
  {
    seed: 2,
    fault: "a Service that is attached to its own cluster gets no endpoints",
    rule: "served",
    message: /cart-east/,
  },
];

/** What today's simulation needs in addition to the daemon of that version's simulation. */
const ADDITIONS = {
  "const NOT_PROBED": `import { resolveOutside } from "../../../src/resolve/outside.ts";
    export const CLUSTERSET_ZONE = "clusterset.local";
    export const OUTSIDE_ZONE = "global.example.com";
    const OUTSIDE_RULES = { zone: OUTSIDE_ZONE, isNamespaceServed: () => true, whyRefused: () => undefined };`,
  "isLeader: ": "serviceEntryZone: CLUSTERSET_ZONE,",
  "pathEvidenceOf: ":
    "outside: { resolve: (input, exported) => resolveOutside(input, exported, OUTSIDE_RULES) },",
  "get table()": "get warnings() { return this.#kubernetes.warnings(); }",
};

const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-judge-`);
after(() => folder.remove());
let loaded: Promise<Product> | undefined;

async function loadRelease(): Promise<Product> {
  extractRelease(folder.path, "fda27c6c", ["test"]);
  const simulation = `${folder.path}/test/sim/failover`;
  let daemon = readFileSync(`${simulation}/daemon.ts`, "utf8");
  for (const [before, added] of Object.entries(ADDITIONS))
    daemon = daemon.replace(before, `${added}\n${before}`);
  writeFileSync(`${simulation}/daemon.ts`, daemon);
  const outputs = readFileSync(`${import.meta.dirname}/../outputs.ts`, "utf8");
  writeFileSync(
    `${simulation}/outputs.ts`,
    outputs.replace("problems/service-problems", "http/status/problems"),
  );
  return { ...(await import(`${simulation}/daemon.ts`)), ...(await import(`${simulation}/outputs.ts`)) };
}

for (const { seed, fault, rule, message } of FAULTS) {
  test(`the judge finds in version 0.2.0 that ${fault}`, { skip: whyNoRelease() }, async () => {
    loaded ??= loadRelease();
    await using world = new ClientWorld(`clients ${seed}`, await loaded);
    for (let step = 0; step <= CLIENT_STEPS; step += 1) {
      try {
        await (step === 0 ? world.begin() : world.step());
      } catch (error) {
        if (!(error instanceof JudgeError)) throw error;
        if (error.violations.some((each) => each.rule === rule && message.test(each.message))) return;
      }
    }
    assert.fail("the judge has not found it");
  });
}
