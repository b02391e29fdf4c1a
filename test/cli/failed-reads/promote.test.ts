/** A promotion depends mostly on what the daemons report, so these tests also fail each request to a daemon. */
import assert from "node:assert/strict";
import { type Mock, type TestContext, test } from "node:test";
import { DaemonClient } from "../../../src/cli/common/daemon-client.ts";
import { Session } from "../../../src/cli/common/session.ts";
import { parseClusterId } from "../../../src/model/names.ts";
import { type Promotion, parseTermClaim } from "../../../src/model/term.ts";
import { type Explanation, explain } from "../../../src/resolve/report/explain/explain.ts";
import { EAST, makeEndpoint, makeState, resolve, WEST } from "../../resolve/builders.ts";
import { following, promotionOf } from "../../resolve/term-builders.ts";
import { expectCommand } from "../common/expect-command.ts";
import { addGateway } from "./gateway.ts";
import { MARKER, Reads, runWith } from "./reads.ts";
import { twoClusters } from "./two-clusters.ts";

interface Scenario {
  readonly name: string;
  readonly flags?: readonly string[];
  /** The term of east as the primary, by the clusters that follow it. */
  readonly before: Readonly<Record<string, number>>;
  readonly term: number;
  readonly writes: readonly string[];
}

const SCENARIOS: readonly Scenario[] = [
  { name: "a first promotion", before: {}, term: 1, writes: ["west cart 1", "east cart 0"] },
  { name: "a failover", before: { east: 1, west: 1 }, term: 2, writes: ["west cart 2"] },
  {
    name: "a forced promotion with a lagging cluster",
    flags: ["--force"],
    before: { east: 1, west: 5_000 },
    term: 5_001,
    writes: ["east status 5001", "west cart 5001"],
  },
];

/** For example `west cart 1`: the context, the end of the path, and the term. */
function listWrites(calls: string): readonly string[] {
  const patches = calls.matchAll(/^(\w+) PATCH \S+\/(\w+) .*term":"?(\w+)/gm);
  return Array.from(patches, (match) => match.slice(1).join(" "));
}

/** Both clusters export the service, and east has the oldest export. */
function explanationIn(id: string, followed: Promotion | undefined, claimed = followed): Explanation {
  const states = [EAST, WEST].map((cluster, at) => {
    const claim = parseTermClaim(String(claimed?.cluster === cluster ? claimed.term : followed && 0));
    return makeState(cluster, claim ? { claim } : {}, [makeEndpoint(`10.${at}.0.1`)]);
  });
  const imported = resolve(states, { terms: following(followed, { self: parseClusterId(id) }) });
  return explain(imported, { termProgress: { stored: true, applied: true } });
}

/** @returns a function that promotes west, each time from the scenario's initial state */
async function prepare(t: TestContext, { flags = [], before, term, writes }: Scenario) {
  const needed = writes.filter((write) => write.includes("cart"));
  let run = { reads: new Reads(), callsOffset: 0 };
  const written = (): readonly string[] => listWrites(cluster.calls().slice(run.callsOffset));
  const followedIn = (id: string) => {
    if (needed.every((write) => written().includes(write))) return promotionOf(WEST, term);
    return before[id] === undefined ? undefined : promotionOf(EAST, before[id]);
  };
  const claimed = () => (written().includes(`west cart ${term}`) ? promotionOf(WEST, term) : undefined);
  const cluster = await twoClusters(t, undefined, (id) => ({
    explain: () => explanationIn(id, followedIn(id), claimed()),
  }));
  const get = Reflect.get(DaemonClient.prototype, "get");
  t.mock.method(DaemonClient.prototype, "get", async function (this: DaemonClient, path: string) {
    return run.reads.record(`${this.context} ${path}`) === "fails"
      ? { status: 500, body: MARKER }
      : get.call(this, path);
  });
  return async (reads: Reads) => {
    run = { reads, callsOffset: cluster.calls().length };
    const { code, stdout, stderr } = await runWith(reads, [
      "promote",
      "shop/cart",
      "--to=west",
      "--contexts=east,west",
      ...flags,
    ]);
    return { code, output: stdout + stderr, writes: written() };
  };
}

for (const scenario of SCENARIOS)
  test(`promote names each failed read of ${scenario.name}, and then neither succeeds nor writes another term`, async (t) => {
    const promote = await prepare(t, scenario);
    const reads = new Reads();
    const control = await promote(reads);
    assert.deepEqual(
      [control.code, control.writes],
      [scenario.flags ? 1 : 0, scenario.writes],
      control.output,
    );
    for (const read of reads.all) {
      const { code, output, writes } = await promote(new Reads(read));
      const details = `${read}: ${writes.join(", ")}\n${output}`;
      const [context] = read.split(" ");
      assert.match(output, new RegExp(`${context}.*${MARKER}`), details);
      assert.ok(
        writes.every((write) => scenario.writes.includes(write)),
        details,
      );
      if (output.includes("other contexts of its cluster may not be recognised")) continue;
      assert.notEqual(code, 0, details);
      assert.ok(!output.includes(`✓ ${context}: follows`), details);
    }
  });

test("promote completes a first promotion if a read fails between its two writes", async (t) => {
  const promote = await prepare(t, SCENARIOS[0]!);
  (Reflect.get(Session.prototype, "poll") as Mock<Session["poll"]>).mock.restore(); // Let the wait repeat its read.
  const failing = "east /explain/shop/cart#2";
  const reads = new Reads(failing);
  const { code, output, writes } = await promote(reads);
  assert.ok(reads.all.includes(failing), reads.all.join("\n"));
  assert.deepEqual([code, writes], [0, SCENARIOS[0]!.writes], output);
});

test("promote writes each term once behind a gateway that sends GOAWAY", async (t) => {
  const forced = SCENARIOS.at(-1)!;
  const promote = await prepare(t, forced);
  const direct = await promote(new Reads());
  addGateway(t);
  assert.deepEqual(await promote(new Reads()), { ...direct, writes: forced.writes });
});

test("promote does not take a daemon that is starting for one without the export", async (t) => {
  let synced = false;
  const cluster = await twoClusters(
    t,
    ({ dns }) => ({ dns: { ...dns, synced } }),
    () => ({ explain: () => undefined }),
  );
  const line = "promote shop/cart --to=west --contexts=east,west";
  await expectCommand(line, 3, /The daemon has not yet read its objects/);
  synced = true;
  await expectCommand(line, 3, /west has ServiceExport shop\/cart, but .* repeat the command/);
  assert.deepEqual(listWrites(cluster.calls()), []);
});
