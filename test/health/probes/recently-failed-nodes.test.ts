import assert from "node:assert/strict";
import { test } from "node:test";
import { RecentlyFailedNodes } from "../../../src/health/probes/recently-failed-nodes.ts";

const on = (node: string | undefined) => ({ node, zone: node?.slice(0, 1) });

test("RecentlyFailedNodes.has returns true until the entry expires", () => {
  const nodes = new RecentlyFailedNodes();
  nodes.add(on("a-1"), 0, 10);
  assert.deepEqual([nodes.has(on("a-1"), 9), nodes.has(on("a-1"), 10)], [true, false]);
  assert.equal(nodes.has(on("a-2"), 9), false);
});

test("RecentlyFailedNodes.has covers a zone once two of its nodes failed", () => {
  const nodes = new RecentlyFailedNodes();
  nodes.add(on("a-1"), 0, 10);
  nodes.add(on("a-2"), 0, 10);
  assert.deepEqual([nodes.has(on("a-3"), 5), nodes.has(on("b-1"), 5)], [true, false]);
});

test("RecentlyFailedNodes.has returns false for an endpoint without a node", () => {
  const nodes = new RecentlyFailedNodes();
  nodes.add(on(undefined), 0, 10);
  assert.equal(nodes.has(on(undefined), 5), false);
});

test("RecentlyFailedNodes.add keeps at most 1024 nodes, and reuses expired entries", () => {
  const nodes = new RecentlyFailedNodes();
  for (let i = 0; i < 2_000; i += 1) nodes.add({ node: `n-${i}`, zone: undefined }, 0, 10);
  assert.equal(nodes.has({ node: "n-1999", zone: undefined }, 5), false);
  nodes.add(on("a-1"), 10, 20);
  assert.equal(nodes.has(on("a-1"), 15), true);
});
