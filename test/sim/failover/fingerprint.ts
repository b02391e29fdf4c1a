// Prints, for each seed of the simulation, a hash of the EndpointSlices and explanations after each of its steps. Run it in two
// checkouts and compare the output, to show that a change of the code has not changed its behaviour.
// Usage: node test/sim/failover/fingerprint.ts CHECKOUT FIRST_SEED COUNT
import { createHash } from "node:crypto";
import { resolve } from "node:path";

const [checkout = ".", first = "1", count = "100"] = process.argv.slice(2);
const load = (path: string) => import(resolve(checkout, path));
const { explain } = await load("src/resolve/report/explain.ts");
const { Resolver } = await load("src/daemon/resolver.ts");
const { MemoryApi } = await load("test/kubernetes/memory-api.ts");
const { SLICES } = await load("test/kubernetes/world.ts");
const { FailoverWorld } = await load("test/sim/failover/world.ts");
const { PathWorld } = await load("test/sim/failover/path-world.ts");
const { playFailover } = await load("test/sim/failover/play.ts");

const [resolvers, apis] = [track(Resolver, "enqueueAll"), track(MemoryApi, "put")];
let hash = createHash("sha256");
let sizeBytes = 0;

/** Returns the instances on which a method has been called. */
function track(type: typeof Resolver, method: string): Set<typeof Resolver> {
  const instances = new Set();
  const original = type.prototype[method];
  type.prototype[method] = function (...parameters: unknown[]) {
    instances.add(this);
    return original.apply(this, parameters);
  };
  return instances;
}

function record(): void {
  const explanations = Array.from([...resolvers].at(-1)?.table.values() ?? [], (each) => explain(each));
  const slices = [...apis].flatMap((api) =>
    api
      .keys(SLICES)
      .toSorted()
      .map((key: string) => api.get(SLICES, key)),
  );
  const text = JSON.stringify([explanations, slices]);
  sizeBytes += text.length;
  hash.update(text);
}

for (const { prototype } of [FailoverWorld, PathWorld]) {
  const { step } = prototype;
  prototype.step = async function () {
    await step.call(this);
    record();
  };
}

for (let seed = Number(first); seed < Number(first) + Number(count); seed += 1) {
  await playFailover(seed);
  record();
  console.log(seed, sizeBytes, hash.digest("hex"));
  [hash, sizeBytes] = [createHash("sha256"), 0];
  for (const instances of [resolvers, apis]) instances.clear();
}
