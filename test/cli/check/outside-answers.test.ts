import assert from "node:assert/strict";
import { test } from "node:test";
import { compareOutsideAnswers } from "../../../src/cli/check/outside-answers.ts";
import { buildStatus } from "../../../src/http/status/status.ts";
import { withSummary } from "../../../src/http/status/status-summary.ts";
import type { ClusterId } from "../../../src/model/names.ts";
import type { OutsideFacts } from "../../../src/problems/outside-problems.ts";
import { facts } from "../../http/facts.ts";
import { EAST, makeState, resolve, WEST } from "../../resolve/builders.ts";

const SERVER: OutsideFacts = {
  zone: "global.example.com",
  nameServers: ["a.example.com", "b.example.com"],
  listening: [],
  synced: true,
  complete: true,
  names: 1,
  queries: {},
  dropped: {},
  selfCheck: { ok: true, message: "" },
};
const COMMANDS = { operate: (...args: string[]) => args.join(" "), inDaemonNamespace: () => "kubectl" };

/** @param used the cluster to which the name of shop/cart resolves; undefined if there is no name */
function statusOf(cluster: ClusterId, used: ClusterId | undefined, server: Partial<OutsideFacts> = {}) {
  const clusters = used === undefined ? [] : [{ cluster: used, addresses: ["192.0.2.1"], because: "" }];
  const outside = {
    name: "cart.shop.global.example.com",
    exists: used !== undefined,
    stale: false,
    clusters,
  };
  const imports = [{ imported: { ...resolve([makeState(EAST)]), outside } }];
  return withSummary(
    buildStatus(facts({ self: { ...facts().self, cluster }, imports, outside: { ...SERVER, ...server } })),
  );
}

function compare(own: ReturnType<typeof statusOf>, other: ReturnType<typeof statusOf>): string {
  return compareOutsideAnswers(own, [own, other], COMMANDS)
    .map(({ result, message }) => `${result}: ${message}`)
    .join("\n");
}

test("compareOutsideAnswers passes equal answers, and ignores another zone", () => {
  const east = statusOf(EAST, EAST);
  assert.match(
    compare(east, statusOf(WEST, EAST, { nameServers: SERVER.nameServers.toReversed() })),
    /^ok: .* agree with those of west$/,
  );
  assert.equal(compare(east, statusOf(WEST, WEST, { zone: "other.example.com" })), "");
});

test("compareOutsideAnswers shows answers with other clusters", () => {
  assert.equal(
    compare(statusOf(EAST, EAST), statusOf(WEST, WEST)),
    "info: shop/cart: outside clients get east from here, and west from west",
  );
});

test("compareOutsideAnswers warns of a missing name, and of another list of name servers", () => {
  assert.match(
    compare(statusOf(EAST, undefined), statusOf(WEST, WEST)),
    /^warning: shop\/cart has a name .* in west, but not here$/,
  );
  assert.match(
    compare(statusOf(EAST, EAST), statusOf(WEST, EAST, { nameServers: ["b.example.com"] })),
    /^warning: outside.nameServers is/,
  );
});
