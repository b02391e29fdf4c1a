import assert from "node:assert/strict";
import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import type { Handshake, Result } from "../../../../src/health/handshake/result.ts";
import { extractRelease, whyNoRelease } from "../../../released/source.ts";
import type { CreateDaemon } from "../load-world.ts";
import { playLoad } from "../play.ts";
import type { Product } from "../scene.ts";

// The health check of version 0.3.0 can be worse than none. The judge must find that there, or it has become blind.

const folder = mkdtempDisposableSync(`${tmpdir()}/causeway-judge-`);
after(() => folder.remove());
let loaded: Promise<CreateDaemon> | undefined;

async function loadRelease(): Promise<CreateDaemon> {
  extractRelease(folder.path, "b0b75b67", ["test"]);
  const { FailoverDaemon }: Product = await import(`${folder.path}/test/sim/failover/daemon.ts`);
  return ({ network, ...options }) => {
    const handshake: Handshake = async (address, timeoutMs) => {
      const result = await network!.handshake(address, timeoutMs);
      return result === "timedOut" ? ("silent" as Result) : result;
    };
    return new FailoverDaemon({ ...options, ...(network && { network: { ...network, handshake } }) });
  };
}

for (const [seed, harm, plan] of [
  [102, "spreads an overload", /"incident":"stall".*"hasProxy":false/],
  [22, "keeps traffic on a dead cluster behind a proxy", /"incident":"deadCluster".*"hasProxy":true/],
] as const)
  test(`the judge finds that the check of version 0.3.0 ${harm}`, { skip: whyNoRelease() }, async () => {
    loaded ??= loadRelease();
    await assert.rejects(
      playLoad(seed, await loaded),
      new RegExp(`connections were lost.*\\n.*${plan.source}`),
    );
    await playLoad(seed);
  });
