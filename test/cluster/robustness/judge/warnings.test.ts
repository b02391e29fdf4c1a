import assert from "node:assert/strict";
import { test } from "node:test";
import { findExplanations } from "./warnings.ts";

// The follower of east is wrong about a service of west.
for (const [cluster, role, code, object, counts] of [
  ["east", "follower", "WatchUnconfirmed", "east", true],
  ["east", "follower", "PeerSilent", "west", false],
  ["east", "leader", "PeerSilent", "west", true],
  ["east", "leader", "PeerSilent", "north", false],
  ["east", "leader", "WatchUnreliable", "services", false],
  ["east", "leader", "ExportsWaiting", "east", false],
  ["west", "leader", "ExportsWaiting", "west", true],
  ["west", "leader", "PeerLags", "east", true],
  ["west", "follower", "LeaderNotConnected", "west", true],
  ["west", "follower", "ApiUnavailable", "west", false],
  ["north", "leader", "ApiUnavailable", "north", false],
] as const)
  test(`findExplanations ${counts ? "accepts" : "ignores"} ${code} ${object} from the ${role} of ${cluster}`, () => {
    const reporter = {
      cluster,
      replica: `${cluster}-${role}`,
      isLeader: role === "leader",
      warnings: [{ code, object }],
    };
    const found = findExplanations({ cluster: "east", replica: "east-follower" }, ["west"], [reporter]);
    assert.deepEqual(found, counts ? [code] : []);
  });
