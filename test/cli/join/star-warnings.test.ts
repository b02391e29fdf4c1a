import assert from "node:assert/strict";
import { test } from "node:test";
import { topologyWarnings } from "../../../src/cli/join/star-warnings.ts";
import { type Identity, memberOf } from "../../../src/setup/members.ts";

function identityOf(cluster: string): Identity {
  return { cluster, addresses: [], trustBundle: "" };
}

function clusterWith(id: string, peers: readonly string[], topology = "auto") {
  const members = [id, ...peers].map((each) => memberOf(identityOf(each)));
  return { context: id, identity: identityOf(id), clusterset: undefined, members, topology };
}

const teams = (count: number): string[] => Array.from({ length: count }, (_, at) => `team-${at}`);
const TEAM = clusterWith("team-0", ["centre"]);

test("join warns when a centre with the topology auto gets its 64th peer", () => {
  assert.deepEqual(topologyWarnings([clusterWith("centre", teams(63)), TEAM]), []);
  const [warning, ...more] = topologyWarnings([clusterWith("centre", teams(64)), TEAM]);
  assert.match(warning!, /^centre has 64 peers that are not all joined with each other.* docs star$/);
  assert.deepEqual(more, []);
});

test("join does not warn of a centre with the topology hubs, or of peers that are joined with each other", () => {
  assert.deepEqual(topologyWarnings([clusterWith("centre", teams(64), "hubs"), TEAM]), []);
  const joined = clusterWith("team-0", ["centre", ...teams(64).slice(1)]);
  assert.deepEqual(topologyWarnings([clusterWith("centre", teams(64)), joined]), []);
});
